package sim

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

	// ExcuseLeaderChange covers only a brief delay, so its requests count as judged.
	ExcuseLeaderChange Excuse = "delay by a leader change"
	// ExcuseCommand counts failed admin commands instead of requests.
	ExcuseCommand Excuse = "failed admin command"
)

// ExcuseCount counts the requests that an excuse covered, and those of them that needed it because they failed or were late.
type ExcuseCount struct{ Covered, Needed int }

func (a *availability) count(excuse Excuse, failed bool) {
	n := a.excuses[excuse]
	if n.Covered++; failed {
		n.Needed++
	}
	a.excuses[excuse] = n
}

// countRequest records the verdict on a request. The excuse is "" if there is none.
func (a *availability) countRequest(op *operation, q inquiry, excuse Excuse, failed bool) {
	if excuse != "" {
		a.excused++
		a.count(excuse, failed)
	} else if a.judged++; a.meetsLeaderChange(op, q) {
		a.count(ExcuseLeaderChange, q.to-q.from > longestWait(op.Request)+a.world.plan.promptness())
	}
}
