package offline

import (
	"slices"
	"strings"

	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// A reservation that is too small exceeds a budget only under rare loads, so these checks compare it with the content of a checkpoint.

// checkSizeBounds checks the sizes from which a leader reserves memory for a receive.
func checkSizeBounds(run Run, m *queue.Machine, c shardContent) {
	for _, q := range c.queues {
		id, _ := m.Lookup(q.Name)
		_, _, bound := m.MessageSizes(id)
		for _, seen := range c.messages[q.Name] {
			size := wire.MessageSize(&wire.NewMessage{MessageBody: seen.Message.Body, MessageAttributes: seen.Message.MessageAttributes})
			if size > bound {
				run.Findings.Overloaded(q.Name, "a receive would reserve %d bytes for a message of %d", bound, size)
			}
		}
	}
}

// checkGrowingBound checks the same bound while a standard queue in a copy of a checkpoint grows longer than those of most runs.
func checkGrowingBound(run Run, m *queue.Machine, c shardContent, r engine.Random) {
	i := slices.IndexFunc(c.queues, func(q queue.BackupQueue) bool { return !wire.IsFIFO(q.Name) })
	if i < 0 {
		return
	}

	const sends = 60
	name := c.queues[i].Name
	body := strings.Repeat("-", wire.MinMaximumMessageSize)
	largest := 0
	id, _ := m.Lookup(name)
	for n := range sends {
		send := &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: name}}
		send.MessageBody = body[:r.Between(1, len(body))/(1+n/8)] // the largest is early, so that merges of sizes must keep it
		if _, stored := m.Apply(send, true).Response.(*wire.SendMessageResponse); stored {
			largest = max(largest, len(send.MessageBody))
		}
		if _, _, bound := m.MessageSizes(id); bound < largest {
			run.Findings.Overloaded(name, "a receive would reserve %d bytes for a new message of %d", bound, largest)
			return
		}
	}
}

// checkCopyBounds checks that a Publish would reserve memory for all its copies.
func checkCopyBounds(run Run, m *queue.Machine, c shardContent, r engine.Random) {
	for _, t := range c.topics {
		req := &wire.PublishRequest{TopicRef: wire.TopicRef{Name: t.Name}}
		size := engine.OneOf(r, 10, 100_000)
		want := 0
		for range r.Between(1, 3) {
			filtered := r.Between(0, len(t.Subscriptions))
			req.Entries = append(req.Entries, wire.PublishEntry{Excluded: make([]uint32, filtered)})
			want += len(t.Subscriptions) - filtered
		}

		if copies, bytes := m.Copies(req, size*len(req.Entries)); copies < want || bytes < want*size {
			run.Findings.Overloaded(req.Resource().Key(), "a Publish would reserve %d copies and %d bytes for %d copies of %d bytes each",
				copies, bytes, want, size)
		}
	}
}
