package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sqsd/node/codec"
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

// eachReleaseWithPebbleLog runs a test for the releases that cannot read segments.
func eachReleaseWithPebbleLog(t *testing.T, test func(*testing.T, *release)) {
	eachRelease(t, func(t *testing.T, r *release) {
		if r.Format < int(codec.FormatSegmentLog) {
			test(t, r)
		}
	})
}

func TestUpgradeMigratesLogOnlyAfterFormatIsFinalized(t *testing.T) {
	eachReleaseWithPebbleLog(t, func(t *testing.T, r *release) {
		m := newMembership(t, 3)
		nodes := m.bootstrap(t, r.program(), 3, 2)
		l := startLoad(t, nodes)
		restart := func(i int, program string, more ...string) {
			nodes[i].wantStop(t)
			nodes[i] = startProgram(t, program, m.BootstrapArgs(i+1, 3, more...)...)
			nodes[i].waitReady(t)
			l.wantProgress(t)
		}
		restart(0, os.Args[0], "--max-format", fmt.Sprint(r.Format))
		restart(1, os.Args[0])
		restart(2, os.Args[0])
		restart(1, r.program()) // only another node's setting keeps this rollback possible
		restart(1, os.Args[0])
		restart(0, os.Args[0])
		for _, dir := range m.Dirs {
			waitSegments(t, dir)
		}
		l.wantProgress(t)
		l.finish(t)

		nodes[1].wantStop(t)
		old := spawn(t, r.program(), onAnyPort(m.BootstrapArgs(2, 3)), nil)
		if state := old.end(t); state.ExitCode() != exitUsage || !old.hasLogged("has format 2") || hasLogFile(m.Dirs[1], "MANIFEST-*") {
			t.Errorf("the release ended with %v on a migrated directory: %s", state, old.stderr)
		}
	})
}

func TestUpgradeSurvivesKillDuringLogMigration(t *testing.T) {
	eachReleaseWithPebbleLog(t, func(t *testing.T, r *release) {
		const messages = 40
		original := t.TempDir()
		old := startProgram(t, r.program(), "--data-dir", original)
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
	})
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
	eachReleaseSince(t, int(codec.FormatSegmentLog), func(t *testing.T, r *release) {
		dir, sent := t.TempDir(), 0
		c := startChild(t, "--data-dir", dir, "--max-format", fmt.Sprint(r.Format))
		url := createQueue(t, c.client(), "q")
		waitSegments(t, dir)
		for size := 100; size < 250_000; size *= 2 {
			send(t, c.client(), url, strings.Repeat("x", size))
			sent++
		}
		c.end(t, os.Kill) // before a checkpoint, so that only the log has the messages
		if got := drainAll(t, startProgram(t, r.program(), "--data-dir", dir), "q"); got != sent {
			t.Errorf("received %d of %d messages", got, sent)
		}
	})
}
