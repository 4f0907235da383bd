package sim

import (
	"slices"

	"sqsd/model"
	"sqsd/node/disk"
	"sqsd/node/identity"
	"sqsd/node/queue"
	"sqsd/wire"
)

// Probes lists the coverage probes: rare situations that node reports through its Host, injected faults, and unusual responses. A
// sweep reports the probes that no seed reached.
var Probes = slices.Concat(nodeProbes, queue.Probes[:], responseProbes, upgradeProbes, operatorProbes, dataLossProbes, faultProbes(),
	importProbes, fanOutProbes, recoveryProbes, overlapProbes())

// snapshotSent says that a leader begins to send a snapshot, which triggers faults.
const snapshotSent = "snapshot sent"

// asleep is the probe at which a leader lets its shard sleep.
const asleep = "shard falls asleep"

// leaderDeposed is the probe at which a node ceases to lead.
const leaderDeposed = "leader deposed"

// transferSent is the probe at which a leader sends messages to another shard.
const transferSent = "transfers sent to another shard"

// chunkSent is the probe at which a leader sends a part of a queue that a split moves.
const chunkSent = "chunk of a queue sent to its new shard"

// cutoverSubmitted is the probe at which a leader learns that the new shard has all of a queue.
const cutoverSubmitted = "cutover submitted"

// staleCutover is the probe at which a deposed leader's cutover is applied while the next queue is being copied.
const staleCutover = "split: stale cutover during the next copy"

var nodeProbes = []string{
	chunkSent, cutoverSubmitted, replicaDiverged, recoveredShard,
	"send rejected by its queue's size limit",
	"send to a small queue accepted although disks are low",
	"send throttled while its queue is copied",
	"response delayed until dead letters have arrived",
	"election started because the leader exited",
	"entry pipelined",
	"entry skipped behind a skipped entry",
	"entries not sent twice in a tick",
	"entries dropped because the disk is full",
	"sleeping leader notified by a follower",
	"entry skipped because too many timers were due",
	"format upgraded",
	"forwarded request duplicated by the network",
	"request forwarded to a forgotten term",
	"forwarded to a node that does not lead",
	"frame of a newer format dropped",
	"leader asked to remove itself",
	leaderDeposed,
	"leader forgotten because its process has ended",
	"leadership transferred before shutdown",
	"leader announced to a non-member",
	"leader steps down because of its clock or disk",
	"leadership declined because of the clock",
	"leadership declined before the node stops",
	"leadership transferred to the preferred node",
	"learner promoted",
	"malformed frame dropped",
	"membership change applied again after a restart",
	"membership change left undecided by its leader",
	"send rejected because a disk is nearly full",
	"messages of a disconnected client kept for its retry",
	transferSent,
	"transfers retried",
	"newer format waits for a member",
	"outcome of commands hidden in a snapshot",
	"peer rolled back",
	"poll of a silent node ended",
	"proposal lost to another leader",
	"proposal dropped by raft",
	"queue replaced under a waiting receive",
	"raft message of a stale incarnation",
	"raft message of a removed member dropped",
	"raft message of or for an earlier member dropped",
	"overtaken receive keeps waiting",
	"messages of a disconnected client released",
	"removed node rejoins as a new member",
	"removal rejected because it would lose the quorum", "removal rejected because too few voters would remain",
	"member learns what is committed from one that asks for its vote",
	"removed node tells a member what is committed",
	"removed node told so by a member",
	"retried send recognized",
	"request waits for a queue that changes its shard",
	asleep,
	"silent leader forgotten by a node that may not stand for election",
	"sleeping leader woken by a peer",
	"sleeping shard has lost its leader",
	"snapshot forgotten by its receiver",
	"snapshot rejected because the disk is full",
	"snapshot abandoned",
	"snapshot installed",
	"snapshot installed by a node that joins",
	"snapshot of an earlier leader rejected",
	snapshotSent,
	"snapshot sent to a node that has it",
	"too many pending bytes",
	"wall clock set",
}

