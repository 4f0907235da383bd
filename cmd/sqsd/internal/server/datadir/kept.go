package datadir

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"sqsd/node/topology"
)

// The names of the evidence that stays in a data directory until an operator deletes it begin with these prefixes.
const (
	// DamagedPrefix is that of the corrupt state stores that repairs have replaced.
	DamagedPrefix = "state.damaged"
	// DivergedPrefix is that of the backups of diverged replicas.
	DivergedPrefix = "diverged-"
)

func isKept(name string) bool {
	return strings.HasPrefix(name, DamagedPrefix) || strings.HasPrefix(name, DivergedPrefix) || strings.HasPrefix(name, QuarantineDir+".")
}

// Kept returns the names of the evidence in the directory. It includes [QuarantineDir] only if withLatest is set.
func (d *Dir) Kept(withLatest bool) (names []string) {
	entries, _ := os.ReadDir(d.path) // the stores report a directory that cannot be read
	for _, e := range entries {
		if isKept(e.Name()) || (e.Name() == QuarantineDir && withLatest) {
			names = append(names, e.Name())
		}
	}
	return names
}

// KeepDiverged saves a diverged replica. It never replaces an earlier file, which may have messages for which there is no space now.
func (d *Dir) KeepDiverged(shard topology.ShardID, index uint64, write func(io.Writer) error) error {
	base := fmt.Sprintf("%sshard-%d-entry-%d", DivergedPrefix, shard, index)
	name, kept := base+".jsonl", d.Kept(false)
	for n := 1; slices.Contains(kept, name); n++ {
		name = fmt.Sprintf("%s.%d.jsonl", base, n)
	}
	return WriteFile(filepath.Join(d.path, name), 0o600, write)
}
