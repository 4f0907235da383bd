package daemon

import (
	"context"
	"io"

	"sqsd/node/backup"
	"sqsd/node/host"
	"sqsd/node/queue"
	"sqsd/wire"
)

// Backup writes a consistent backup of all shards to out, and returns the number of its barrier. It writes nothing until all shards have
// reached that barrier.
func (d *Daemon) Backup(ctx context.Context, out io.Writer, o backup.Options) (barrier uint64, err error) {
	ns := d.namespace(ctx)
	err = d.Gather.AtBarrier(ctx, func(number uint64, parts []backup.Part) error {
		barrier = number
		_, err := backup.Write(out, backup.NewHeader(d.rt, ns.Account, ns.Region), parts, o)
		return err
	})
	return barrier, err
}

// Import restores a backup into the cluster; see [backup.Restore]. encrypt encrypts a send if encryption at rest is on.
func (d *Daemon) Import(ctx context.Context, in io.Reader, s backup.Selection, encrypt func(wire.Request) wire.Request) (backup.Restored, error) {
	ns := d.namespace(ctx)
	return backup.Restore(ctx, backup.Cluster{
		Runtime: d.rt, Shards: d.Host.InitialShards(), Account: ns.Account, Region: ns.Region,
		Do: d.Host.Do, DoWithRetry: d.Host.DoWithRetry, Encrypt: encrypt,
	}, s, in)
}

// namespace returns the account and region that the shards use, or this node's settings before format 4.
func (d *Daemon) namespace(ctx context.Context) queue.Namespace {
	totals, _ := d.Gather.Totals(ctx) // any reachable shard will do
	return append(host.Namespaces(totals), queue.Namespace{Account: d.cfg.Account, Region: d.cfg.Region})[0]
}
