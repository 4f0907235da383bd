package repair

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/cmd/sqsd/internal/server/datadir"
	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/salvage"
)

// The subdirectories of a data directory; see doc.go.
const (
	logDir     = "log"
	stateDir   = "state"
	partialDir = datadir.PartialStateDir
	newDir     = datadir.NewStateDir
	damagedDir = datadir.DamagedPrefix
)

// Run rebuilds a single-node server's state store if it is flagged as corrupt, and returns the report with the affected queues. It returns
// nil if no repair is needed. cfg applies to all replicas, and free is the free disk space in bytes.
func Run(dir string, cfg replica.Config, free uint64) (*Result, error) {
	state := filepath.Join(dir, stateDir)
	partial := filepath.Join(dir, partialDir)
	next := filepath.Join(dir, newDir)
	damaged := filepath.Join(dir, damagedDir)

	if _, err := os.Stat(state); errors.Is(err, fs.ErrNotExist) && exists(next) {
		if err := move(dir, next, state); err != nil { // the process exited between the last two moves below
			return nil, err
		}
		return read(damaged), nil
	}

	err := errors.Join(os.RemoveAll(partial), os.RemoveAll(next))
	r := read(state)
	if err != nil || r == nil {
		return nil, err
	}

	err = checkSpace(state, free)
	if err == nil {
		r.Queues, err = makeState(dir, cfg)
	}
	if err == nil {
		err = errors.Join(r.write(state), datadir.RecordRepair(dir))
	}

	if err == nil {
		err = move(dir, partial, next)
	}
	if err == nil && exists(damaged) { // from an earlier repair
		err = move(dir, damaged, unusedName(damaged))
	}
	if err == nil {
		err = move(dir, state, damaged)
	}
	if err == nil {
		err = move(dir, next, state)
	}
	return r, err
}

// unusedName appends the lowest number that makes a path unused.
func unusedName(path string) string {
	for n := 1; ; n++ {
		if name := fmt.Sprintf("%s.%d", path, n); !exists(name) {
			return name
		}
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// move renames a directory durably.
func move(dir, from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return pebbledisk.SyncDir(vfs.Default, dir)
}

// checkSpace fails if a second state may not fit beside the old one.
func checkSpace(state string, free uint64) error {
	size := uint64(0)
	err := filepath.WalkDir(state, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			size += uint64(info.Size())
		}
		return err
	})

	if err == nil && free < size {
		return fmt.Errorf("%w: repairing the corrupt state store needs %d MB of free disk space, but only %d MB are free: free some space "+
			"and restart", disk.ErrNoSpace, size>>20+1, free>>20)
	}
	return err
}

// makeState rebuilds the state from the log and the readable part of the old store, which must include its applied index. Otherwise it
// falls back to an earlier version of the old store that the log reaches back to, preferably an intact one. A log that was never truncated
// needs no old state.
func makeState(dir string, cfg replica.Config) ([]queue.Corruption, error) {
	log, err := openLog(dir)
	if err != nil {
		return nil, fmt.Errorf("log store: %w", err)
	}
	defer log.Close()
	if err := log.VerifyTables(); err != nil { // a new state store would not help
		return nil, fmt.Errorf("log store: %w", err)
	}

	contents, err := pebbledisk.Versions(vfs.Default, filepath.Join(dir, stateDir))
	if err != nil {
		return nil, err
	}

	var first error
	for _, mayBeCorrupt := range []bool{false, true} {
		for i, fs := range contents {
			if i == 0 && first != nil {
				continue
			}
			hit, err := makeFrom(fs, dir, cfg, log, i == 0 || mayBeCorrupt)
			if !errors.Is(err, disk.ErrCorrupt) || errors.Is(err, salvage.ErrLogBehind) {
				return hit, err
			}
			if first == nil {
				first = err
			}
		}
	}

	hit, err := rebuild(dir, cfg, log, salvage.Unreadable{})
	if err != nil && first != nil {
		err = first
	}
	return hit, err
}

// makeFrom rebuilds the state from one version of the old store.
func makeFrom(fs vfs.FS, dir string, cfg replica.Config, log disk.Reader, mayBeCorrupt bool) ([]queue.Corruption, error) {
	old, err := openState(fs, dir)
	if err != nil {
		return nil, err
	}
	defer old.Close()
	if mayBeCorrupt {
		return rebuild(dir, cfg, log, old.Readable())
	}
	return rebuild(dir, cfg, log, whole{old})
}

func rebuild(dir string, cfg replica.Config, log disk.Reader, from salvage.CorruptStore) ([]queue.Corruption, error) {
	path := filepath.Join(dir, partialDir)
	if err := os.RemoveAll(path); err != nil {
		return nil, err
	}

	next, err := pebbledisk.Open(pebbledisk.Options{Dir: path}, pebbledisk.State)
	if err != nil {
		return nil, err
	}
	hit, err := rebuildInto(next, dir, cfg, log, from)
	return hit, errors.Join(err, next.Close())
}

// openLog opens a node's log store for reading.
func openLog(dir string) (*pebbledisk.LogDB, error) {
	return pebbledisk.OpenLog(pebbledisk.Options{Dir: filepath.Join(dir, logDir), ReadOnly: true})
}

// openState opens a node's state store for reading.
func openState(fs vfs.FS, dir string) (*pebbledisk.DB, error) {
	return pebbledisk.Open(pebbledisk.Options{Dir: filepath.Join(dir, stateDir), FS: fs, ReadOnly: true}, pebbledisk.State)
}

// whole is a store in which any corruption is an error.
type whole struct{ *pebbledisk.DB }

func (whole) Gaps() int { return 0 }
