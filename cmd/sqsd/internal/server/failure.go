package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/server/datadir"
	"sqsd/node/codec"
	"sqsd/node/daemon"
	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/identity"
	"sqsd/node/peers"
	"sqsd/node/queue"
)

// fail records the first failure. It never blocks.
func (v *Server) fail(err error) {
	select {
	case v.failed <- err:
	default:
	}
}

// storeGrace is how long a call into a store may continue after a failure before it counts as blocked.
const storeGrace = 2 * time.Second

// useStores runs op and returns its error. If op blocks after a failure, useStores abandons it and returns the failure: a read can wait
// forever for a background goroutine of Pebble that the failure has stopped.
func (v *Server) useStores(op func() error) error {
	done := make(chan error, 1)
	go func() { done <- op() }()
	select {
	case err := <-done:
		return err
	case failure := <-v.failed:
		select {
		case err := <-done:
			v.fail(failure)
			return err
		case <-time.After(storeGrace):
			return failure
		}
	}
}

// handleFailure responds to a fatal error. A cluster node with unusable data rejoins, and a single-node server with a corrupt state store
// schedules a repair; both return [ErrRestart]. Otherwise the returned error tells the operator what to do.
func (v *Server) handleFailure(ctx context.Context, err error) error {
	if v.loops != nil {
		err = cmp.Or(v.daemon.CheckFiles(), err) // a store may fail for this reason before the next periodic check
	}

	switch {
	case v.dir == nil:
	case errors.Is(err, daemon.ErrFilesLost):
		v.logger.Error("stopping", "reason", err)
		v.abandon() // saves the state, if its files are left
		return fmt.Errorf("%w\nIf the files were moved, put them back. Otherwise start a cluster node again, and it copies the data from its "+
			"peers; on a single-node server, run \"sqsd check %s\" or restore a backup", err, text.ShellQuote(v.cfg.DataDir))
	case v.daemon.HasPeers():
		if isUnusableData(err) {
			return v.rejoin(ctx, err)
		}
	case isCorruption(err) && !errors.Is(err, errRepairFailed):
		return v.scheduleRepair(err)
	}
	return v.advise(err)
}

// ErrRestart asks the caller to restart sqsd in a new process. A failed store keeps its threads and locks until its process exits.
var ErrRestart = errors.New("the process must restart")

// isUnusableData reports whether err means that the node must not continue with its data.
func isUnusableData(err error) bool {
	return daemon.IsUnusableData(err) || isCorruption(err)
}

// rejoin stops serving and obtains a new node ID for the next start.
func (v *Server) rejoin(ctx context.Context, reason error) error {
	if v.loops != nil { // each may have to wait for a store that has failed
		go v.peers.Close()
		go v.stopReplicas()
	}

	err := v.daemon.Rejoin(ctx, reason)
	if errors.Is(err, daemon.ErrSoleSurvivor) {
		return v.advise(err)
	}
	return cmp.Or(err, ErrRestart)
}

// explain adds to a startup error what it means for the data directory.
func (v *Server) explain(err error) error {
	switch {
	case errors.Is(err, pebbledisk.ErrLocked):
		return fmt.Errorf("data directory %q is in use: %w", v.cfg.DataDir, err)
	case errors.Is(err, codec.ErrNewerFormat):
		return fmt.Errorf("data directory %q is intact but needs a newer sqsd: start the version that last used it, without a lower "+
			"--max-format: %w", v.cfg.DataDir, err)
	case errors.Is(err, peers.ErrClusterExists):
		return v.explainRejection(err)
	case identity.IsFenced(err):
		return fmt.Errorf("%w (detected in an earlier run)", v.explainRejection(err))
	case errors.Is(err, disk.ErrCorrupt):
		return fmt.Errorf("data directory %q is corrupt and cannot be served: %w", v.cfg.DataDir, err)
	}
	return fmt.Errorf("cannot open data directory %q: %w", v.cfg.DataDir, err)
}

// explainRejection names the data directory if err means that peers reject its data.
func (v *Server) explainRejection(err error) error {
	if identity.IsFenced(err) {
		return fmt.Errorf("data directory %q: %w", v.cfg.DataDir, err)
	}
	return err
}

// advise appends recovery instructions to an error that may concern the only copy of the data.
func (v *Server) advise(err error) error {
	switch {
	case errors.Is(err, datadir.ErrCorrupt):
		return datadir.AdviseCorrupt(err, v.cfg.DataDir)
	case isUnusableData(err):
		return fmt.Errorf("%w\nNo other node has this data. Restore a copy of the whole data directory, or save the readable data with "+
			"\"sqsd export %s FILE\" and import it into a new server: see \"Data corruption\" in docs/troubleshoot/data-loss.md", err,
			text.ShellQuote(v.cfg.DataDir))
	case errors.Is(err, queue.ErrInvariant):
		return fmt.Errorf("%w\nThis is a bug in sqsd: please report it, and keep the data directory. If restarts fail too and no other node "+
			"serves the queues, save the messages with \"sqsd export %s FILE\" and import them into a new server or cluster: "+
			"see \"Invariant violations\" in docs/troubleshoot/data-loss.md", err, text.ShellQuote(v.cfg.DataDir))
	}
	return err
}
