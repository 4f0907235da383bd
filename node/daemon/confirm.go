package daemon

import (
	"context"
	"errors"

	"sqsd/node/settings"
	"sqsd/wire"
)

var errTimeUnconfirmed = errors.New("this node has not confirmed the time: too few reachable clocks agree; run sqsd doctor")

// AwaitsTime reports whether the node must check signatures and expiry dates, but has no confirmed time to check them by.
func (d *Daemon) AwaitsTime() bool {
	v := d.Settings.View()
	return !d.time.IsConfirmed() && v.Confirmed && v.EntryAccess() >= settings.Signed
}

// AwaitConfirmed waits until the node may authenticate clients, which takes the cluster's settings and time.
func (d *Daemon) AwaitConfirmed(ctx context.Context) *wire.Error {
	return d.Settings.AwaitWith(ctx, d.checkTime)
}

func (d *Daemon) checkTime() error {
	if d.AwaitsTime() {
		return errTimeUnconfirmed
	}
	return nil
}
