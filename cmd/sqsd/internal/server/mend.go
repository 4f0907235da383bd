package server

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"
	"time"

	"sqsd/cmd/sqsd/internal/datadir/repair"
	"sqsd/node"
	"sqsd/node/disk"
)

// A node alone has the only copy of its data. When a part of its state cannot be read, it starts again, sets that part aside, and
// serves everything else. Damage to the log is another matter: it may hide anything that was acknowledged.

var errNotMended = errors.New("cannot repair the state store")

const (
	// closeTimeout is how long stores have for writing out what they can before the process is replaced.
	closeTimeout = 10 * time.Second
	// mendInterval keeps a node from mending without end: if it has just been done, somebody should see that.
	mendInterval = time.Minute
)

// startMending has the next start set aside what cannot be read, which is at once.
func (v *Server) startMending(reason error) error {
	v.logger.Error("the state store is corrupt; restarting to repair it, which drops unreadable messages", "reason", reason)
	v.abandon()
	if err := repair.Report(v.cfg.DataDir, reason); err != nil {
		return v.advise(errors.Join(reason, err))
	}
	if v.mended != nil && time.Since(v.started) < mendInterval {
		return fmt.Errorf("%w\nThe state store is corrupt again within a minute of its repair: check the disk. The next start repairs it "+
			"again", reason)
	}
	return ErrAgain
}

// isDamage says that a part of the disk has other content than was written, or cannot be read.
func isDamage(err error) bool {
	failed := (*fs.PathError)(nil)
	return errors.Is(err, disk.ErrCorrupt) || errors.As(err, &failed) && failed.Op == "read" && errors.Is(err, syscall.EIO)
}

// abandon closes the stores as far as they can be closed.
func (v *Server) abandon() {
	if v.host == nil {
		return
	}
	closed := make(chan struct{})
	go func() {
		v.host.Stop()
		v.disk.Close() // the failure is known
		close(closed)
	}()
	select {
	case <-closed:
	case <-time.After(closeTimeout):
	}
}

// mend makes a damaged state anew before it is opened.
func (v *Server) mend() error {
	c := node.DefaultConfig()
	c.Node, c.Shards, c.Format, c.Account, c.Region = v.dir.Node, v.dir.Shards, v.cfg.MaxFormat, v.cfg.SQS.Account, v.cfg.SQS.Region
	r, err := repair.Mend(v.cfg.DataDir, c, v.space.Free())
	if err != nil {
		return fmt.Errorf("%w: %w", errNotMended, err)
	}
	if v.mended = r; r == nil {
		return nil
	}
	v.operator.SetAside(r.Queues)
	for _, d := range r.Queues {
		v.logger.Error("disk corruption affected a queue", "queue", d.Queue, "impact", d.String())
	}
	v.logger.Warn("repaired the state store; the corrupt copy stays in state.damaged until the next start", "affected_queues", len(r.Queues))
	return nil
}
