package server

import (
	"context"
	"errors"
	"fmt"

	"sqsd/cmd/sqsd/internal/datadir"
	"sqsd/node"
	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/identity"
)

// fail takes the first failure; it never waits.
func (v *Server) fail(err error) {
	select {
	case v.failed <- err:
	default:
	}
}

// judge decides what becomes of a node after a failure: it begins anew if others have the data that it cannot use, or if it can do
// without the part that is damaged. Else it ends, and the error says what an operator is to do.
func (v *Server) judge(ctx context.Context, err error) error {
	switch {
	case v.dir == nil:
	case v.cfg.Address != "" && len(v.others()) > 0:
		if useless(err) {
			return v.rejoin(ctx, err)
		}
	case isDamage(err) && !errors.Is(err, errNotMended):
		return v.startMending(err)
	}
	return v.advise(err)
}

// explain says what an error at the start means for the data directory.
func (v *Server) explain(err error) error {
	switch {
	case errors.Is(err, pebbledisk.ErrLocked):
		return fmt.Errorf("data directory %q is in use: %w", v.cfg.DataDir, err)
	case errors.Is(err, node.ErrNewerFormat):
		return fmt.Errorf("data directory %q is intact but needs a newer sqsd: start the version that last used it: %w",
			v.cfg.DataDir, err)
	case identity.IsRefusal(err):
		return fmt.Errorf("%w (detected in an earlier run)", v.refused(err))
	case errors.Is(err, disk.ErrCorrupt):
		return fmt.Errorf("data directory %q is corrupt and cannot be served: %w", v.cfg.DataDir, err)
	}
	return fmt.Errorf("cannot open data directory %q: %w", v.cfg.DataDir, err)
}

// replicaFailed takes the failure of a replica. One that the node's data is to blame for stops it for good.
func (v *Server) replicaFailed(err error) {
	if errors.Is(err, identity.ErrRolledBack) {
		v.identity.Refuse(err)
		return
	}
	v.fail(err)
}

// refused says which data it is that peers refuse.
func (v *Server) refused(err error) error {
	if identity.IsRefusal(err) {
		return fmt.Errorf("data directory %q: %w", v.cfg.DataDir, err)
	}
	return err
}

// advise adds to an error what an operator is to do next, if the only data there is cannot be used.
func (v *Server) advise(err error) error {
	switch {
	case errors.Is(err, datadir.ErrDamaged):
		return fmt.Errorf("%w\nThe queues are not affected. Restore this file from a copy of the directory, or recreate it as "+
			`{"format":1,"node":1,"shards":%d,"founders":[1]}, with the --shards value of the first start`, err, datadir.DefaultShards)
	case useless(err):
		return fmt.Errorf("%w\nNo other node has this data. Restore a copy of the whole data directory, or save the readable data with "+
			"\"sqsd export %s FILE\" and import it into a new server: see \"Data corruption\" in docs/operations.md", err, v.cfg.DataDir)
	}
	return err
}
