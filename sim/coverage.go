package sim

import (
	"maps"
	"slices"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/disk"
	"sqsd/node/identity"
	"sqsd/node/queue"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/event"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// Probes lists the coverage probes: rare situations that node reports through its Host, injected faults, and unusual responses. A
// sweep reports the probes that no seed reached.
var Probes = slices.Concat(probeNames(node.Probes[:]), queue.Probes[:], probeNames(slices.Concat(
	responseProbes, upgradeProbes, operatorProbes, dataLossProbes, faultProbes(), importProbes, promiseProbes, check.Probes,
	slices.Sorted(maps.Keys(hookProbes)),
)), overlapProbes())

func probeNames(probes []node.Probe) (names []string) {
	for _, p := range probes {
		names = append(names, string(p))
	}
	return names
}

// probeStaleCutover is the probe at which a deposed leader's cutover is applied while the next queue is being copied.
const probeStaleCutover node.Probe = "split: stale cutover during the next copy"

var responseProbes = []node.Probe{
	"response: ChangeMessageVisibility InvalidParameterValue",
	"response: ChangeMessageVisibility ReceiptHandleIsInvalid",
	"response: CreateQueue AWS.SimpleQueueService.QueueDeletedRecently",
	"response: CreateQueue QueueAlreadyExists",
	"response: DeleteMessage ReceiptHandleIsInvalid",
	"response: PurgeQueue AWS.SimpleQueueService.PurgeQueueInProgress",
	"response: ReceiveMessage AWS.SimpleQueueService.NonExistentQueue",
	"response: ReceiveMessage OverLimit",
	probeRelease,
	"response: SendMessage InvalidParameterValue",
	probeReceivedAgain,
	probeSharedEntry,
	probePollServed,
	probePollEmpty, probeStaleFilters, probeFullOutbox, probeSlowClientAborted, probeBurstRejected, probeSlowNodeYielded,
}

var upgradeProbes = []node.Probe{
	probeOldBinaryFails,
	probeOldBinaryStops,
}

const (
	probeRelease           node.Probe = "response: Release"
	probeReceivedAgain     node.Probe = "command: received again"
	probeSharedEntry       node.Probe = "command: several in one entry"
	probePollServed        node.Probe = "long poll: given messages"
	probePollEmpty         node.Probe = "long poll: empty"
	probeOldBinaryFails    node.Probe = "upgrade: old binary fails to start"
	probeOldBinaryStops    node.Probe = "upgrade: old binary stops at the format upgrade"
	probeChangeImpossible  node.Probe = "operator: change not possible"
	probeShardAdded        node.Probe = "operator: shard added"
	probeBackupComplete    node.Probe = "backup: complete"
	probeNewAddress        node.Probe = "address: a node comes back at another address"
	probeRollbackEarlier   node.Probe = "data loss: rollback to an earlier incarnation"
	probeRollbackWithin    node.Probe = "data loss: rollback within an incarnation"
	probeMajorityLost      node.Probe = "data loss: the cluster may stop"
	probeLinkOverflow      node.Probe = "network: queue of a link full"
	probeStopTransferred   node.Probe = "stop: leadership transferred"
	probeStaleFilters      node.Probe = "publish: repeated with the topic's current filters"
	probeFullOutbox        node.Probe = "publish: rejected because too many deliveries are pending"
	probeSlowClientAborted node.Probe = "load: slow client disconnected"
	probeBurstRejected     node.Probe = "load: request of a burst rejected"
	probeLateRequest       node.Probe = "network: membership frame delivered again late"
	probeServerRetry       node.Probe = "retry: request retried by its node"
	probeMarkedDown        node.Probe = "load balancer: node marked down"
	probeRejoined          node.Probe = "data loss: node rejoined under a new ID"
)

var operatorProbes = []node.Probe{
	probeKeyDenied, probeKeyDeniedLater, probeChangeImpossible, probeLateRequest, probeShardAdded, probeStaleCutover, probeJoinsInOutage,
	probeHealthy, probeUnhealthy, probeSafe, probeUnsafe,
	probeRepairsInOutage,
	probeServerRetry, probeMarkedDown,
	probeBackupComplete, probeBackupReuses, probePartialBackup, probeDivergedSaved,
	probeRepaired, probeRepairImpossible,
	probeNewAddress,
}

var dataLossProbes = []node.Probe{
	probeRollbackEarlier,
	probeRollbackWithin,
	probeMajorityLost, probeRejoined,
	lossProbes[identity.ErrDataLost], lossProbes[identity.ErrRolledBack], lossProbes[disk.ErrCorrupt], lossProbes[identity.ErrDeclaredLost],
}

// lossProbes names the probe for each error with which a node detects data loss.
var lossProbes = map[error]node.Probe{
	identity.ErrDataLost:     "data loss: lost or foreign data detected",
	identity.ErrRolledBack:   "data loss: rollback detected",
	identity.ErrDeclaredLost: "data loss: node fenced by a recovery",
	disk.ErrCorrupt:          "data loss: corrupt data on disk",
}

func faultProbes() []node.Probe {
	probes := []node.Probe{probeLinkOverflow, probeStopTransferred}
	for _, k := range faultKinds {
		probes = append(probes, k.probe())
	}
	return append(probes, slices.Sorted(maps.Keys(aftermathProbes))...)
}

// probe counts a hit of a coverage probe.
func (w *World) probe(name node.Probe) { w.probes[name]++ }

// countProbes counts the probes that commands and responses hit, and adds all counts to the report.
func countProbes(w *World) {
	countFeatures(w)
	w.on.Committed.Subscribe(func(e event.Command) {
		if e.Shard != node.ControlShard {
			probeCommit(w, e.Commit)
		}
	})
	w.on.ended.Subscribe(func(op *operation) { probeResponse(w, op) })
	w.on.reporting.Subscribe(func(r *Report) {
		r.Probes = map[string]int{}
		for p, hits := range w.probes { // order: a copy
			r.Probes[string(p)] = hits
		}
		r.Overlaps = overlaps(r.Probes)
	})
}

// probeCommit counts the probes that a committed command hits.
func probeCommit(w *World, c *model.Commit) {
	if c.At.Sub > 0 {
		w.probe(probeSharedEntry)
	}
	if _, ok := c.Request.(*model.Release); ok {
		w.probe(probeRelease)
	}
	if c.Err != nil {
		w.probe(node.Probe("response: " + c.Request.Action() + " " + c.Err.Code.Query()))
	}
	if r, ok := c.Response.(*wire.ReceiveMessageResponse); ok {
		for i := range r.Messages {
			if inspect.Attribute(r.Messages[i].Attributes, "ApproximateReceiveCount") != "1" {
				w.probe(probeReceivedAgain)
			}
		}
	}
}

// probeResponse counts the probes hit by a response that reached its client.
func probeResponse(w *World, op *operation) {
	if isRejection(op.unavailable) && op.demand() > 0 {
		w.probe(probeBurstRejected)
	}
	r, ok := op.Request.(*wire.ReceiveMessageRequest)
	if !ok || r.WaitTimeSeconds.Or(0) == 0 || op.Unknown || op.Err != nil {
		return
	}
	if len(op.Response.(*wire.ReceiveMessageResponse).Messages) > 0 {
		w.probe(probePollServed)
	} else {
		w.probe(probePollEmpty)
	}
}
