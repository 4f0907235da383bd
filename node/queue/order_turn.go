package queue

import (
	"encoding/binary"
	"strings"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/node/queue/internal/set"
)

// Ready groups wait for their turns in two lines, which alternate: one for new messages, and one for the redeliveries of a standard queue.
// However many messages keep failing, they get at most half of the deliveries while new ones wait, and vice versa. The waits of
// tenants (order_tenant.go) take precedence over that.
//
//	message                       group             line
//	new, without a group ID       queue.ungrouped   queue.turns
//	new, with a group ID; FIFO    that ID           queue.turns
//	redelivery, without an ID     ownGroup          queue.retries
//	redelivery, with an ID        retryGroup        queue.retries
//
// Before codec.FormatRetryLine there is no retryGroup, and every group waits in queue.turns.

// The prefixes of internal group IDs, which are invalid in a client's.
const (
	ownPrefix   = "\x01"
	retryPrefix = "\x02"
)

// ownGroup returns the ID of the group in which an ungrouped message waits alone, so that it cannot block other redeliveries.
func ownGroup(ordinal uint64) string {
	return string(binary.BigEndian.AppendUint64([]byte(ownPrefix), ordinal))
}

// retryGroup returns the ID of the group that has the redeliveries of a client's group.
func retryGroup(id string) string { return retryPrefix + id }

func isOwnGroup(id string) bool { return strings.HasPrefix(id, ownPrefix) }

func isInternalGroup(id string) bool { return isOwnGroup(id) || strings.HasPrefix(id, retryPrefix) }

// waitingGroup returns the ID of the group that a message joins when it becomes visible.
func (m *Machine) waitingGroup(q *queue, s *state) string {
	switch {
	case q.isFIFO || s.token == 0 || isInternalGroup(s.group):
	case s.group == "":
		return ownGroup(s.ordinal)
	case m.format >= codec.FormatRetryLine:
		return retryGroup(s.group)
	}
	return s.group
}

// turn is the position of a ready group in its line. The least recently served group goes first, and the oldest message breaks ties.
// For example, if A1, A2, A3 and B1 are sent to the groups A and B of a standard queue, receives return A1, B1, A2, A3.
type turn struct {
	number  uint64 // queue.turnCount when the group was last served or became ready, plus its wait, plus retryLine in queue.retries
	ordinal uint64 // the group's first receivable message
	group   string // the group's ID
}

// retryLine is the lowest number in queue.retries.
const retryLine = 1 << 62

func (t *turn) isRetry() bool { return t.number >= retryLine }

func (t *turn) Position() keys.Position { return keys.At(t.number, t.ordinal) }

func (t *turn) Prefix(dst []byte, keyspace uint64) []byte {
	if t.isRetry() {
		return keys.Prefix(dst, keyspace, keys.RetryTurn)
	}
	return keys.Prefix(dst, keyspace, keys.Turn)
}

func (t *turn) ParseKey(key []byte) {
	p := keys.LastPosition(key)
	t.number, t.ordinal = p.First, p.Second
}

// Code implements codec.Record.
func (t *turn) Code(c *codec.Coder) {
	c.Format(1)
	c.Rest(&t.group)
}

// endOfLine returns the turn number of a group that becomes ready now.
func (m *Machine) endOfLine(q *queue, g *group) uint64 {
	number := q.turnCount
	if m.hasTenantWaits(q) {
		number += waitFor(q.heldAgainst(g.id))
	}
	if m.format >= codec.FormatRetryLine && isInternalGroup(g.id) {
		number += retryLine
	}
	return number
}

// lineOf returns the line that a turn belongs to.
func (q *queue) lineOf(t *turn) *set.Set[turn, *turn] {
	if t.isRetry() {
		return &q.retries
	}
	return &q.turns
}

// readyGroups returns the number of ready groups, excluding queue.ungrouped.
func (q *queue) readyGroups() uint64 { return q.turns.Len() + q.retries.Len() }

// nextGroup returns the group whose turn it is. The caller must call updateGroup, which gives the group its next turn.
func (m *Machine) nextGroup(q *queue) *group {
	g := &q.ungrouped
	hasNew := g.ready > 0 || q.turns.Len() > 0
	isRetry := q.retries.Len() > 0 && !(hasNew && q.newGoesFirst())
	q.newIsNext = isRetry && hasNew

	if q.readyGroups() > 0 {
		q.turnCount++
	}

	if isRetry {
		g = m.leaveLine(q, &q.retries)
	} else if q.turns.Len() > 0 && (g.ready == 0 || q.turns.First().Before(g.turn.Position())) {
		g = m.leaveLine(q, &q.turns)
	}
	g.turn = turn{}
	return g
}

// newGoesFirst chooses between the lines when both have a group: the shorter wait wins, and otherwise they alternate. They also alternate
// for an ungrouped redelivery, which has no wait and would always win.
func (q *queue) newGoesFirst() bool {
	retry := q.retries.At(0)
	number := q.turns.First().First
	if q.ungrouped.ready > 0 {
		number = min(number, q.ungrouped.turn.number)
	}
	newWait, retryWait := q.remainingWait(number), q.remainingWait(retry.number)
	if newWait == retryWait || isOwnGroup(retry.group) {
		return q.newIsNext
	}
	return newWait < retryWait
}

// leaveLine removes and returns the first group of a line.
func (m *Machine) leaveLine(q *queue, line *set.Set[turn, *turn]) *group {
	first := *line.At(0)
	g := m.groupAt(q, first)
	line.Remove(m.sets(), q.keyspace, &first)
	g.placed = turn{}
	return g
}
