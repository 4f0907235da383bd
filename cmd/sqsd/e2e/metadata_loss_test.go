package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/store"
)

// stoppedWithQueues returns the directory of a stopped single-node server with one message in each of its final shards.
func stoppedWithQueues(t *testing.T, initial, final int) (dir string, queues []string) {
	p := start(t, "--data-dir", shortDir(t), "--shards", fmt.Sprint(initial))
	for shard := range final {
		queues = append(queues, nameInShard("q%d", queueKey, shard, final))
		send(t, p.client(), createQueue(t, p.client(), queues[shard]), "kept")
	}
	waitSegments(t, p.dir)
	if final > initial {
		waitRegistry(t, p.dir)
		runCurrent(t, "shards", "--data-dir", p.dir, fmt.Sprint(final))
	}
	p.stop(t)
	return p.dir, queues
}

// dropMetadataCopy leaves the log as releases up to 0.4.0 wrote it.
func dropMetadataCopy(t *testing.T, dir string) {
	d, err := pebbledisk.OpenDisk(pebbledisk.Settings{Dir: dir})
	must(t, err)
	var b disk.Batch
	b.Delete([]byte(store.MetadataKey))
	synced := make(chan error, 1)
	d.Shard(func(f func()) { go f() }).Log.Sync(&b, func(err error) { synced <- err })
	must(t, <-synced)
	must(t, d.Close())
}

func TestManuallyRecreatedMetadataMustMatchInitialShardCount(t *testing.T) {
	skipIfShort(t)
	for _, c := range []struct{ initial, final int }{{3, 3}, {2, 4}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			dir, queues := stoppedWithQueues(t, c.initial, c.final)
			dropMetadataCopy(t, dir)
			file, args := filepath.Join(dir, metadataName), onAnyPort([]string{"--data-dir", dir})
			must(t, os.Remove(file))
			_, said := try(t, args...)
			recipe := regexp.MustCompile(`\{"format.*\}`).FindString(said)
			for _, wrong := range []int{c.initial - 1, c.initial + 1, c.initial * 2} {
				must(t, os.WriteFile(file, fmt.Appendf(nil, `{"format":1,"node":1,"shards":%d,"founders":[1]}`, wrong), 0o644))
				_, said := try(t, args...)
				wantParts(t, said, fmt.Sprintf("it has %d shards, but the data was created with %d", wrong, c.initial), recipe)
			}
			must(t, os.WriteFile(file, []byte(recipe), 0o644))
			p := start(t, "--data-dir", dir)
			for _, name := range queues {
				wantCounters(t, p.client(), &name, 1, 0)
			}
		})
	}
}

func TestExportSalvagesStateWithoutLogAndMetadata(t *testing.T) {
	skipIfShort(t)
	dir, _ := stoppedWithQueues(t, 2, 3)
	for _, name := range []string{metadataName, "log", "ballast"} {
		must(t, os.RemoveAll(filepath.Join(dir, name)))
	}
	_, said := try(t, onAnyPort([]string{"--data-dir", dir})...)
	wantParts(t, said, metadataName, "the log is missing", "sqsd export")
	said, _ = runCLI(t, "check", dir)
	wantParts(t, said, metadataName, "the log is missing", "sqsd export")
	said, _ = runCLI(t, "export", dir, filepath.Join(t.TempDir(), "saved.jsonl"))
	wantParts(t, said, "3 queues and 3 messages", "may be missing")
}

func TestLogCorruptionDoesNotTriggerStateRepair(t *testing.T) {
	for pattern, damage := range map[string]func(string) error{
		"log/*.seg": func(name string) error { return os.Truncate(name, 100) }, "log/SYNCED": os.Remove, "log": os.RemoveAll,
	} {
		dir, _ := stoppedWithQueues(t, 1, 1)
		names, err := filepath.Glob(filepath.Join(dir, pattern))
		must(t, err)
		must(t, damage(names[0]))
		c := launch(t, onAnyPort([]string{"--data-dir", dir})...)
		c.end(t)
		said := c.stderr.String()
		wantParts(t, said, "the log is damaged", "sqsd export")
		if strings.Contains(said, "attempt a repair") || strings.Contains(said, "state store") {
			t.Errorf("%s: the server blames the state store: %s", pattern, said)
		}
	}
}
