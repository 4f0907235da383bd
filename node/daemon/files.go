package daemon

import (
	"context"
	"errors"
	"fmt"

	"sqsd/node/task"
)

// ErrFilesLost means that files which the node has open were deleted or replaced. Writes to them still succeed, but the next start would
// not find them. The node does not rejoin by itself, because the directory may only have been moved or unmounted.
var ErrFilesLost = errors.New("the data directory was deleted or modified while in use, so writes are no longer durable")

// watchFiles stops the node when it has lost files. It shares the interval of the probes, so that an idle member wakes up no more often.
func (d *Daemon) watchFiles(ctx context.Context) {
	for task.Pause(ctx, d.rt, discoverEvery) {
		if err := d.CheckFiles(); err != nil {
			d.cfg.Fail(err)
			d.Stop()
			return
		}
	}
}

// CheckFiles returns an error that wraps [ErrFilesLost], or nil.
func (d *Daemon) CheckFiles() error {
	if err := d.dir.CheckFiles(); err != nil {
		return fmt.Errorf("%w: %w", ErrFilesLost, err)
	}
	return nil
}
