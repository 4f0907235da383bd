package server

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"
	"time"

	"sqsd/cmd/sqsd/internal/server/datadir/repair"
	"sqsd/node/disk"
	"sqsd/node/replica"
	"sqsd/wire"
)

// A single-node server has the only copy of its data. When part of its state store is unreadable, it restarts, drops that part and serves
// the rest. A corrupt log is not repaired automatically, because the lost entries may include any acknowledged write.

var errRepairFailed = errors.New("cannot repair the state store")

const (
	// closeTimeout is how long the stores may take to flush before the process is replaced.
	closeTimeout = 10 * time.Second
	// repairInterval prevents a repair loop: corruption this soon after a repair stops the server, so that an operator notices.
	repairInterval = time.Minute
)

// scheduleRepair flags the state store for repair at the next start, and requests an immediate restart, unless the log is damaged.
func (v *Server) scheduleRepair(reason error) error {
	v.abandon()
	if damage := repair.LogDamage(v.cfg.DataDir, v.dir.Shards); damage != "" {
		if !strings.Contains(reason.Error(), damage) {
			reason = fmt.Errorf("%s: %w", damage, reason)
		}
		return v.advise(fmt.Errorf("the log is damaged: %w", reason))
	}

	v.logger.Error("the data is corrupt; restarting to attempt a repair, which drops unreadable messages", "reason", reason)
	if err := repair.Schedule(v.cfg.DataDir, reason); err != nil {
		return v.advise(errors.Join(reason, err))
	}

	if v.repaired != nil && time.Since(v.started) < repairInterval {
		return fmt.Errorf("%w\nThe state store is corrupt again within a minute of its repair: check the disk. The next start repairs it "+
			"again", reason)
	}
	return ErrRestart
}

// isCorruption reports whether err means that stored data differs from what was written, or cannot be read.
func isCorruption(err error) bool {
	failed := (*fs.PathError)(nil)
	return errors.Is(err, disk.ErrCorrupt) || (errors.As(err, &failed) && failed.Op == "read" && errors.Is(err, syscall.EIO))
}

// abandon closes the stores, and gives up if a failed store hangs.
func (v *Server) abandon() {
	if v.loops == nil {
		return
	}

	closed := make(chan struct{})
	go func() {
		v.stopReplicas()
		v.disk.Close() // the failure is already reported
		close(closed)
	}()

	select {
	case <-closed:
	case <-time.After(closeTimeout):
	}
}

// repairState rebuilds the state store if it is flagged as corrupt. It runs before the stores are opened.
func (v *Server) repairState() error {
	c := replica.DefaultConfig()
	c.Node = v.dir.Node
	c.Shards = v.dir.Shards
	c.Format = v.cfg.MaxFormat
	c.Account = v.cfg.SQS.Account
	c.Region = v.cfg.SQS.Region
	r, err := repair.Run(v.cfg.DataDir, c, v.space.Free())
	if err != nil {
		return fmt.Errorf("%w: %w", errRepairFailed, err)
	}
	v.repaired = r
	if r == nil {
		return nil
	}

	v.admin.SetDropped(r.Queues)
	v.daemon.NoteDropped(v.admin.DroppedMessages())
	for _, d := range r.Queues {
		r := wire.ResourceOf(d.Queue)
		v.logger.Error("disk corruption affected a "+r.Kind.String(), r.Kind.String(), r.Name, "impact", d.String())
	}
	if file := repair.QuarantineFile(v.cfg.DataDir); file != "" {
		v.logger.Warn("the repair quarantined messages; most are duplicates or were deleted, and sqsd import restores them", "file", file)
	}
	v.logger.Warn("repaired the state store; the corrupt copy stays in state.damaged until you delete it", "affected_queues", len(r.Queues))
	return nil
}
