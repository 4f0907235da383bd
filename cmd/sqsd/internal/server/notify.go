package server

import (
	"context"
	"errors"
	"os"
	"time"

	"sqsd/cmd/sqsd/internal/server/systemd"
	"sqsd/node/task"
	"sqsd/node/task/goroutine"
)

// notifyStarted lets "systemctl start" return once the node has caught up, and shows its progress in "systemctl status" until then.
func (v *Server) notifyStarted(ctx context.Context) {
	const interval = 250 * time.Millisecond
	for why := v.daemon.Starting(); why != nil; why = v.daemon.Starting() {
		_ = systemd.NotifyStarting(why.Error()) // NotifyReady reports a broken socket
		if !task.Pause(ctx, goroutine.Runtime{}, interval) {
			return
		}
	}

	err := systemd.NotifyReady()
	for errors.Is(err, os.ErrDeadlineExceeded) && task.Pause(ctx, goroutine.Runtime{}, interval) { // systemd has stalled
		err = systemd.NotifyReady()
	}
	if err != nil {
		v.logger.Warn("cannot notify systemd of readiness; it may treat this start as failed", "error", err)
	}
}
