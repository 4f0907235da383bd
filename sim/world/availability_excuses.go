package world

import (
	"slices"
	"time"
)

// Excuse is a reason for which a check accepts a failed or late request, or another departure from a guarantee. Each has a bound.
// Sweeps count them, because a bug that makes one apply more often fails no single run.
type Excuse string

// The excuses. Their causes are those of docs/troubleshoot/failures.md, and excuseRules has their predicates and bounds.
//
//   - A failover needs a fault that has just begun or ended on a voter, on the entry node, or on a link between them. A later write through
//     the same node ends the excuse, unless nodes or the load balancer act on the fault with a delay.
//   - A faulty entry node is slow or cut off from the leader.
//   - Packet loss must hit the request, hit the shard repeatedly, or cause an election.
//   - Load includes imports and the copies of topics.
//   - A slow transfer is an injected fault, and excuses the publishes and cutovers in its source shard.
//   - A shard that was restarted empty also excuses the queues of its unfinished split.
const (
	ExcuseFailover     Excuse = "failover"
	ExcuseSplitVote    Excuse = "split vote"
	ExcuseNoQuorum     Excuse = "no quorum"
	ExcuseLagging      Excuse = "lagging replica"
	ExcuseSlowLeader   Excuse = "slow leader"
	ExcuseEntryNode    Excuse = "faulty entry node"
	ExcuseShard        Excuse = "recovery or slow transfer"
	ExcuseLostFrames   Excuse = "packet loss"
	ExcuseLossElection Excuse = "election after packet loss"
	ExcuseCutover      Excuse = "cutover"
	ExcuseLongCopy     Excuse = "long copy"
	ExcuseLoad         Excuse = "load"
	ExcuseSizeLimit    Excuse = "size limit"
	ExcuseTopicLimit   Excuse = "topic limit"
	ExcuseRemovedNode  Excuse = "removed entry node"
	ExcuseSlowStart    Excuse = "slow start"
	ExcuseShortLog     Excuse = "short log"
	excuseTinyLimits   Excuse = "tiny limits"

	// These cover only a brief delay, so their requests count as judged.
	ExcuseBriefDelay   Excuse = "other brief delay"
	ExcuseLeaderChange Excuse = "delay by a leader change"
	// These exempt a request only from the checks of prompt delivery, and are counted only if such a check asks.
	ExcuseUntimed    Excuse = "held or slow response"
	ExcuseLoadDelay  Excuse = "delay by load"
	ExcuseFaultDelay Excuse = "delay by a fault"
	// ExcuseClient covers requests that count neither as judged nor as excused.
	ExcuseClient Excuse = "client's own fault"
	// ExcuseCommand counts failed admin commands instead of requests.
	ExcuseCommand Excuse = "failed admin command"

	// These count the events that their checks would otherwise have reported.
	ExcuseLostRelease    Excuse = "missing release"
	ExcuseAmbiguousRetry Excuse = "ambiguous retry"
	ExcuseForgottenSend  Excuse = "retry after a crash"
	ExcuseSendInSnapshot Excuse = "retry after a snapshot"
	ExcuseLateTransfers  Excuse = "late transfers"
	ExcuseOldRoute       Excuse = "backlog on an old route"
	ExcuseLostZone       Excuse = "lost zone"
	ExcuseLostVoter      Excuse = "voter dropped early"
	ExcuseUnreadyMember  Excuse = "joining or leaving node"
	ExcuseFullNode       Excuse = "departure of a full node"
	ExcuseFencedVoter    Excuse = "fenced sole voter"
	ExcuseRepairLoss     Excuse = "loss in a repair"
	ExcuseDivergence     Excuse = "inherited divergence"
)

// ExcuseRule defines an excuse.
type ExcuseRule struct {
	Name    Excuse
	applies any // a predicate, whose type says when the oracle consults it
	// Covered and Needed limit its [ExcuseCount] in a large sweep of mixed profiles, as percentages of all requests.
	Covered, Needed Band
	// Bound describes how far its predicate lets it reach.
	Bound string
}

// Band is the range in which a percentage must stay.
type Band struct{ Low, High float64 }

