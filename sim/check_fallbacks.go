package sim

import (
	"slices"

	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/event"
)

// fallbacks are the paths by which a replica recovers from a fault. They also recover from bugs in the normal path, and so hide them.
var fallbacks = []node.Probe{
	node.ProbeCreditExpired, node.ProbeOrphanedPollEnded, node.ProbeLeaderSteppedDown, node.ProbeLeadershipDeclinedClock,
	node.ProbeWallClockSet, node.ProbeEntriesDroppedDiskFull, node.ProbeSnapshotRejectedDiskFull, node.ProbePeerRolledBack,
}

// checkFallbacks checks that a fault-free run takes no fallback, unless a node has just started or stopped, or clocks have drifted apart.
func checkFallbacks(w *World) {
	w.on.Probed.Subscribe(func(e event.Probe) {
		if w.plan.faultFree && slices.Contains(fallbacks, e.Name) && !w.causes.follows(2*w.plan.cluster.callTimeout) {
			w.findings.Unavailable("", "node %d reacts to a fault in %v, although there was none: %s", e.Machine, model.Shard(e.Shard), e.Name)
		}
	})
}
