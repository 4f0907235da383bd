package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/codec"
	"sqsd/node/daemon"
	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/salvage"
	"sqsd/node/store"
)

const (
	logDir   = "log"
	stateDir = "state"
)

// Inspect implements daemon.Directory.
func (d *Dir) Inspect(visit func(daemon.MetadataEvidence) error) error {
	if !isDataDir(d.path) {
		return nil
	}
	if err := d.inspect(visit); err != nil {
		return fmt.Errorf("data directory %q: %w", d.path, err)
	}
	return nil
}

func (d *Dir) inspect(visit func(daemon.MetadataEvidence) error) error {
	file, err := readMetadata(d.path)
	if pebbledisk.IsDenied(err) {
		return err
	}

	state := lazyState{dir: d.path}
	defer state.close()
	log, logErr := d.openEvidenceLog(file)
	e := daemon.MetadataEvidence{File: file, Segments: hasSegments(d.path), LogErr: logErr, State: state.open}
	if logErr == nil {
		defer log.Close()
		e.Log, e.LogErr = log, log.Skipped
	}

	switch err = visit(e); {
	case !errors.Is(err, ErrCorrupt):
		return err
	case pebbledisk.IsDenied(logErr) || errors.Is(logErr, codec.ErrNewerFormat):
		return logErr // the copy may be intact
	case !e.HasAllShards():
		err = fmt.Errorf("%w, and %w", err, errLogLost)
	}
	return &metadataError{err, e.InitialShards(true)}
}

// openEvidenceLog opens the log store, which may hold gigabytes. It reads only the copy of the node metadata, if that suffices.
func (d *Dir) openEvidenceLog(file []byte) (*pebbledisk.Salvaged, error) {
	dir := filepath.Join(d.path, logDir)
	log, err := pebbledisk.SalvageLogKey(vfs.Default, dir, store.MetadataKey)
	if err != nil {
		return nil, err
	}

	copied, _ := log.Get([]byte(store.MetadataKey)) // a missing copy does not decode
	if _, err := daemon.DecodeMetadata(copied); err == nil {
		if _, _, err := (daemon.MetadataEvidence{File: file, Log: log}).Resolve(); err == nil {
			return log, nil
		}
	}

	log.Close() // nothing was written
	return pebbledisk.Salvage(vfs.Default, dir, pebbledisk.Log)
}

// lazyState opens the readable part of a directory's state store on first use.
type lazyState struct {
	dir   string
	store *pebbledisk.Salvaged
}

func (s *lazyState) open() disk.Reader {
	if s.store == nil {
		var err error
		if s.store, err = pebbledisk.Salvage(vfs.Default, filepath.Join(s.dir, stateDir), pebbledisk.State); err != nil {
			return salvage.Unreadable{}
		}
	}
	return s.store.Reader
}

func (s *lazyState) close() {
	if s.store != nil {
		s.store.Close() // nothing was written
	}
}

// isDataDir reports whether a node has used the directory. One subdirectory named "log" or "state" is too common to prove that.
func isDataDir(path string) bool {
	has := func(name ...string) bool {
		_, err := os.Lstat(filepath.Join(path, filepath.Join(name...)))
		return err == nil
	}

	log, state := has(logDir, lockName), has(stateDir, lockName)
	switch {
	case has(metadataName):
		return true
	case has(QuarantineDir, metadataName) || has(QuarantineDir, logDir, lockName): // a rejoin has quarantined the data
		return true
	case log && state:
		return true
	case (log || state) && has(ballastName): // one store needs a second sign of sqsd
		return true
	}
	return state && hasShardState(path)
}

func hasShardState(path string) bool {
	state := lazyState{dir: path}
	defer state.close()
	return daemon.MetadataEvidence{State: state.open}.InitialShards(true).Max > 0
}

func hasSegments(path string) bool {
	found, _ := pebbledisk.HasSegments(vfs.Default, filepath.Join(path, logDir)) // the store reports a directory that cannot be read
	return found
}
