package triage

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"sqsd/wire"
)

// KeptSelection is the messages of a [Preview]: the matches of its query at the positions after After, up to Through. It needs no list,
// because a kept message never changes, and every later delete gets a higher position, even that of a restored message.
type KeptSelection struct {
	KeptQuery `json:",inline"`
	After     uint64 `json:"after"`
	Through   uint64 `json:"through"`
}

// Progress is the result of an undelete so far. A selected message that it does not count in the end was no longer kept.
type Progress struct {
	Restored int `json:"restored"`
	// Refused counts the messages that stay deleted, by the reason.
	Refused map[string]int `json:"refused,omitempty"`
	// Rest is what remains to be done, or nil.
	Rest *KeptSelection `json:"rest,omitzero"`
}

// Add includes the result of the next step.
func (p *Progress) Add(step Progress) {
	p.Restored += step.Restored
	p.Rest = step.Rest
	for reason, count := range step.Refused {
		p.refuse(reason, count)
	}
}

func (p *Progress) refuse(reason string, count int) {
	if p.Refused == nil {
		p.Refused = map[string]int{}
	}
	p.Refused[reason] += count
}

// Gone returns how many of the previewed messages a finished undelete has not found.
func (p *Progress) Gone(previewed int) int {
	gone := previewed - p.Restored
	for _, count := range p.Refused {
		gone -= count
	}
	return gone
}

// Undelete is one step of an undelete: it restores at least a page of a selection, and continues until the deadline. With an error, the
// result still counts what is known to be done. A repetition restores nothing twice. Undelete calls do concurrently.
func (do Do) Undelete(queue string, s KeptSelection, deadline time.Time) (Progress, *wire.Error) {
	p := Progress{Rest: &s}
	f, err := s.filter()
	if err != nil {
		return p, err
	}
	if s.Through <= s.After {
		return p, invalid("The selection has no positions: take it from a preview that has found messages.")
	}

	peek := do.PeekDeleted(queue, s.Period)
	for {
		page, err := peek(s.After, wire.MaxPeekResults)
		if err != nil {
			return p, err.(*wire.Error)
		}

		var refs []wire.MessageRef
		last := s.After
		for i := range page.Messages {
			m := &page.Messages[i]
			last = m.Position
			switch {
			case m.Position > s.Through:
			case f.selects(m):
				refs = append(refs, wire.MessageRef{Position: m.Position, ID: m.Message.MessageID})
			case m.Undecryptable && f.text != "":
				p.refuse("This node cannot decrypt the message, so it cannot search it.", 1)
			}
		}
		if err := do.restore(queue, refs, &p); err != nil {
			return p, err
		}

		s.After = last
		if !page.More || last >= s.Through {
			p.Rest = nil
		}
		if p.Rest == nil || time.Now().After(deadline) {
			return p, nil
		}
	}
}

// restore sends the batches of a page at once, so that they share a write to the log. Each message returns to its own position, so their
// order does not matter.
func (do Do) restore(queue string, refs []wire.MessageRef, p *Progress) (failed *wire.Error) {
	var mu sync.Mutex
	var batches sync.WaitGroup
	for batch := range slices.Chunk(refs, wire.MaxBatchEntries) {
		batches.Go(func() {
			resp, err := do(&wire.UndeleteRequest{QueueRef: wire.QueueRef{QueueURL: queue, Name: queue}, Messages: batch})
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed = cmp.Or(failed, err)
				return
			}

			results := resp.(*wire.BatchResponse)
			p.Restored += len(results.Successful)
			for _, entry := range results.Failed {
				p.refuse(entry.Message, 1)
			}
		})
	}
	batches.Wait()
	return failed
}