// The types of the predicates about requests. The others are methods of the event that they excuse: see isExcused.
type (
	clientFault  func(*availability, *operation, inquiry) bool // the request is not judged
	shardFault   func(*search) bool                            // anything that needs the shard may fail or be late
	requestFault func(*availability, *operation, inquiry) bool // the request may fail or be late
	nodeState    func(*availability, *operation, inquiry) bool // likewise, but it can be evaluated only as the request ends
	reachedLimit func(*availability, *operation) bool          // it has failed or was late; its error only selects the condition
	briefDelay   func(*availability, *operation, inquiry) bool // it must still succeed within the failover time
	pollDelay    func(*availability, *operation, inquiry) bool // a delivery need not be prompt
	faultDelay   func(*availability, *operation, inquiry) bool // nor need a request for the light queue of a burst
	commandFault func(*availability, commandOutcome) bool      // the admin command may fail
)

// excuseRules has all excuses. Of those with the same type of predicate, the first that applies is counted.
var excuseRules []ExcuseRule

// Some predicates consult the table, so an initializer would be a cycle.
func init() {
	rare := Band{0, 0.1}
	excuseRules = []ExcuseRule{
		{ExcuseClient, clientFault((*availability).isClientsFault), Band{5, 18}, Band{0, 18}, "one request, and never a 503"},
		{ExcuseNoQuorum, shardFault((*search).lacksQuorum), Band{8, 24}, Band{0, 15}, "the faults, and a failover"},
		{ExcuseEntryNode, shardFault((*search).hasFaultyEntry), Band{2, 11}, Band{0, 3},
			"the fault and a failover, or until the load balancer must avoid the node"},
		{ExcuseLagging, shardFault((*search).needsLaggingReplica), Band{0.1, 2}, Band{0, 0.25}, "a minute after a fault"},
		{ExcuseSlowLeader, shardFault((*search).hasSlowLeader), Band{0.5, 6}, Band{0, 0.6},
			"the fault and a failover, or until a stalling node must hand over"},
		{ExcuseShard, shardFault((*search).hasShardFault), Band{0.05, 4}, Band{0, 1.5},
			"the injected delay or the wait for the import, and a failover"},
		{ExcuseFailover, shardFault((*search).isFailingOver), Band{3, 12}, Band{0, 1.5}, "the failover time, or until the next write"},
		{ExcuseSplitVote, shardFault((*search).hasRecentFault), Band{0, 0.3}, Band{0, 0.05}, "six election rounds"},
		{ExcuseLostFrames, shardFault((*search).hasLostFrames), Band{0.1, 3}, Band{0, 0.25}, "the requests in flight"},
		{ExcuseLossElection, shardFault((*search).electedAfterLoss), Band{0.05, 1.5}, Band{0, 0.15}, "a failover"},
		{ExcuseRemovedNode, requestFault((*availability).meetsRemovedNode), Band{0, 0.6}, Band{0, 0.2}, "until the operator stops the node"},
		{ExcuseCutover, requestFault((*availability).meetsCutover), Band{0, 0.2}, Band{0, 0.05}, "a prompt request for each part"},
		{ExcuseLongCopy, requestFault((*availability).meetsLongCopy), Band{0, 0.6}, Band{0, 0.15}, "a prompt request for each part"},
		{ExcuseSlowStart, nodeState((*availability).meetsSlowStart), rare, rare, "the fault or 5 s, a failover and two health checks"},
		{ExcuseShortLog, nodeState((*availability).meetsShortLog), rare, rare, "the requests in a leader's log when it stepped down"},
		{ExcuseLoad, reachedLimit((*availability).isExplainedByLoad), Band{0.01, 1.5}, Band{0, 1.5},
			"the offered load and a call timeout, or the deadline of the pending copies"},
		{ExcuseSizeLimit, reachedLimit((*availability).isAtLimit), Band{0.1, 6}, Band{0, 6},
			"while the queue, its dead-letter queue or a subscriber is full, and the lag of a measurement"},
		{ExcuseTopicLimit, reachedLimit((*availability).isTopicLimit), Band{0, 1}, Band{0, 1},
			"four filter changes, or the deadline of the pending copies"},
		{excuseTinyLimits, reachedLimit((*availability).isSlowedByLimits), rare, rare, "the client's timeout, and never an unknown outcome"},
		{ExcuseLeaderChange, briefDelay((*availability).meetsLeaderChange), Band{2, 11}, Band{0, 0.6}, "a leadership transfer"},
		{ExcuseBriefDelay, briefDelay((*availability).isBrieflyLate), Band{0.05, 1.2}, Band{0, 1.2}, "the failover time"},
		{ExcuseUntimed, pollDelay((*availability).isUntimed), Band{0, 0.5}, Band{0, 0.3}, "one response"},
		{ExcuseLoadDelay, pollDelay((*availability).meetsLoad), Band{0.2, 5}, Band{0, 3}, "the offered load and a call timeout"},
		{ExcuseFaultDelay, faultDelay((*availability).mayBeDelayed), Band{7, 26}, Band{0, 1.5}, "that of the fault, cutover or leader change"},
		{ExcuseCommand, commandFault((*availability).commandMayFail), Band{0.05, 1.5}, Band{0, 1.5},
			"5 s after a start, a fault in any group, or for an import a long cutover"},

		{ExcuseLostRelease, missingRelease.wasPrevented, rare, rare, "a fault, exit or snapshot within a call timeout of the receive"},
		{ExcuseAmbiguousRetry, missedRetry.isAmbiguous, rare, rare, "one call, whose attempts were reordered or already stored twice"},
		{ExcuseForgottenSend, missedRetry.followsCrash, rare, rare, "one duplicate of each earlier send"},
		{ExcuseSendInSnapshot, missedRetry.followsSnapshot, rare, rare, "the same, within a minute of a fault or admin command"},
		{ExcuseLateTransfers, lateTransfers.wereHindered, rare, rare, "a fault of their shards, and two call timeouts"},
		{ExcuseOldRoute, lateTransfers.followOldRoute, rare, rare, "while the transfers from before a split keep moving"},
		{ExcuseLostZone, lostZone.hasCause, rare, rare, "12 s after a fault, or after a requested departure"},
		{ExcuseLostVoter, lostVoter.hasCause, rare, rare, "a node that is lost or has a reason to leave"},
		{ExcuseUnreadyMember, readiness.isJoiningOrLeaving, rare, rare, "a minute after a fault or command, or a requested departure"},
		{ExcuseFullNode, unaskedDeparture.followsFullDisk, rare, rare, "one node ID, if it decided to rejoin within a minute of lacking space"},
		{ExcuseFencedVoter, fencedResponse.isFromSoleVoter, rare, rare, "15 s in reach of a survivor"},
		{ExcuseRepairLoss, reportedLoss.wasInjected, Band{0, 0.2}, Band{0, 0.2}, "the queues whose records were made unreadable"},
		{ExcuseDivergence, outvotedReplica.followsSpread, rare, rare, "two replicas per machine, after a snapshot from before the detection"},
	}
}

