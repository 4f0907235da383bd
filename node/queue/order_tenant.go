package queue

import (
	"strings"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/set"
)

// The tenants of a standard queue are its group IDs, and the empty ID. Equal turns would let a tenant with slow jobs occupy every
// consumer. From codec.FormatTenantWaits, a tenant is therefore postponed in proportion to the messages that it holds: those whose
// visibility timeout is running. The postponement is called its wait, and is measured in turns, not in time.
//
//	when                                its groups
//	it joins a line, or is served       queue as if they arrived waitFor(held) turns later
//	it stops holding a message          move up, so that at most waitFor(held) turns remain
//
// For example, a tenant that holds 5 messages waits (5 - exemptHeld) * turnsPerHeld = 300 turns. If it joins the line at turn 1000, it is
// placed at 1300. If one of its messages is deleted at turn 1020, its wait drops to 200, and it moves up to 1220.
//
// A wait only orders the groups: the first in line is served at once, so no consumer idles. order_tenant_score_test.go scores the
// constants.
//
// No rule can tell a slow job from a message that a consumer has abandoned or keeps for later, so wire.FairShareTag can turn the waits off.
const (
	// exemptHeld messages cause no wait, so that an abandoned message does not cost a tenant its share.
	exemptHeld   = 2
	turnsPerHeld = 100
)

// waitFor returns the wait, in turns, of a tenant that holds the given number of messages.
func waitFor(held int) uint64 { return turnsPerHeld * uint64(max(0, held-exemptHeld)) }

// tenantOf returns the tenant whose messages wait in a group.
func tenantOf(group string) string {
	if isOwnGroup(group) {
		return ""
	}
	return strings.TrimPrefix(group, retryPrefix)
}

// holdings counts the held messages of a standard queue that have a group ID. It is derived from the in-flight records in every format, so
// it is right after a restart, a snapshot, a split and an upgrade.
type holdings struct {
	byTenant map[string]int // has no zeros
	total    int
}

func (h *holdings) add(tenant string, n int) {
	if h.byTenant == nil {
		h.byTenant = map[string]int{}
	}
	h.total += n
	if held := h.byTenant[tenant] + n; held > 0 {
		h.byTenant[tenant] = held
	} else {
		delete(h.byTenant, tenant)
	}
}

// countHeld accounts for a message that enters (1) or leaves (-1) the in-flight set.
func (q *queue) countHeld(s *state, n int) {
	if s.group != "" && !q.isFIFO && !s.isInBackoff() && !isOwnGroup(s.group) {
		q.inFlight.grouped.add(s.group, n)
	}
}

func (f *inFlightSet) heldBy(tenant string) int {
	if tenant == "" {
		return f.held.Len() - f.grouped.total
	}
	return f.grouped.byTenant[tenant]
}

// heldAgainst returns the number of held messages that count towards a group's wait.
func (q *queue) heldAgainst(group string) int {
	if q.sharesDeliveries {
		return 0
	}
	if isOwnGroup(group) { // a tenant has any number of these, so shortenWaits could not move them up
		return 0
	}
	return q.inFlight.heldBy(tenantOf(group))
}

func (m *Machine) hasTenantWaits(q *queue) bool {
	return m.format >= codec.FormatTenantWaits && !q.isFIFO
}

// remainingWait returns how many turns a turn number of either line lies ahead of q.turnCount, or 0.
func (q *queue) remainingWait(number uint64) uint64 {
	return max(number%retryLine, q.turnCount) - q.turnCount
}

// shortenWaits moves a tenant's groups up after it has stopped holding the message s. It must follow every such change, or the tenant
// would keep waiting for messages that it has long finished.
func (m *Machine) shortenWaits(q *queue, s *state) {
	if !m.hasTenantWaits(q) {
		return
	}
	switch tenant := tenantOf(s.group); {
	case tenant == "":
		m.moveUp(q, &q.ungrouped)
	case q.heldAgainst(tenant) >= exemptHeld: // otherwise it had no wait
		m.moveUp(q, m.group(q, tenant))
		if q.retries.Len() > 0 {
			m.moveUp(q, m.group(q, retryGroup(tenant)))
		}
	}
}

func (m *Machine) moveUp(q *queue, g *group) {
	if end := m.endOfLine(q, g); end < g.turn.number {
		g.turn.number = end
		m.placeGroup(q, g)
	}
}

// endWaits ends all waits by advancing q.turnCount by the longest possible one. Every group keeps its place, and precedes all that are
// served from now on. Moving the groups up instead would cost a write for each.
func (m *Machine) endWaits(q *queue) {
	if m.hasTenantWaits(q) {
		q.turnCount += waitFor(q.inFlight.held.Len())
	}
}

// noticeableWait is how many deliveries must pass a waiting tenant, beyond one for each group in line, before the status reports it. Busy
// tenants all have waits, but they keep finishing jobs and being served.
const noticeableWait = turnsPerHeld / 2

// waitingTenantHolds returns the value of [Status.WaitingTenantHolds]. It examines only the turns that are in memory.
func (q *queue) waitingTenantHolds() (most int) {
	if q.inFlight.held.Len() <= exemptHeld {
		return 0
	}

	examine := func(t *turn) {
		held := q.heldAgainst(t.group)
		remaining := q.remainingWait(t.number)
		if remaining > 0 && waitFor(held) >= remaining+noticeableWait+q.readyGroups() {
			most = max(most, held)
		}
	}
	examine(&q.ungrouped.turn)
	for _, line := range [...]*set.Set[turn, *turn]{&q.turns, &q.retries} {
		for i := range line.Cached() {
			examine(line.At(i))
		}
	}
	return most
}
