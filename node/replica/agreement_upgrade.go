package replica

import (
	"fmt"
	"slices"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/store"
	"sqsd/node/topology"
)

// The leader upgrades its shard to the newest format that these nodes support:
//
//	codec.ServedFormat   a quorum of the voters, and a majority of all nodes
//	a newer one          all nodes, because any of them may still be rolled back
//
// Below codec.ServedFormat a shard only applies its log, so that upgrade must not wait for a node that may be lost. The majority keeps the
// first node of a mistaken rolling upgrade from upgrading a shard of which it is the only voter. That node leaves leadership to the older
// release, which can serve the shard.

// upgradeState is a leader's progress in upgrading its shard.
type upgradeState struct {
	proposed codec.Format // the newest format that this leader has proposed; 0 if none
	delayed  bool         // a member has not announced the newer format yet
}

// commonFormat returns the newest format to which the shard may upgrade, or 0.
func (r *Replica) commonFormat() codec.Format {
	all := r.cfg.Format
	if r.cfg.ClusterFormat != nil && !r.knowsOnly(r.allMembers()) { // any node may be assigned a replica at any time
		all = min(all, r.cfg.ClusterFormat())
	}
	for _, p := range r.allMembers() {
		all = min(all, r.formatOf(p))
	}

	isUpgraded := func(p topology.NodeID) bool { return r.formatOf(p) >= codec.ServedFormat }
	hasMajority := r.cfg.MajorityIsUpgraded == nil || r.knowsOnly(r.members.Voters) || r.cfg.MajorityIsUpgraded()
	switch {
	case all > codec.ServedFormat:
		return all
	case hasMajority && topology.HasQuorum(r.members.Voters, isUpgraded):
		return codec.ServedFormat
	}
	return 0
}

// knowsOnly reports whether the cluster has no other nodes than these.
func (r *Replica) knowsOnly(nodes []topology.NodeID) bool {
	isOther := func(id topology.NodeID) bool { return !slices.Contains(nodes, id) }
	return r.cfg.KnownNodes == nil || !slices.ContainsFunc(r.cfg.KnownNodes(), isOther)
}

// formatOf returns the newest format that a member supports, or 0 if it has not told this leader recently.
func (r *Replica) formatOf(p topology.NodeID) codec.Format {
	if p == r.cfg.Node {
		return r.cfg.Format
	}
	return r.recentAnnouncement(p).format
}

// isServed reports whether the shard is known to have a format in which this release serves.
func (r *Replica) isServed() bool { return r.shardFormat() >= codec.ServedFormat }

// awaitsUpgrade reports whether the shard has a leader, but a format in which this release does not serve.
func (r *Replica) awaitsUpgrade() bool { return r.lead.leader != 0 && !r.isServed() }

// isUpgradeOverdue reports whether the leader has had the time to upgrade the shard, so that it probably runs an older release.
func (r *Replica) isUpgradeOverdue() bool {
	return r.awaitsUpgrade() && !r.isOutside() && r.elapsed()-r.lead.since > 2*r.electionTimeout()
}

// blocksOlderRelease reports whether this leader cannot upgrade the shard, while another voter could serve it as it is.
func (r *Replica) blocksOlderRelease() bool {
	if !r.lead.leads(r.applied.Term) || r.isServed() {
		return false
	}
	isOlder := func(p topology.NodeID) bool { return r.formatOf(p) != 0 && r.formatOf(p) < codec.ServedFormat }
	return slices.ContainsFunc(r.members.Voters, isOlder) && r.commonFormat() == 0
}

// upgradeFormat proposes a format upgrade once the nodes support it. It is called at every tick.
func (r *Replica) upgradeFormat() {
	switch {
	case r.lead.ready:
		r.proposeUpgrade()
	case r.applied.Format < codec.ServedFormat:
		r.prepareToServe()
	}

	if r.isUpgradeOverdue() && !r.warnedOfFormat {
		r.warnedOfFormat = true
		r.env.Host.Warnf(r.cfg.Shard, "not serving until a majority of the nodes upgrades the data from format %d: "+
			"if any runs an older release, stop all nodes, and start them with this version; otherwise run sqsd doctor", r.shardFormat())
	}
}

// upgradeBeforeServing makes a format upgrade a new leader's first entry, if the members are known to support one. The result is whether
// the leader must wait.
func (r *Replica) upgradeBeforeServing() bool {
	isTooOld := r.applied.Format < codec.ServedFormat
	if isTooOld {
		r.clock.awaitFormat(r.elapsed())
	}

	r.proposeUpgrade()
	return isTooOld || r.upgrade.proposed > r.applied.Format
}

// proposeUpgrade needs a leader that has applied an entry of its own term. It waits for a membership change in progress.
func (r *Replica) proposeUpgrade() {
	if r.cfg.Format <= max(r.applied.Format, r.upgrade.proposed) || r.changeInProgress() || !r.service.claimTurn() {
		return
	}

	to := r.commonFormat()
	if to <= max(r.applied.Format, r.upgrade.proposed) {
		if !r.upgrade.delayed {
			r.probe(ProbeFormatUpgradeBlocked)
		}
		r.upgrade.delayed = true
		return
	}

	var namespace queue.Namespace
	if r.applied.Format < codec.ServedFormat && r.machine.Namespace().IsZero() {
		first, isKnown := r.firstNamespace()
		if !isKnown {
			return
		}
		namespace = first
	}

	if r.service.proposeEntry(to, namespace, nil) {
		r.upgrade.proposed = to
	}
}

// applyFormat upgrades the shard if the entry being applied has a newer format.
func (r *Replica) applyFormat(h *store.EntryHeader) error {
	if h.Format <= r.applied.Format {
		return nil
	}

	if h.Count > 0 {
		return fmt.Errorf("an entry has commands in format %d, but the shard is still in format %d",
			h.Format, r.applied.Format)
	}

	// A newly created replica has no data from an older binary. An older release's own upgrade, when replayed, rules out no rollback.
	if r.lastAtOpen > 1 && h.Format >= codec.ServedFormat {
		logf := r.env.Host.Debugf
		if r.cfg.Shard == 0 { // log once per node, since the other shards follow
			logf = r.env.Host.Logf
		}
		logf(r.cfg.Shard, "upgraded the data format from %d to %d; binaries without that format can no longer open this data",
			r.applied.Format, h.Format)
	}

	r.probe(ProbeFormatUpgraded)
	if _, queues := r.machine.Total(); queues > 0 && r.machine.Namespace().IsZero() {
		// Without a checkpoint, a restart would replay the earlier entries with the node's own account and region.
		r.checkpoints.request()
	}

	r.applied.Format = h.Format
	r.upgradeLog()
	return nil
}

// upgradeLog lets the node's log store change its layout once this replica's format rules out a rollback.
func (r *Replica) upgradeLog() {
	if log, ok := r.env.Disk.Log.(disk.Upgrader); ok && r.applied.Format >= codec.ServedFormat {
		log.Upgrade()
	}
}
