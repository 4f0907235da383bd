package sim

import (
	"slices"
	"time"
)

// voteTime is how long connected nodes may take to agree on their first settings, including the time to reconnect.
const voteTime = 2 * time.Second

// firstVote tracks whether the faults have let a new cluster agree on its settings.
type firstVote struct {
	hinderedAt time.Duration // when no correctly configured majority was last connected
	isOver     bool
}

func (v *firstVote) update(w *World) {
	if v.isOver {
		return
	}
	all := w.cluster()
	right := slices.DeleteFunc(slices.Clone(all), func(p *process) bool {
		return !p.open || !p.admitted || p.paused || p.control.until() > w.Now() || p.hasMistake(unsafeMistakes)
	})
	reachesMajority := func(p *process) bool {
		isCut := func(q *process) bool { return q != p && !w.network.connects(p, q) }
		return len(slices.DeleteFunc(slices.Clone(right), isCut)) > len(all)/2
	}
	if !slices.ContainsFunc(right, reachesMajority) {
		v.hinderedAt = w.Now()
	}
	v.isOver = w.Now() > v.hinderedAt+voteTime
}

// mayBeTied reports whether a wrong node may keep the cluster from its first agreement.
func (v *firstVote) mayBeTied(w *World) bool {
	wrong := w.faults.misconfigured
	return !v.isOver && wrong != nil && wrong.hasMistake(unsafeMistakes)
}
