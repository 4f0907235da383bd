package daemon

import (
	"context"
	"fmt"
	"io"
	"slices"

	"sqsd/node"
	"sqsd/node/backup"
	"sqsd/node/codec"
	"sqsd/node/gather"
	"sqsd/node/host"
	"sqsd/node/queue"
	"sqsd/wire"
)

// BackupRequest selects the content of a backup.
type BackupRequest struct {
	QueuesOnly bool
	gather.Scope
}

// Backup writes a consistent backup of all shards to out, and returns the number of its barrier. It writes nothing until all shards have
// reached that barrier. It omits deduplication IDs before format 4, so that the release to which the cluster may be rolled back can
// import it.
func (d *Daemon) Backup(ctx context.Context, out io.Writer, r BackupRequest) (barrier uint64, err error) {
	totals, _ := d.Gather.Totals(ctx) // a shard that does not respond fails the backup later
	var emptied []backup.MissingShard
	for _, t := range totals {
		if t.AwaitsImport {
			emptied = append(emptied, backup.MissingShard{Shard: t.Shard})
		}
	}
	if len(emptied) > 0 && !r.Partial {
		return 0, fmt.Errorf("shard %d was restarted empty and waits for an import, so this backup would lack its queues: run sqsd recover",
			emptied[0].Shard)
	}
	ns, takesSends := d.namespace(totals)
	r.Sends = r.Sends && takesSends
	err = d.Gather.AtBarrier(ctx, r.Scope, func(at gather.Snapshot) error {
		barrier = at.Barrier
		o := backup.Options{QueuesOnly: r.QueuesOnly, Sends: r.Sends, Missing: d.addMissing(ctx, emptied, at.Missing), RejectEmptied: true}
		_, err := backup.Write(out, backup.NewHeader(d.rt, ns.Account, ns.Region), at.Parts, o)
		return err
	})
	return barrier, err
}

// addMissing adds unavailable shards to a list, and names their queues as far as their reachable replicas know them.
func (d *Daemon) addMissing(ctx context.Context, all []backup.MissingShard, shards []node.ShardID) []backup.MissingShard {
	if len(shards) == 0 {
		return all
	}
	names := d.Gather.QueueNames(ctx)
	for _, shard := range shards {
		if !slices.ContainsFunc(all, func(m backup.MissingShard) bool { return m.Shard == shard }) {
			all = append(all, backup.MissingShard{Shard: shard, Queues: names[shard]})
		}
	}
	return all
}

// Import restores a backup into the cluster; see [backup.Restore]. encrypt encrypts a send if encryption at rest is on.
func (d *Daemon) Import(
	ctx context.Context, in io.Reader, s backup.Selection, encrypt func(wire.Request) wire.Request,
) (backup.Restored, error) {
	totals, _ := d.Gather.Totals(ctx) // any reachable shard will do
	ns, takesSends := d.namespace(totals)
	if !takesSends { // a local replica may not have applied the format upgrade yet
		totals, _ = d.Gather.LeaderTotals(ctx)
		ns, takesSends = d.namespace(totals)
	}
	resume := func(ctx context.Context, shards []node.ShardID) error {
		return d.Recovery.Resume(ctx, slices.DeleteFunc(slices.Clone(shards), func(shard node.ShardID) bool {
			// Such a shard was never recovered, and does not know the command.
			return slices.ContainsFunc(totals, func(t host.Total) bool { return t.Shard == shard && t.Format < codec.FormatRecovery })
		}))
	}
	return backup.Restore(ctx, backup.Cluster{
		Runtime: d.rt, Shards: d.Host.InitialShards(), Account: ns.Account, Region: ns.Region, TakesSends: takesSends,
		Do: d.Host.Do, DoWithRetry: d.Host.DoWithRetry, Encrypt: encrypt, Resume: resume, AllShards: d.Host.Shards(),
	}, s, in)
}

// namespace returns the account and region that the shards use, or this node's settings before format 4. It also reports whether all
// reachable shards have that format, and with it codec.FormatDedupImport.
func (d *Daemon) namespace(totals []host.Total) (ns queue.Namespace, takesSends bool) {
	// A shard that a split has just added begins in an older format, but upgrades before it accepts queues.
	isOlder := func(t host.Total) bool { return t.Namespace.IsZero() && int(t.Shard) < d.Host.InitialShards() }
	takesSends = len(host.Namespaces(totals)) > 0 && !slices.ContainsFunc(totals, isOlder)
	return append(host.Namespaces(totals), queue.Namespace{Account: d.cfg.Account, Region: d.cfg.Region})[0], takesSends
}
