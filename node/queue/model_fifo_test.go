package queue

import (
	"strconv"

	"pgregory.net/rapid"

	"sqsd/wire"
)

// This file has the FIFO-specific generators of the specification tests.

func someFIFOAttributes(t *rapid.T, pairs wire.Pairs) wire.Pairs {
	if _, found := pairs.Get(wire.AttrRedrivePolicy); found {
		policies := []string{redriveTo("a.fifo", 1), redriveTo("b.fifo", 1), redriveTo("b.fifo", 2), redriveTo("none.fifo", 1)}
		pairs = pairs.With(wire.AttrRedrivePolicy, rapid.SampledFrom(policies).Draw(t, "policy"))
	}
	for _, a := range []struct {
		name   string
		values []string
	}{
		{wire.AttrContentBasedDedup, []string{"true", "false"}},
		{wire.AttrDedupScope, []string{"queue", "messageGroup"}},
		{wire.AttrFIFOThroughputLimit, []string{"perQueue", "perMessageGroupId"}},
	} {
		if rapid.IntRange(0, 2).Draw(t, a.name) == 0 {
			pairs = pairs.With(a.name, rapid.SampledFrom(a.values).Draw(t, "value"))
		}
	}
	return pairs
}

// assignGroup puts a message into one of a few groups. Its deduplication ID is sometimes reused or missing.
func (p *pair) assignGroup(t *rapid.T, o *wire.NewMessage) {
	o.DelaySeconds = wire.OptInt{}
	if rapid.Bool().Draw(t, "no delay") {
		o.DelaySeconds = wire.Int(0)
	}
	o.MessageGroupID = rapid.SampledFrom([]string{"g", "h", "i", "j"}).Draw(t, "group")
	switch rapid.IntRange(0, 7).Draw(t, "dedup") {
	case 0:
	case 1, 2:
		o.MessageDeduplicationID = rapid.SampledFrom([]string{"1", "2", "3"}).Draw(t, "id")
	default:
		o.MessageDeduplicationID = "id " + strconv.Itoa(p.sent)
	}
}

// manyGroups draws the group IDs that sendMany cycles through: one, a few, or one per message.
func manyGroups(t *rapid.T) (groups []string) {
	for i := range rapid.SampledFrom([]int{1, 3, 2 * defaultPageKeys}).Draw(t, "groups") {
		groups = append(groups, "g"+strconv.Itoa(i))
	}
	return groups
}

// receiveBounds returns the minimum and maximum number of messages that a receive should return according to Visible. A retry or a receive
// that may dead-letter messages is unconstrained.
func (p *pair) receiveBounds(req *wire.ReceiveMessageRequest) (least, most int) {
	m, asked := p.both[0], int(req.MaxNumberOfMessages.Or(1))
	id, found := m.Lookup(req.Name)
	if !found || m.IsRetry(req) || m.queues[id].redrive.target != "" {
		return 0, wire.MaxReceiveMessages
	}
	least = min(m.Visible(id), asked)
	if q := m.queues[id]; least > 0 && q.isFIFO && q.inFlight.len() > 0 {
		return least, asked // Visible counts all messages ahead of an in-flight one as one
	}
	if least > 0 && m.queues[id].rate.Count > 0 {
		return least, asked // the receive refills the bucket
	}
	if due, ok := m.NextVisible(id); ok && due <= m.now {
		return least, asked // the receive ends overdue timeouts and delays
	}
	return least, least
}
