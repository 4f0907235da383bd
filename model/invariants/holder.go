package invariants

import (
	"slices"

	"sqsd/model"
	"sqsd/wire"
)

// checkHolders checks that no message is received while an earlier receipt certainly holds it.
func checkHolders(s *index, m *seenMessage) *model.Violation {
	for i := 1; i < len(m.receipts); i++ {
		if v := s.heldTwice(m.receipts[i-1], m.receipts[i]); v != nil {
			return v
		}
	}
	return nil
}

func (s *index) heldTwice(a, b *receipt) *model.Violation {
	until := a.heldUntil(b.op)
	tooEarly := until > b.op.Return+s.h.Tolerance
	if tooEarly && !a.before(b) { // either receive may have been first
		tooEarly = b.heldUntil(a.op) > a.op.Return+s.h.Tolerance
	}
	if !tooEarly {
		return nil
	}

	m := a.of
	if u := m.staleChange(a, b); u != nil {
		return m.violated(model.StaleHandles, "delivered again by %v, but in flight until %v: a stale receipt handle took effect",
			model.TrueTime(b.op.Return), model.TrueTime(until)).By(a.op.ID, u.op.ID, b.op.ID)
	}
	return m.violated(model.ExclusiveDelivery, "delivered again by %v, but the previous delivery keeps it in flight until %v",
		model.TrueTime(b.op.Return), model.TrueTime(until)).By(a.op.ID, b.op.ID)
}

// heldUntil returns a time until which the receipt certainly hides its message from a rival receive. If several timeouts may have been the
// last one set before that receive, it uses the earliest deadline.
func (r *receipt) heldUntil(rival *model.Operation) int64 {
	settings := []setting{{op: r.op, timeout: r.least}}
	for _, u := range r.uses {
		if !u.deleting && u.result != Rejected && u.op.Call < rival.Return {
			settings = append(settings, setting{u.op, u.timeout, u.mode == wire.VisibilityExtend})
		}
	}

	until := int64(model.Never)
	for i, s := range settings {
		if s.extends || s.replaced(settings[i+1:], rival.Call) {
			continue
		}

		deadline := s.op.Call + s.timeout
		for _, later := range settings[i+1:] {
			if later.extends && s.precedes(later, rival.Call) {
				deadline = max(deadline, later.op.Call+later.timeout)
			}
		}
		until = min(until, deadline)
	}
	return until
}

// setting is an operation that sets the visibility timeout of a receipt, in ns.
type setting struct {
	op      *model.Operation
	timeout int64
	extends bool // it keeps a later deadline
}

// replaced reports whether a later setting had certainly replaced this one before the given time.
func (s setting) replaced(after []setting, at int64) bool {
	return slices.ContainsFunc(after, func(later setting) bool { return !later.extends && s.precedes(later, at) })
}

// precedes reports whether a later setting certainly applied between this one and the given time. The entries of a batch apply atomically.
func (s setting) precedes(later setting, at int64) bool {
	return !later.op.Unknown && (s.op == later.op || (s.op.End() < later.op.Call && later.op.Return < at))
}

// staleChange returns a visibility change that may have taken effect between receipts a and b with a handle from before a, or nil.
func (m *seenMessage) staleChange(a, b *receipt) *handleUse {
	for _, old := range m.receipts {
		if old == a || !old.before(a) {
			continue
		}
		for _, u := range old.uses {
			if !u.deleting && u.op.Call <= b.op.Return && u.op.End() >= a.op.Call {
				return u
			}
		}
	}
	return nil
}
