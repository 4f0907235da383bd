package world

import (
	"maps"
	"slices"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/event"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// Probes lists the coverage probes: rare situations that node reports through its Host, injected faults, and unusual responses. A
// sweep reports the probes that no seed reached.
var Probes = slices.Concat(probeNames(replica.Probes[:]), queue.Probes[:], probeNames(slices.Concat(
	responseProbes, lists.Map(faultKinds, (*faultKind).probe), check.Probes, slices.Sorted(maps.Keys(workloadProbes)),
)), overlapProbes())

func probeNames(probes []replica.Probe) []string {
	return lists.Map(probes, func(p replica.Probe) string { return string(p) })
}

var responseProbes = []replica.Probe{
	"response: ChangeMessageVisibility InvalidParameterValue",
	"response: ChangeMessageVisibility ReceiptHandleIsInvalid",
	"response: CreateQueue AWS.SimpleQueueService.QueueDeletedRecently",
	"response: CreateQueue QueueAlreadyExists",
	"response: DeleteMessage ReceiptHandleIsInvalid",
	"response: PurgeQueue AWS.SimpleQueueService.PurgeQueueInProgress",
	"response: ReceiveMessage AWS.SimpleQueueService.NonExistentQueue",
	"response: ReceiveMessage OverLimit",
	"response: SendMessage InvalidParameterValue",
	probeRelease, probeReceivedAgain, probeSharedEntry, probePollServed, probePollEmpty,
}

const (
	probeRelease       replica.Probe = "response: Release"
	probeReceivedAgain replica.Probe = "command: received again"
	probeSharedEntry   replica.Probe = "command: several in one entry"
	probePollServed    replica.Probe = "long poll: given messages"
	probePollEmpty     replica.Probe = "long poll: empty"
)

// probe counts a hit of a coverage probe.
func (w *World) probe(name replica.Probe) { w.probes[name]++ }

// countProbes counts the probes that commands and responses hit, and adds all counts to the report.
func countProbes(w *World) {
	countFeatures(w)
	w.on.Committed.Subscribe(func(e event.Command) {
		if e.Shard != topology.ControlShard {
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
		w.probe(replica.Probe("response: " + c.Request.Action() + " " + c.Err.Code.Query()))
	}
	for _, m := range inspect.Received(c.Response) {
		if inspect.Attribute(m.Attributes, "ApproximateReceiveCount") != "1" {
			w.probe(probeReceivedAgain)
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
