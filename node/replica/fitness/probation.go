package fitness

import (
	"math/bits"
	"time"
)

const (
	// probationTicks is the length of a first probation.
	probationTicks = 64
	// maxDoublings caps its growth.
	maxDoublings = 5
)

// probation is the time for which a node must stay healthy before it leads again.
type probation struct {
	first     time.Duration // the length after the first incident that is not tolerated
	tolerated int           // incidents that have no consequence
	incidents int
	until     time.Duration
}

func (p *probation) covers(now time.Duration) bool { return now < p.until }

// impose starts a probation of twice the previous length, or restarts the current one. Each healthy period as long as the longest probation
// cancels one earlier incident.
func (p *probation) impose(now time.Duration) {
	if !p.covers(now) {
		forgiven := int((now - p.until) / (p.first << maxDoublings))
		p.incidents = min(max(0, p.incidents-forgiven), p.tolerated+maxDoublings) + 1
	}
	p.restart(now)
}

func (p *probation) restart(now time.Duration) { p.until = now + p.length() }

func (p *probation) length() time.Duration {
	if p.incidents <= p.tolerated {
		return 0
	}
	return p.first << (p.incidents - p.tolerated - 1)
}

// verdict is a probation that a node imposes on itself after several bad rounds.
type verdict struct {
	probation
	bad uint32 // one bit for each of the last windowRounds
}

// noteRound records a round, and reports whether it has started or restarted the probation.
func (v *verdict) noteRound(isBad bool, now time.Duration) bool {
	v.bad <<= 1
	if !isBad {
		return false
	}

	v.bad |= 1
	if bits.OnesCount32(v.bad) < badRounds {
		return false
	}
	v.impose(now)
	return true
}