// ExcuseRules lists all excuses.
func ExcuseRules() []ExcuseRule { return slices.Clone(excuseRules) }

// firstExcuse returns the first excuse with a predicate of type P that holds, or "".
func firstExcuse[P any](holds func(P) bool) Excuse {
	for i := range excuseRules {
		if applies, ok := excuseRules[i].applies.(P); ok && holds(applies) {
			return excuseRules[i].Name
		}
	}
	return ""
}

func excuseFor[P ~func(*availability, *operation, inquiry) bool](a *availability, op *operation, q inquiry) Excuse {
	return firstExcuse(func(applies P) bool { return applies(a, op, q) })
}

// isExcused reports whether an event has an excuse, and counts that.
func isExcused[E any](w *World, e E) bool {
	return w.oracle.count(firstExcuse(func(applies func(E) bool) bool { return applies(e) }), true)
}

// ExcuseCount counts the requests that an excuse covered, and those of them that needed it because they failed or were late.
type ExcuseCount struct{ Covered, Needed int }

// count counts an excuse unless it is "", and reports whether it has.
func (a *availability) count(excuse Excuse, failed bool) bool {
	if excuse == "" {
		return false
	}

	n := a.excuses[excuse]
	n.Covered++
	if failed {
		n.Needed++
	}
	a.excuses[excuse] = n
	return true
}

// countRequest records the verdict on a request. The excuse is "" if there is none.
func (a *availability) countRequest(op *operation, q inquiry, excuse Excuse, failed bool) {
	if a.count(excuse, failed) {
		a.excused++
		op.excused = true
		return
	}
	a.judged++
	a.count(excuseFor[briefDelay](a, op, q), a.wasSlow(op, q.to))
}

// countDelay reports whether there is an excuse. It counts each request once, however many checks ask about it.
func (a *availability) countDelay(op *operation, excuse Excuse) bool {
	if excuse != "" && !a.delayed[op] {
		a.delayed[op] = a.count(excuse, a.wasSlow(op, time.Duration(op.Return)))
	}
	return excuse != ""
}

func (a *availability) wasSlow(op *operation, end time.Duration) bool {
	return end-time.Duration(op.Call) > longestWait(op.Request)+a.world.plan.promptness()
}
