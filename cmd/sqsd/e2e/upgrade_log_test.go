package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func hasLogFile(dir, pattern string) bool {
	names, _ := filepath.Glob(filepath.Join(dir, "log", pattern))
	return len(names) > 0
}

// waitSegments waits until a running node has migrated its log store.
func waitSegments(t *testing.T, dir string) {
	t.Helper()
	eventually(t, func() bool { return hasLogFile(dir, "*.seg") && !hasLogFile(dir, "MANIFEST-*") })
}

func TestOldReleaseLogSurvivesKillDuringItsMigration(t *testing.T) {
	r := oldRelease(t, "0.1.0")
	const messages = 40
	original := t.TempDir()
	old := startProgram(t, r.program, "--data-dir", original)
	url := createQueue(t, old.client(), "q")
	for range messages {
		send(t, old.client(), url, strings.Repeat("x", 250_000))
	}
	old.end(t, os.Kill) // before a checkpoint, so that only the log has the messages
	must(t, os.RemoveAll(filepath.Join(original, "admin.sock")))

	dir := killDuringMigration(t, original)
	c := startChild(t, "--data-dir", dir)
	waitSegments(t, dir)
	c.end(t, os.Kill)
	if got := drainAll(t, startChild(t, "--data-dir", dir), "q"); got != messages {
		t.Errorf("received %d of %d messages", got, messages)
	}
}

// killDuringMigration returns a copy of a data directory with an interrupted migration. It tries again if the kill comes too late.
func killDuringMigration(t *testing.T, original string) (dir string) {
	t.Helper()
	eventually(t, func() bool {
		dir = filepath.Join(t.TempDir(), "data")
		copyData(t, dir, original)
		c := launch(t, "--data-dir", dir)
		for start := time.Now(); !hasLogFile(dir, "*.seg"); {
			if time.Since(start) > waitLimit {
				t.Fatalf("the migration did not start: %s", c.stderr)
			}
		}
		c.end(t, os.Kill)
		return hasLogFile(dir, "MIGRATING")
	})
	return dir
}

func TestUpgradeRollbackOpensPaddedSegments(t *testing.T) {
	r := previousRelease(t)
	dir, sent := t.TempDir(), 0
	c := startChild(t, "--data-dir", dir, "--max-format", fmt.Sprint(r.Format))
	url := createQueue(t, c.client(), "q")
	waitSegments(t, dir)
	for size := 100; size < 250_000; size *= 2 {
		send(t, c.client(), url, strings.Repeat("x", size))
		sent++
	}
	c.end(t, os.Kill) // before a checkpoint, so that only the log has the messages
	if got := drainAll(t, startProgram(t, r.program, "--data-dir", dir), "q"); got != sent {
		t.Errorf("received %d of %d messages", got, sent)
	}
}
