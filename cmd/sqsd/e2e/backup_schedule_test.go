package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestBackupKeepsTheNewestFiles(t *testing.T) {
	p, dir := start(t, "--data-dir", shortDir(t)), shortDir(t)
	for _, name := range []string{
		"notes.txt", "sqsd-20200101T000000Z.jsonl.gz", "sqsd-20200102T000000Z.jsonl.gz", "sqsd-29990101T000000Z.jsonl.gz",
	} {
		must(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	p.waitReady(t)
	p.wantOutput(t, "backup --keep 2 "+dir, exitOK, "deleted", "sqsd-20200101")
	p.stop(t)
	p.wantOutput(t, "backup --keep 1 "+dir, exitFailed) // must delete nothing
	files, err := os.ReadDir(dir)
	if err != nil || len(files) != 4 || files[0].Name() != "notes.txt" || files[1].Name() != "sqsd-20200102T000000Z.jsonl.gz" {
		t.Fatalf("the directory has %v: %v", files, err)
	}
	runCurrent(t, "check", filepath.Join(dir, files[2].Name()))
}

func TestEmptySuccessorKeepsTheLastBackupOfALostServer(t *testing.T) {
	dir := shortDir(t)
	last := filepath.Join(dir, "sqsd-20200102T000000Z.jsonl.gz")
	lost := start(t, "--data-dir", shortDir(t), "--shards", "1")
	successor := start(t, "--data-dir", shortDir(t), "--shards", "1")
	lost.wantOutput(t, "backup "+filepath.Join(dir, "sqsd-20200101T000000Z.jsonl.gz"), exitOK)
	lost.wantOutput(t, "backup "+last, exitOK)
	successor.wantOutput(t, "backup "+filepath.Join(dir, "sqsd-20200103T000000Z.jsonl.gz"), exitOK)

	successor.wantOutput(t, "backup --keep 1 "+dir, exitOK, "kept "+last)
	if files, err := filepath.Glob(filepath.Join(dir, "*")); err != nil || len(files) != 2 || files[0] != last {
		t.Errorf("the directory has %v: %v", files, err)
	}
}

func TestOnlyStoredCompleteBackupsAreRecorded(t *testing.T) {
	dir, file := shortDir(t), filepath.Join(shortDir(t), "backup.jsonl")
	p := start(t, "--data-dir", dir)
	wantRecorded := func(want bool) {
		t.Helper()
		_, metrics := p.get(t, "/metrics")
		_, value, found := strings.Cut(metrics, "\nsqsd_last_backup_timestamp_seconds ")
		if !found || strings.HasPrefix(value, "0\n") == want {
			t.Fatalf("the time of the last backup is %.16q; want one: %v", value, want)
		}
	}
	p.waitReady(t)
	p.wantOutput(t, "backup --only-queues "+file, exitOK)
	p.atSocket().get(t, "/archive")
	unprunable := shortDir(t)
	must(t, os.WriteFile(filepath.Join(unprunable, "damaged.point"), nil, 0o600))
	p.wantOutput(t, "backup --incremental "+unprunable, exitFailed, "cannot be pruned", "damaged.point")
	wantRecorded(false)
	p.wantOutput(t, "backup "+file, exitOK)
	p.stop(t)
	p = start(t, "--data-dir", dir)
	wantRecorded(true)
}

func TestAnyRetainedPointCanBeImported(t *testing.T) {
	p, dir := start(t, "--data-dir", shortDir(t)), shortDir(t)
	p.waitReady(t)
	createQueue(t, p.client(), "jobs")
	for range 3 {
		p.wantQueueOutput(t, nil, "send", "jobs", "hello")
		p.wantOutput(t, "backup --incremental "+dir, exitOK, "1 queue")
	}
	runCurrent(t, "backups", "prune", "--keep", "2", dir)
	points, _ := filepath.Glob(filepath.Join(dir, "*.point"))
	if len(points) != 2 {
		t.Fatalf("the directory has the points %v", points)
	}
	file := filepath.Join(shortDir(t), "backup.jsonl.gz")
	runCurrent(t, "backups", "extract", points[0], file)
	p.wantOutput(t, "import "+dir, exitFailed, "sqsd backups list")
	p.wantOutput(t, "import --force "+points[0], exitOK, "2 new messages")
	p.wantOutput(t, "import "+file, exitOK, "2 messages were skipped")
	runCurrent(t, "backups", "prune", "--keep", "1", dir)
	if said := runCurrent(t, "backups", "verify", dir); !strings.Contains(said, "intact: 1 restore point") {
		t.Error(said)
	}
	p.wantOutput(t, "import --force "+points[1], exitOK, "3 new messages")
}

func TestIncrementalBackupNeverPrunesTheLastIntactPoint(t *testing.T) {
	p, dir := start(t, "--data-dir", shortDir(t)), shortDir(t)
	p.waitReady(t)
	createQueue(t, p.client(), "jobs")
	p.wantOutput(t, "backup --incremental "+dir, exitOK)
	points, _ := filepath.Glob(filepath.Join(dir, "*.point"))
	intact := filepath.Join(dir, "00000001-20200101T000000Z.point") // from an earlier hour, so pruning is due
	if err := os.Rename(points[0], intact); err != nil {
		t.Fatal(err)
	}
	older, _ := filepath.Glob(filepath.Join(dir, "*.pack"))
	p.wantQueueOutput(t, nil, "send", "jobs", "hello")
	p.wantOutput(t, "backup --incremental "+dir, exitOK)
	packs, _ := filepath.Glob(filepath.Join(dir, "*.pack"))
	pack := slices.DeleteFunc(packs, func(name string) bool { return slices.Contains(older, name) })[0]
	data, err := os.ReadFile(pack)
	if err != nil {
		t.Fatal(err)
	}
	data[40] ^= 1 // in the message, which precedes the index
	if err := os.WriteFile(pack, data, 0o600); err != nil {
		t.Fatal(err)
	}
	p.wantOutput(t, "backup --incremental --keep 1 "+dir, exitFailed, "nothing was pruned")
	runCurrent(t, "check", intact)
	p.wantOutput(t, "backup --incremental --full --keep 1 "+dir, exitOK, "pruned 3 restore points")
}
