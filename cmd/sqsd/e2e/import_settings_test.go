package e2e

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestImportOverwritesSettingsOnlyWithFlag(t *testing.T) {
	p, file := start(t, "--data-dir", shortDir(t), "--shards", "1"), ancientBackup(t)
	createQueue(t, p.client(), "jobs")
	p.wantOutput(t, "import --skip-expired "+file, exitOK, "queue jobs: kept MessageRetentionPeriod at 345600; the file has 600",
		"--overwrite-settings")
	const overwrite = "import --skip-expired --overwrite-settings "
	p.wantOutput(t, overwrite+"--dry-run "+file, exitOK, "would change MessageRetentionPeriod from 345600 to 600")
	p.wantOutput(t, overwrite+file, exitOK, "changed MessageRetentionPeriod from 345600 to 600")
}

func TestImportOfAnOldBackupStopsForExpiredMessages(t *testing.T) {
	p, file := start(t, "--data-dir", shortDir(t), "--shards", "1"), ancientBackup(t)
	p.wantOutput(t, "import "+file, exitFailed, "add --restart-retention", "nothing was imported")
	p.wantOutput(t, "import --restart-retention "+file, exitOK, "1 new message")
}

func TestImportOfARecentBackupNamesTheFlagsThatRestoreExpiredMessages(t *testing.T) {
	const flags = "--restart-retention --again --queue jobs"
	p, file := start(t, "--data-dir", shortDir(t), "--shards", "1"), backupOfOneMessage(t, time.Now().Add(-time.Hour), 10*time.Minute)
	p.wantOutput(t, "import --dry-run "+file, exitFailed, "add --restart-retention", "the import would be partial")
	p.wantOutput(t, "import "+file, exitFailed, "restored 1 queue", "1 expired message", flags, "the import is partial")
	p.wantOutput(t, "import "+flags+" "+file, exitOK, "1 new message")
	if got := bodies(receive(t, p.client(), new("jobs"), 1)); got != "old" {
		t.Errorf("received %q", got)
	}
}

// ancientBackup returns a file with the queue "jobs", which has a retention of ten minutes and a message from 2020.
func ancientBackup(t *testing.T) string {
	return backupOfOneMessage(t, time.Unix(1600000000, 0), 10*time.Minute)
}

// backupOfOneMessage returns a file with the queue "jobs".
func backupOfOneMessage(t *testing.T, sent time.Time, retention time.Duration) string {
	lines := fmt.Appendf(nil, `{"archive":{"format":1,"id":"a","made":%q,"account":"000000000000","region":"us-east-1"}}
{"queue":{"name":"jobs","attributes":{"MessageRetentionPeriod":"%.0f"}}}
{"message":{"queue":"jobs","id":"00000000-0000-4000-8000-000000000001","sent":%d,"body":"old"}}
`, sent.UTC().Format(time.RFC3339), retention.Seconds(), sent.UnixMilli())
	file := filepath.Join(t.TempDir(), "backup.jsonl")
	must(t, os.WriteFile(file, fmt.Appendf(lines, `{"end":{"queues":1,"messages":1,"sha256":"%x"}}`+"\n", sha256.Sum256(lines)), 0o600))
	return file
}
