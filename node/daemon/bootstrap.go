package daemon

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"sqsd/node/peers"
	"sqsd/node/task"
)

// Bootstrap members on empty disks may be a new installation, or the rebuilt machines of a cluster that lives on elsewhere. Each therefore
// looks for that cluster first: it dials the other members, probes its --join addresses, and listens for the cluster's own probes. A silent
// address may hide the cluster, so the search waits for it. One that refuses connections looks like a node that was never
// installed, so that wait is limited. If the search misses the cluster, the new one has another ID, and both report each other.

// Search limits how long a bootstrap member looks for an existing cluster.
type Search struct {
	// Listen is the minimum, in which a cluster that knows this node's address can contact it.
	Listen time.Duration
	// Alone replaces Listen for a sole bootstrap member, whose cluster has no other member to contact. It outlasts the pause between two
	// dials, up to 1.5 s, because a peer does not probe if it learned the address after it joined.
	Alone time.Duration
	// Absent applies if --join has further addresses. Their nodes may be restarting, and a load balancer may choose a new node at first.
	Absent time.Duration
	// Silent is the interval of the warnings about an address that neither replies nor refuses the connection. That wait has no limit.
	Silent time.Duration
}

// DefaultSearch returns the limits of the server.
func DefaultSearch() Search {
	return Search{Listen: discoverEvery + 200*time.Millisecond, Alone: 2 * time.Second, Absent: 3 * time.Second, Silent: 15 * time.Second}
}

// searchEvery is the pause between two probes of one address.
const searchEvery = 100 * time.Millisecond

// bootstrap returns once this bootstrap member is admitted. The error wraps [peers.ErrClusterExists] if it has to join instead.
//
// Admission needs the final cluster ID, and then a handshake with every other bootstrap member. The member with the lowest node ID draws
// that ID once it has heard from all others, and they take it from a hello. Until then, ChooseCluster returns false.
func (d *Daemon) bootstrap(ctx context.Context) error {
	if d.Peers.Cluster().IsProvisional() {
		d.search(ctx)
	}
	for ; ctx.Err() == nil && !d.Peers.Admitted(); d.Peers.AwaitProgress(ctx) {
		if found := d.Peers.Existing(); found != nil {
			if err := d.updateMetadata(func(m *Metadata) { m.Existing = found }); err != nil {
				return err
			}
			return existsError(found)
		}

		if !d.Peers.Cluster().IsProvisional() {
			continue
		}
		if id, ok := d.Peers.ChooseCluster(); ok {
			if err := d.updateMetadata(func(m *Metadata) { m.Cluster, m.Provisional = id, false }); err != nil {
				return err
			}
			d.cfg.Logger.Info("found no existing cluster; bootstrapping a new one", "cluster", id)
			d.Peers.SetCluster(id) // from now on peers can learn the ID, so it must be durable first
		}
	}
	return context.Cause(ctx)
}

func existsError(found *peers.Existing) error {
	return fmt.Errorf("%w (%v)", peers.ErrClusterExists, found.Cluster)
}

// bootstrapEarly runs before the replicas open. A sole bootstrap member is its own quorum, so it must finish the search by then.
func (d *Daemon) bootstrapEarly() error {
	switch {
	case d.Peers.Admitted():
	case d.Metadata.Existing != nil:
		return existsError(d.Metadata.Existing)
	case len(d.Metadata.BootstrapMembers) == 1:
		defer d.cfg.AnswerProbes(func(h peers.Hello) peers.Hello {
			_, _ = d.Peers.CheckHello(h) // the table notes the sender's cluster
			reply := peers.Anonymous()
			reply.Cluster = d.Peers.Cluster()
			return reply
		})()
		return d.bootstrap(d.running)
	}
	return nil
}

// bootstrapsAlone reports whether the settings make this node a sole bootstrap member, and give its search no address to probe.
func (d *Daemon) bootstrapsAlone() bool {
	return len(d.cfg.Peers) == 1 && len(d.distinctOthers(slices.Clone(d.cfg.Join))) == 0
}

// runBootstrap is the task of a bootstrap member that is not admitted yet.
func (d *Daemon) runBootstrap(ctx context.Context) {
	if err := d.bootstrap(ctx); err != nil && ctx.Err() == nil {
		d.cfg.Fail(err)
	}
}

// search returns when this node has found an existing cluster, or has looked for long enough.
func (d *Daemon) search(ctx context.Context) {
	d.cfg.Logger.Info("this node has no data; looking for an existing cluster")
	ctx, end := d.rt.WithCancel(ctx)
	defer end(nil)

	d.rt.Go(func() {
		defer end(nil)
		probing := task.NewGroup(d.rt)
		members := slices.Sorted(maps.Values(d.cfg.Peers))
		for _, address := range d.cfg.Join {
			if address != d.cfg.Address && !slices.Contains(members, address) {
				probing.Go(func() { d.searchAt(ctx, address) })
			}
		}

		listen := d.cfg.Search.Listen
		if len(d.Metadata.BootstrapMembers) == 1 {
			listen = d.cfg.Search.Alone
		}
		_ = task.Sleep(ctx, d.rt, listen)
		probing.Wait()
	})

	for ctx.Err() == nil && d.Peers.Existing() == nil {
		d.Peers.AwaitProgress(ctx)
	}
}

// searchAt probes an address for as long as a cluster may yet appear there.
func (d *Daemon) searchAt(ctx context.Context, address string) {
	var warnAt time.Duration
	for until := d.rt.Elapsed() + d.cfg.Search.Absent; d.cfg.Search.Absent > 0 && ctx.Err() == nil; _ = task.Sleep(ctx, d.rt, searchEvery) {
		sent := d.rt.Elapsed()
		switch _, err := d.probe(ctx, address); {
		case errors.Is(err, context.DeadlineExceeded):
			until = d.rt.Elapsed() + d.cfg.Search.Absent // a machine that boots refuses connections until its node has started
			if sent >= warnAt {
				warnAt = sent + d.cfg.Search.Silent
				d.cfg.Logger.Warn("waiting for an address in --join that does not respond; if no cluster runs there, remove it from --join",
					"address", address, "error", err)
			}
		case sent >= until:
			return
		}
	}
}
