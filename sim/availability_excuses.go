package sim

import (
	"slices"
	"time"
)

// Excuse is a reason for which the availability oracle accepts a failed or late request. Each follows from injected faults or offered load.
// Sweeps count them, because a bug that makes one apply more often fails no single run.
type Excuse string

// The excuses. "Availability" in docs/guarantees.md describes their conditions.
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
	ExcuseOldFormat    Excuse = "old format"
	ExcuseRemovedNode  Excuse = "removed entry node"
	ExcuseSlowStart    Excuse = "slow start"

	// ExcuseLeaderChange covers only a brief delay, so its requests count as judged.
	ExcuseLeaderChange Excuse = "delay by a leader change"
	// These exempt a request only from the checks of prompt delivery, and are counted only if such a check asks.
	ExcuseUntimed    Excuse = "held or slow response"
	ExcuseLoadDelay  Excuse = "delay by load"
	ExcuseFaultDelay Excuse = "delay by a fault"
	// ExcuseClient covers requests that count neither as judged nor as excused.
	ExcuseClient Excuse = "client's own fault"
	// ExcuseCommand counts failed admin commands instead of requests.
	ExcuseCommand Excuse = "failed admin command"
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

// The types of predicates.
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
	anyRate := Band{0, 100} // no large sweep has calibrated it
	excuseRules = []ExcuseRule{
		{ExcuseClient, clientFault((*availability).isClientsFault), anyRate, anyRate, "one request, and never a 503"},
		{ExcuseNoQuorum, shardFault((*search).lacksQuorum), Band{4, 20}, Band{0, 15}, "the faults, and a failover"},
		{ExcuseEntryNode, shardFault((*search).hasFaultyEntry), Band{2, 11}, Band{0, 3},
			"the fault and a failover, or until the load balancer must avoid the node"},
		{ExcuseLagging, shardFault((*search).needsLaggingReplica), Band{0.1, 2}, Band{0, 0.25}, "a minute after a fault"},
		{ExcuseSlowLeader, shardFault((*search).hasSlowLeader), Band{0.5, 6}, Band{0, 0.6},
			"the fault and a failover, or until a stalling node must hand over"},
		{ExcuseShard, shardFault((*search).hasShardFault), Band{0.05, 5}, Band{0, 0.8},
			"the injected delay or the wait for the import, and a failover"},
		{ExcuseFailover, shardFault((*search).isFailingOver), Band{3, 15}, Band{0, 1.5}, "the failover time, or until the next write"},
		{ExcuseSplitVote, shardFault((*search).hasRecentFault), Band{0, 0.3}, Band{0, 0.05}, "six election rounds"},
		{ExcuseLostFrames, shardFault((*search).hasLostFrames), Band{0.1, 3}, Band{0, 0.25}, "the requests in flight"},
		{ExcuseLossElection, shardFault((*search).electedAfterLoss), Band{0.05, 1.5}, Band{0, 0.15}, "a failover"},
		{ExcuseRemovedNode, requestFault((*availability).meetsRemovedNode), anyRate, anyRate, "until the operator stops the node"},
		{ExcuseCutover, requestFault((*availability).meetsCutover), Band{0, 0.2}, Band{0, 0.05}, "a prompt request for each part"},
		{ExcuseLongCopy, requestFault((*availability).meetsLongCopy), Band{0, 0.6}, Band{0, 0.15}, "a prompt request for each part"},
		{ExcuseSlowStart, nodeState((*availability).meetsSlowStart), anyRate, anyRate, "none: until the node is ready"},
		{ExcuseOldFormat, nodeState((*availability).lacksFormat), Band{0.05, 2.5}, Band{0, 0.6}, "an old binary, or 15 s after a fault"},
		{ExcuseLoad, reachedLimit((*availability).isExplainedByLoad), Band{0.01, 1.5}, Band{0, 1.5},
			"the offered load and a call timeout; none for a backlog of copies"},
		{ExcuseSizeLimit, reachedLimit((*availability).isAtLimit), Band{0.1, 6}, Band{0, 6}, "while the queue is full"},
		{ExcuseTopicLimit, reachedLimit((*availability).isTopicLimit), Band{0, 0.6}, Band{0, 0.6},
			"four filter changes; none for a backlog of copies"},
		{ExcuseLeaderChange, briefDelay((*availability).meetsLeaderChange), Band{2, 11}, Band{0, 0.6}, "a leadership transfer"},
		{ExcuseUntimed, pollDelay((*availability).isUntimed), anyRate, anyRate, "one response"},
		{ExcuseLoadDelay, pollDelay((*availability).meetsLoad), anyRate, anyRate, "the offered load and a call timeout"},
		{ExcuseFaultDelay, faultDelay((*availability).mayBeDelayed), anyRate, anyRate, "that of the fault, cutover or leader change"},
		{ExcuseCommand, commandFault((*availability).commandMayFail), Band{0.05, 1.5}, Band{0, 1.5},
			"5 s after a start, or a fault in any group"},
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

// ExcuseCount counts the requests that an excuse covered, and those of them that needed it because they failed or were late.
type ExcuseCount struct{ Covered, Needed int }

// count counts an excuse unless it is "", and reports whether it has.
func (a *availability) count(excuse Excuse, failed bool) bool {
	if excuse == "" {
		return false
	}
	n := a.excuses[excuse]
	if n.Covered++; failed {
		n.Needed++
	}
	a.excuses[excuse] = n
	return true
}

// countRequest records the verdict on a request. The excuse is "" if there is none.
func (a *availability) countRequest(op *operation, q inquiry, excuse Excuse, failed bool) {
	if a.count(excuse, failed) {
		a.excused++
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
