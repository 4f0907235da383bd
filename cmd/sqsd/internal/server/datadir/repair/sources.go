package repair

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/cmd/sqsd/internal/server/datadir"
	"sqsd/node/codec"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/salvage"
	"sqsd/node/topology/cluster"
)

// sources are the open directories of an export.
type sources struct {
	first    *datadir.Dir
	paths    []string
	copies   []salvage.Copy // by path
	backups  []string       // backup files in the directories
	problems []string
	closers  []io.Closer
}

// openAll opens the given directories and the data that they have quarantined.
func (s *sources) openAll(paths []string) error {
	var kept []string
	for _, path := range paths {
		path = value.ResolveParents(path)
		names, err := s.open(path)
		if err != nil {
			return err
		}
		for _, name := range names {
			kept = append(kept, filepath.Join(path, name))
		}
	}

	for _, path := range kept {
		switch name := filepath.Base(path); {
		case strings.HasPrefix(name, datadir.QuarantineDir):
			if _, err := s.open(path); err != nil {
				s.problems = append(s.problems, fmt.Sprintf("%s was left out: %v", path, err))
			}
		case strings.HasPrefix(name, datadir.DivergedPrefix):
			s.backups = append(s.backups, path)
		case exists(filepath.Join(path, quarantineName)):
			s.backups = append(s.backups, filepath.Join(path, quarantineName))
		}
	}
	return nil
}

// open adds a directory unless it is open already, and returns the names of the old data in it.
func (s *sources) open(path string) (kept []string, err error) {
	if slices.ContainsFunc(s.paths, func(other string) bool { return isSameFile(path, other) }) {
		return nil, nil
	}

	dir, err := datadir.OpenStopped(path)
	if err != nil {
		return nil, err
	}
	s.closers = append(s.closers, dir)
	if s.first == nil {
		s.first = dir
	} else if dir.Node == 0 || s.first.Node == 0 {
		return nil, fmt.Errorf("%s or %s has lost sqsd.json and its log, so its cluster is unknown: export each separately", s.paths[0], path)
	} else if dir.Cluster != s.first.Cluster || dir.Cluster == (cluster.ID{}) {
		return nil, fmt.Errorf("%s and %s do not belong to the same cluster", s.paths[0], path)
	}

	log := s.openStore(path, logDir, pebbledisk.Log)
	state := s.openStore(path, stateDir, pebbledisk.State)
	if err := errors.Join(log.Skipped, state.Skipped); errors.Is(err, codec.ErrNewerFormat) || errors.Is(err, os.ErrPermission) {
		return nil, err
	}

	s.paths = append(s.paths, path)
	s.copies = append(s.copies, salvage.Copy{Node: dir.Node, Log: log.Reader, State: state.Reader, LogErr: log.Skipped})
	return dir.Kept(true), nil
}

func isSameFile(a, b string) bool {
	x, errA := os.Stat(a)
	y, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(x, y)
}

// openStore opens what is left of a store, which may be nothing.
func (s *sources) openStore(dir, name string, role pebbledisk.Role) *pebbledisk.Salvaged {
	rest, err := pebbledisk.Salvage(vfs.Default, filepath.Join(dir, name), role)
	if err != nil {
		return &pebbledisk.Salvaged{Reader: salvage.Unreadable{}, Skipped: err}
	}
	s.closers = append(s.closers, rest)
	return rest
}

func (s *sources) close() {
	for _, c := range slices.Backward(s.closers) {
		c.Close() // nothing was written
	}
}
