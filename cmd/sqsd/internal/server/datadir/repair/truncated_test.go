package repair

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/server/datadir"
	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/replica"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newTruncatedLog returns a data directory and the only sstable of its log store. A range deletion in the WAL covers all of its keys.
func newTruncatedLog(t *testing.T) (dir, table string) {
	t.Helper()
	dir = t.TempDir()
	d, err := datadir.Open(dir)
	must(t, err)
	must(t, errors.Join(d.Claim(datadir.Claim{Shards: 1}), d.Close()))
	commit := func(name string, role pebbledisk.Role, b *disk.Batch) {
		db, err := pebbledisk.Open(pebbledisk.Options{Dir: filepath.Join(dir, name)}, role) // flushes the previous WAL
		must(t, err)
		must(t, errors.Join(db.Commit(b), db.Close()))
	}
	var entries, truncation disk.Batch
	for i := range byte(100) {
		entries.Set([]byte{0xf0, i}, make([]byte, 4096))
	}
	truncation.DeleteRange([]byte{0xf0}, []byte{0xf1})
	commit(stateDir, pebbledisk.State, &disk.Batch{})
	commit(logDir, pebbledisk.Log, &entries)
	commit(logDir, pebbledisk.Log, &truncation)
	tables, err := filepath.Glob(filepath.Join(dir, logDir, "*.sst"))
	if len(tables) != 1 {
		t.Fatalf("the log store has the sstables %v, want one: %v", tables, err)
	}
	return dir, tables[0]
}

// Only a compaction reads truncated entries. Their corruption stops the server at every start, and a new state store does not help.
func TestCorruptionInTruncatedEntriesIsAttributedToTheLog(t *testing.T) {
	for name, corrupt := range map[string]func(table string) error{
		"missing":   os.Remove,
		"cut short": func(table string) error { return os.Truncate(table, 10_000) },
		"flipped bit": func(table string) error {
			data, err := os.ReadFile(table)
			if err != nil {
				return err
			}
			data[len(data)/2] ^= 1
			return os.WriteFile(table, data, 0o600)
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir, table := newTruncatedLog(t)
			must(t, corrupt(table))
			if found, err := Check(dir); err != nil || found.Log == "" || !strings.Contains(found.Next, "sqsd export") {
				t.Errorf("the check returned %+v, %v, want a corrupt log and the advice to export", found, err)
			}
			must(t, Schedule(dir, errors.New("a compaction failed")))
			_, err := Run(dir, replica.Config{Shards: 1, Format: codec.NewestFormat}, math.MaxUint64)
			if !errors.Is(err, disk.ErrCorrupt) || !strings.Contains(err.Error(), "log store") || exists(filepath.Join(dir, damagedDir)) {
				t.Errorf("the repair returned %v, want it to report the corrupt log store and keep the state store", err)
			}
		})
	}
}

func TestCheckDoesNotReportUnverifiedStoreAsIntact(t *testing.T) {
	for _, store := range []string{logDir, stateDir} {
		dir, _ := newTruncatedLog(t)
		manifests, err := filepath.Glob(filepath.Join(dir, store, "MANIFEST-*"))
		must(t, err)
		for _, name := range manifests {
			must(t, os.Remove(name))
		}
		found, err := Check(dir)
		must(t, err)
		log, state := found.Verdicts()
		if !strings.Contains(log+state, "not verified, because the "+store) || (found.Log != "") != (store == logDir) {
			t.Errorf("corrupt %s: the log is %q, and the state is %q", store, log, state)
		}
	}
}
