package daemon

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"sqsd/node/peers"
	"sqsd/node/task"
	"sqsd/node/topology"
)

// A node keeps probing those addresses in its settings and its metadata at which it has no connected peer. It thereby finds peers that have
// moved, tells rebuilt bootstrap members that their cluster exists, and detects a second cluster.

// discoverEvery is the interval of these probes. It equals that of the clock readings, so that an idle node wakes up no more often.
const discoverEvery = 600 * time.Millisecond

// seed is an address to probe.
type seed struct {
	address    string
	configured bool          // it is in the current settings, and not only in the metadata
	probing    atomic.Bool   // a probe is in flight
	reached    atomic.Uint64 // the node of this cluster that the latest probe reached, or 0
}

// discover probes the seeds until ctx ends.
func (d *Daemon) discover(ctx context.Context) {
	var seeds []*seed
	configured := d.configuredAddresses()
	for _, address := range d.distinctOthers(slices.Concat(configured, slices.Sorted(maps.Values(d.Metadata.Peers)))) {
		seeds = append(seeds, &seed{address: address, configured: slices.Contains(configured, address)})
	}

	for task.Pause(ctx, d.rt, discoverEvery) {
		d.recordContacts()
		connected, all := d.connectedAddresses()
		for _, s := range seeds {
			// For example, a load balancer. Once the node behind an address has left, a rebuilt machine may appear there.
			isAlias := all && d.isConnected(topology.NodeID(s.reached.Load()))
			if !isAlias && !slices.Contains(connected, s.address) && !s.probing.Swap(true) {
				d.rt.Go(func() {
					defer s.probing.Store(false)
					s.reached.Store(uint64(d.probeSeed(ctx, s)))
				})
			}
		}
	}
}

// recordContacts keeps the addresses in the metadata current, because all nodes that the settings name may have been replaced.
func (d *Daemon) recordContacts() {
	stored := d.stored.get()
	recorded := slices.Sorted(maps.Values(stored.Peers))
	contacts := slices.DeleteFunc(d.distinctOthers(slices.Sorted(maps.Values(d.Peers.Known()))), func(address string) bool {
		return address == "" || slices.Contains(recorded, address)
	})

	if slices.Equal(contacts, stored.Contacts) || !d.Peers.Admitted() || d.isLowOnDisk() {
		return
	}
	if err := d.updateMetadata(func(m *Metadata) { m.Contacts = contacts }); err != nil {
		d.cfg.Logger.Debug("cannot record the peers' addresses in sqsd.json; will retry", "reason", err)
	}
}

// connectedAddresses returns the addresses of the connected peers, and whether those are all known peers.
func (d *Daemon) connectedAddresses() (connected []string, all bool) {
	known := d.Peers.Known()
	for _, id := range known.IDs() {
		if d.isConnected(id) {
			connected = append(connected, known[id])
		}
	}
	return connected, len(connected) == len(known)
}

func (d *Daemon) isConnected(id topology.NodeID) bool {
	return id == d.Metadata.Node || d.network.Reaches(id)
}

// probeSeed returns the connected node of this cluster that is at a seed, or 0. An address that the settings no longer name may have
// passed to an unrelated cluster, which neither side should report.
func (d *Daemon) probeSeed(ctx context.Context, s *seed) topology.NodeID {
	if !s.configured {
		if reply, err := d.cfg.Probe(ctx, s.address, peers.Anonymous()); err != nil || !reply.Cluster.SameSettings(d.Peers.Cluster()) {
			return 0
		}
	}

	reply, err := d.probe(ctx, s.address)
	if err != nil || reply.Cluster != d.Peers.Cluster() || !d.isConnected(reply.From) {
		return 0
	}
	return reply.From
}

// probe exchanges hellos with whichever node is at an address.
func (d *Daemon) probe(ctx context.Context, address string) (peers.Hello, error) {
	reply, err := d.cfg.Probe(ctx, address, d.Peers.Hello(0))
	if err == nil {
		d.Peers.Probed(reply)
	}
	return reply, err
}

func (d *Daemon) logOtherCluster(other peers.OtherCluster) {
	d.cfg.Logger.Error("another cluster is running at an address of this one, and they share no data: see sqsd doctor",
		"cluster", d.Peers.Cluster(), "other", other.Cluster, "address", other.Address)
}

// configuredAddresses returns the addresses in --join and --peers.
func (d *Daemon) configuredAddresses() []string {
	return slices.Concat(d.cfg.Join, slices.Sorted(maps.Values(d.cfg.Peers)))
}

// distinctOthers sorts addresses, and removes duplicates and this node's own.
func (d *Daemon) distinctOthers(all []string) []string {
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(a string) bool { return a == d.cfg.Address })
}
