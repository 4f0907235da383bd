package queue

import (
	"cmp"

	"sqsd/node/codec"
	"sqsd/wire"
)

// Copies counts what became of a subscription's copies, from codec.FormatRefusals. Unlike in [FanOut], each copy counts once, when its
// outcome is final.
type Copies struct {
	Delivered    uint64 `json:"delivered"`
	Filtered     uint64 `json:"filtered"`
	DeadLettered uint64 `json:"deadLettered"`
	Dropped      uint64 `json:"dropped"`
	// RefusedAt and Refusal describe the latest copy that the queue refused.
	RefusedAt wire.Time `json:"refusedAt,omitzero"`
	Refusal   Cause     `json:"-"`
	// DroppedAt and DropCause describe the latest dropped copy. DropCause refers to the dead-letter queue if DroppedAsDeadLetter is set.
	DroppedAt           wire.Time `json:"droppedAt,omitzero"`
	DropCause           Cause     `json:"-"`
	DroppedAsDeadLetter bool      `json:"-"`
}

const minCopiesBytes = 5

// layoutCopies is compact for a subscription without refusals, because a topic's record has the counts of all its subscriptions.
func layoutCopies(c *codec.Coder, n *Copies) {
	c.Uints(&n.Delivered, &n.Filtered, &n.DeadLettered)
	n.Refusal.code(c, UnknownCause)
	n.DropCause.code(c, UnknownCause)
	if n.Refusal != NoCause {
		c.Time(&n.RefusedAt)
	}
	if n.DropCause != NoCause {
		c.Time(&n.DroppedAt)
		c.Uint(&n.Dropped)
		c.Bool(&n.DroppedAsDeadLetter)
	}
}

func (n *Copies) add(v *Transfer, why Cause, now wire.Time) {
	switch isDeadLetter := v.isDeadLetter(); {
	case why == Filtered:
		n.Filtered++
	case why == NoCause && !isDeadLetter:
		n.Delivered++
	case why == NoCause:
		n.DeadLettered++
	default:
		if !isDeadLetter {
			n.RefusedAt = now
			n.Refusal = why
		}
		if v.fallback == "" {
			n.Dropped++
			n.DroppedAt = now
			n.DropCause = why
			n.DroppedAsDeadLetter = isDeadLetter
		}
	}
}

// countCopy records that a queue has accepted or refused a copy. The topic is nil if it has been deleted.
func (m *Machine) countCopy(t *queue, v *Transfer, why Cause) {
	if t == nil {
		return
	}
	if i, found := t.findSubscription(t.subscribers[cmp.Or(v.record.source, v.Target)]); found {
		m.countCopyAt(t, i, v, why)
	}
}

// countCopyAt is like countCopy for the subscription at an index. The caller must touch the topic.
func (m *Machine) countCopyAt(t *queue, i int, v *Transfer, why Cause) {
	if m.format < codec.FormatRefusals {
		return
	}
	if len(t.copies) == 0 {
		t.copies = make([]Copies, len(t.subscriptions))
	}
	t.copies[i].add(v, why, m.now)
	if why != NoCause {
		m.emitMissedCopy(v, why, t.subscriptions[i].filter)
	}
}
