package e2e

import (
	"bytes"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/server/datadir"
	"sqsd/cmd/sqsd/internal/server/datadir/repair"
)

func TestSingleNodeWithCorruptLogIsRestoredFromItsExport(t *testing.T) {
	intact := shortDir(t)
	c := startChild(t, "--data-dir", intact, "--shards", "1")
	waitSegments(t, intact)
	url := createQueue(t, c.client(), "jobs")
	for _, body := range []string{"before", "damaged", "behind"} {
		send(t, c.client(), url, body)
	}
	c.end(t, os.Kill)
	for name, row := range map[string]struct {
		damage func(data []byte, at int) []byte
		want   []string
	}{
		"truncated":   {func(data []byte, at int) []byte { return data[:at] }, []string{"before"}},
		"flipped bit": {func(data []byte, at int) []byte { data[at] ^= 1; return data }, []string{"before", "behind"}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := shortDir(t)
			must(t, os.RemoveAll(filepath.Join(intact, datadir.SocketName)))
			copyData(t, dir, intact)
			segments, err := filepath.Glob(filepath.Join(dir, "log", "*.seg"))
			must(t, err)
			change(t, segments[0], func(data []byte) []byte { return row.damage(data, bytes.Index(data, []byte("damaged"))) })
			if c := launch(t, "--data-dir", dir); c.waitServing(t) || !c.hasLogged("sqsd export "+dir) {
				t.Fatalf("the server did not ask for an export: %s", c.stderr)
			}
			book := openRunbook(t, "troubleshoot/data-loss.md").replacing(t, "/var/lib/sqsd-new", shortDir(t), "/var/lib/sqsd", dir)
			steps := strings.SplitN(book.block(t, "A single-node server", 1), "\n", 4)
			book.want(t, steps[0], exitFailed, "corrupt")
			book.want(t, steps[1], exitFailed, "is a partial export")
			c := startChild(t, book.serverArgs(t, steps[2])...)
			book.want(t, steps[3], exitOK)
			got := bodies(receive(t, c.client(), url, 10))
			for _, body := range row.want {
				if !strings.Contains(got, body) {
					t.Errorf("received %q, want %q", got, row.want)
				}
			}
		})
	}
}

func TestRepairQuarantinesMessagesOfReplayedDeletesForImport(t *testing.T) {
	skipIfShort(t)
	dir := shortDir(t)
	copyData(t, dir, stoppedNode(t, os.Args[0]))
	c := startChild(t, "--data-dir", dir)
	var incompressible string
	for range 500 {
		incompressible += rand.Text()
	}
	send(t, c.client(), new("large"), incompressible)
	c.wantStop(t) // gives it a value file of its own
	c = startChild(t, "--data-dir", dir)
	drainAll(t, c, "small")
	c.end(t, os.Kill) // only the log has the deletes
	corruptFiles(t, filepath.Join(dir, "state"), "*.blob")
	must(t, repair.Schedule(dir, errors.New("a value is corrupt")))
	c = startChild(t, "--data-dir", dir)
	file := filepath.Join(dir, "state.damaged", "set-aside.jsonl")
	if c.waitLog(t, "repaired the state store"); !c.hasLogged(file) {
		t.Fatalf("the log does not name the file: %s", c.stderr)
	}
	runCurrent(t, "import", "--force", "--data-dir", dir, file)
	if n := drainAll(t, c, "small"); n != smallMessages {
		t.Errorf("the import restored %d of %d messages", n, smallMessages)
	}
}
