package triage

import (
	"maps"
	"slices"
	"strings"

	"sqsd/wire"
)

// MaxSelected is the most messages that one redrive or delete can select.
const MaxSelected = wire.MaxMovePositions

// Plan is the preview of a redrive or delete.
type Plan struct {
	Selected []Entry `json:"selected"`
	Skipped  []Entry `json:"skipped"` // the first MaxSelected messages that match but cannot be moved
	More     bool    `json:"more"`    // more than MaxSelected messages could be selected
	// Missing lists the IDs of the filter that no message in the queue has.
	Missing []string `json:"missing"`
}

// Entry is a message in a plan.
type Entry struct {
	wire.MessageRef
	State       wire.MessageState `json:"state"`
	Excerpt     Excerpt           `json:"excerpt"`
	Destination string            `json:"destination,omitempty"` // of a redrive
	Reason      string            `json:"reason,omitempty"`      // why the message is skipped
	InBackoff   bool              `json:"inBackoff,omitzero"`
}

// StateName is [StateOf] for the entry's message.
func (e Entry) StateName() string {
	return StateOf(&wire.PeekedMessage{State: e.State, InBackoff: e.InBackoff})
}

// Selection returns what to pass to [Redrive] or [Delete] once the user has confirmed the plan.
func (p *Plan) Selection() []wire.MessageRef {
	refs := make([]wire.MessageRef, len(p.Selected))
	for i := range p.Selected {
		refs[i] = p.Selected[i].MessageRef
	}
	return refs
}

// PlanDelete selects the messages that match a filter, in any state.
func (peek Peek) PlanDelete(f Filter) (*Plan, error) {
	return peek.plan(f, func(*wire.Message, *Entry) {})
}

// PlanRedrive selects the messages that match a filter and that a move task can move now. Without a destination, each message returns to
// its source queue. PlanRedrive calls isMissing once for each destination.
func (peek Peek) PlanRedrive(f Filter, fifo bool, destination string, isMissing func(queue string) bool) (*Plan, error) {
	missing := map[string]bool{"": false}
	blocked := map[string]bool{} // FIFO groups in which a message stays
	return peek.plan(f, func(m *wire.Message, e *Entry) {
		group, _ := m.Attributes.Get("MessageGroupId")
		if e != nil {
			e.Destination = destination
			if destination == "" {
				source, _ := m.Attributes.Get("DeadLetterQueueSourceArn")
				_, _, e.Destination, _ = wire.ParseARN(strings.Clone(source))
			}
			if _, known := missing[e.Destination]; !known {
				missing[e.Destination] = isMissing(e.Destination)
			}

			switch {
			case e.State != wire.Visible:
				e.Reason = "it is " + e.StateName()
			case e.Destination == "":
				e.Reason = "it has no source queue, so it needs a destination"
			case missing[e.Destination]:
				e.Reason = "queue " + e.Destination + " does not exist"
			case blocked[group]:
				e.Reason = "an earlier message of its group stays"
			}
		}

		if fifo && (e == nil || e.Reason != "") {
			blocked[strings.Clone(group)] = true
		}
	})
}

// plan scans the queue. It calls review for every message, with a nil entry if the message does not match. review skips a message by
// setting the entry's Reason. Both clone the strings that they keep, because a substring would retain its whole page of messages.
func (peek Peek) plan(f Filter, review func(*wire.Message, *Entry)) (*Plan, error) {
	p := &Plan{}
	unseen := maps.Clone(f.ids)
	found := 0
	for peeked, err := range peek.scan(0, wire.MaxPeekResults) {
		if err != nil {
			return nil, err
		}

		var e *Entry
		if m, ok := f.Match(peeked); ok {
			ref := wire.MessageRef{Position: m.Position, ID: strings.Clone(m.Message.MessageID)}
			e = &Entry{MessageRef: ref, State: m.State, InBackoff: m.InBackoff, Excerpt: m.Excerpt}
		}
		review(&peeked.Message, e)
		switch {
		case e == nil:
		case e.Reason == "" && len(p.Selected) == MaxSelected:
			p.More = true
			return p, nil
		case e.Reason == "":
			p.Selected = append(p.Selected, *e)
		case len(p.Skipped) < MaxSelected:
			p.Skipped = append(p.Skipped, *e)
		}

		if len(f.ids) == 0 {
			continue
		}
		if unseen[peeked.Message.MessageID] {
			found++ // a published ID does not count, because several messages can have it
		}
		delete(unseen, peeked.Message.MessageID)
		delete(unseen, publishedIDOf(peeked))
		if found == len(f.ids) {
			break
		}
	}

	p.Missing = slices.Sorted(maps.Keys(unseen))
	return p, nil
}
