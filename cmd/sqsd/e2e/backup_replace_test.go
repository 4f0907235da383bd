package e2e

import (
	"os"
	"path/filepath"
	"testing"
)

func TestBackupReplacesOnlyABackupThatItSupersedes(t *testing.T) {
	file := filepath.Join(shortDir(t), "sqsd.jsonl.gz")
	p := start(t, "--data-dir", shortDir(t), "--shards", "1")
	p.wantOutput(t, "backup --only-queues "+file, exitOK)
	p.wantOutput(t, "backup --only-queues "+file, exitOK)
	p.wantOutput(t, "backup "+file, exitOK)
	createQueue(t, p.client(), "jobs")
	p.wantOutput(t, "backup "+file, exitOK)

	p.wantOutput(t, "backup --only-queues "+file, exitFailed, "it has messages")
	start(t, "--data-dir", shortDir(t), "--shards", "1").wantOutput(t, "backup "+file, exitFailed, "another server")
	wantParts(t, runCurrent(t, "check", file), "intact: 1 queue")
}

func TestServerReplacesItsBackupAfterGrowingIntoACluster(t *testing.T) {
	dir, file := shortDir(t), filepath.Join(shortDir(t), "sqsd.jsonl")
	p := start(t, "--data-dir", dir, "--shards", "1")
	p.wantOutput(t, "backup "+file, exitOK)
	p.stop(t)

	p = start(t, "--data-dir", dir, "--id", "1", "--peers", "1="+freeAddresses(t, 1)[0])
	p.waitReady(t)
	p.wantOutput(t, "backup "+file, exitOK)
}

func TestUserExportReplacesOnlyAnExportOfTheSameUsers(t *testing.T) {
	file := filepath.Join(shortDir(t), "users.json")
	first, second := startReady(t, 1), startReady(t, 1)
	for _, p := range []*process{first, second} {
		p.users(t, "user add shop")
		p.users(t, "key create shop")
	}
	first.users(t, "user export "+file)
	first.users(t, "key rotate shop")
	first.users(t, "user export "+file)
	second.wantOutput(t, "user export "+file, exitFailed, "of another server")
}

func TestUserImportMovesPoliciesToTheNewAccount(t *testing.T) {
	file, policy := filepath.Join(shortDir(t), "users.json"), filepath.Join(shortDir(t), "no-payroll.json")
	deny := `{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"sqs:*","Resource":"arn:aws:sqs:us-east-1:123456789012:payroll"}]}`
	must(t, os.WriteFile(policy, []byte(deny), 0o600))
	first, second := startReady(t, 1, "--account", "123456789012"), startReady(t, 1)
	first.users(t, "user add shop")
	first.users(t, "user policy shop consumer "+policy)
	first.users(t, "user export "+file)

	second.users(t, "user import "+file)
	second.wantOutput(t, "user export -", exitOK, "arn:aws:sqs:us-east-1:000000000000:payroll")
}

func TestImportStopsOnlyForQueuesThatStillHoldItsMessages(t *testing.T) {
	file := filepath.Join(shortDir(t), "sqsd.jsonl")
	p := start(t, "--data-dir", shortDir(t), "--shards", "1")
	purged, intact := createQueue(t, p.client(), "purged"), createQueue(t, p.client(), "intact")
	send(t, p.client(), purged, "old")
	send(t, p.client(), intact, "old")
	p.wantOutput(t, "backup "+file, exitOK)
	p.wantQueueOutput(t, nil, "purge", "purged", "--yes")
	send(t, p.client(), purged, "new")

	p.wantOutput(t, "import "+file, exitFailed, "queue intact still holds messages", "nothing was imported")
	p.wantOutput(t, "import --queue purged "+file, exitOK, "1 new message")
	wantCounters(t, p.client(), purged, 2, 0)
	wantCounters(t, p.client(), intact, 1, 0)
}
