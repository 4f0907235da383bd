package invariants

import (
	"cmp"
	"slices"
)

// A server may release a receive whose response reached no client. The receive then does not count, so the next one has the same receive
// count, but it has still made the earlier receipt handles stale.

// compareCounts orders the receipts of a message by receive count. Among equal counts the released ones come first, in log order.
func compareCounts(a, b *receipt) int {
	switch x, y := a.op.Released, b.op.Released; {
	case a.count != b.count || x == y:
		return cmp.Compare(a.count, b.count)
	case x == nil:
		return 1
	case y == nil:
		return -1
	default:
		return cmp.Or(cmp.Compare(x.Time, y.Time), cmp.Compare(x.Shard, y.Shard), cmp.Compare(x.Index, y.Index), cmp.Compare(x.Sub, y.Sub))
	}
}

// mayBeReplacedUnseen reports whether a receive of unknown outcome may have taken the message before a successful use of the handle.
func (s *index) mayBeReplacedUnseen(r *receipt, u *handleUse) bool {
	return s.byQueue[r.of.queue].unknownReceivesBefore(u.op.Return) > 0 && r.heldUntil(u.op) <= u.op.Return+s.h.Tolerance
}

// mayBeReplacedUncounted is like mayBeReplacedUnseen, but includes the receives that are known to have been released.
func (s *index) mayBeReplacedUncounted(r *receipt, u *handleUse) bool {
	return s.mayBeReplacedUnseen(r, u) || slices.ContainsFunc(r.of.receipts, func(other *receipt) bool {
		return other.op.Released != nil && r.before(other) && other.op.Call <= u.op.Return
	})
}
