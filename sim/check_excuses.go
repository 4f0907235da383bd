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
)

// ExcuseCount counts the requests that an excuse covered, and those of them that needed it because they failed or were late.
type ExcuseCount struct{ Covered, Needed int }

// count records the verdict on a request. The excuse is "" if there is none.
func (a *availability) count(excuse Excuse, failed bool) {
	if excuse == "" {
		a.judged++
		return
	}
	n := a.excuses[excuse]
	if n.Covered++; failed {
		n.Needed++
	}
	a.excuses[excuse] = n
}

func (a *availability) reportCounts(r *Report) {
	r.Judged, r.Excuses = a.judged, a.excuses
	for _, n := range a.excuses { // order: a sum
		r.Excused += n.Covered
	}
}