var responseProbes = []string{
	"response: ChangeMessageVisibility InvalidParameterValue",
	"response: ChangeMessageVisibility ReceiptHandleIsInvalid",
	"response: CreateQueue AWS.SimpleQueueService.QueueDeletedRecently",
	"response: CreateQueue QueueAlreadyExists",
	"response: DeleteMessage ReceiptHandleIsInvalid",
	"response: PurgeQueue AWS.SimpleQueueService.PurgeQueueInProgress",
	"response: ReceiveMessage AWS.SimpleQueueService.NonExistentQueue",
	"response: ReceiveMessage OverLimit",
	"response: Release",
	"response: SendMessage InvalidParameterValue",
	"command: received again",
	"command: several in one entry",
	"long poll: given messages",
	"long poll: empty",
}

var upgradeProbes = []string{
	"upgrade: old binary fails to start",
	"upgrade: old binary stops at the format upgrade",
}

const (
	lateRequest = "network: membership frame delivered again late"
	serverRetry = "retry: request retried by its node"
	markedDown  = "load balancer: node marked down"
	rejoined    = "data loss: node rejoined under a new ID"
)

var operatorProbes = []string{
	keyDenied, keyDeniedLater, "operator: change not possible", lateRequest, "operator: shard added", staleCutover, joinsInOutage,
	repairsInOutage,
	serverRetry, markedDown,
	"backup: complete", partialBackup, divergedSaved,
	repaired, repairImpossible,
	"address: a node comes back at another address",
}

var dataLossProbes = []string{
	"data loss: rollback to an earlier incarnation",
	"data loss: rollback within an incarnation",
	"data loss: the cluster may stop", rejoined,
	lossProbes[identity.ErrDataLost], lossProbes[identity.ErrRolledBack], lossProbes[disk.ErrCorrupt], lossProbes[identity.ErrDeclaredLost],
}

// lossProbes names the probe for each error with which a node detects data loss.
var lossProbes = map[error]string{
	identity.ErrDataLost:     "data loss: lost or foreign data detected",
	identity.ErrRolledBack:   "data loss: rollback detected",
	identity.ErrDeclaredLost: "data loss: node fenced by a recovery",
	disk.ErrCorrupt:          "data loss: corrupt data on disk",
}

func faultProbes() []string {
	probes := []string{"network: queue of a link full", "stop: leadership transferred"}
	for _, k := range faultKinds {
		probes = append(probes, k.probe())
	}
	return probes
}

// probe counts a hit of a coverage probe.
func (w *World) probe(name string) { w.probes[name]++ }

// probeCommit counts the probes that a committed command hits.
func (w *World) probeCommit(c *model.Commit) {
	if c.At.Sub > 0 {
		w.probe("command: several in one entry")
	}
	if _, ok := c.Request.(*model.Release); ok {
		w.probe("response: Release")
	}
	if c.Err != nil {
		w.probe("response: " + c.Request.Action() + " " + c.Err.Code.Query())
	}
	if r, ok := c.Response.(*wire.ReceiveMessageResponse); ok {
		for i := range r.Messages {
			if attribute(r.Messages[i].Attributes, "ApproximateReceiveCount") != "1" {
				w.probe("command: received again")
			}
		}
	}
}

// probeResponse counts the probes hit by a response that reached its client.
func (w *World) probeResponse(op *operation) {
	r, ok := op.Request.(*wire.ReceiveMessageRequest)
	if !ok || r.WaitTimeSeconds.Or(0) == 0 || op.Err != nil {
		return
	}
	if len(op.Response.(*wire.ReceiveMessageResponse).Messages) > 0 {
		w.probe("long poll: given messages")
	} else {
		w.probe("long poll: empty")
	}
}

// attribute is the value of a name, empty if absent.
func attribute(pairs wire.Pairs, name string) string {
	for _, p := range pairs {
		if p.Name == name {
			return p.Value
		}
	}
	return ""
}
