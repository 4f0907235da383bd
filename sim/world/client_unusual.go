package world

import (
	"fmt"
	"slices"
	"strings"

	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// In some runs, clients also send valid but unusual requests: they share identifiers, send identical messages, reach the limits, and delete
// messages as an operator does.

// unusually returns true with the given probability in such a run. In other runs it consumes no randomness.
func (c *client) unusually(percent int) bool {
	return c.world.plan.work.unusual && c.random.Chance(percent)
}

// sharedIDs serve as groups, deduplication IDs and receive attempt IDs at once. They are prefixes of each other, differ only in case,
// and have the least and the greatest characters and lengths.
var sharedIDs = []string{"g", "g0", "G0", "g00", "g0!", "q0", "!", "~", strings.Repeat("g", wire.MaxGroupIDLength)}

// withSharedIDs replaces some of the IDs that a new message has.
func (c *client) withSharedIDs(m wire.NewMessage) wire.NewMessage {
	if m.MessageGroupID != "" && c.unusually(25) {
		m.MessageGroupID = oneOf(c.random, sharedIDs...)
	}
	if m.MessageDeduplicationID != "" && c.unusually(10) {
		m.MessageDeduplicationID = oneOf(c.random, sharedIDs...)
		if earlier := c.world.clients.fifoSends; len(earlier) > 0 && c.random.Chance(30) { // it may be the hash of a body
			m.MessageDeduplicationID, _ = wire.DeduplicationID(&earlier[c.random.IntN(len(earlier))], true)
		}
	}
	return m
}

// withUnusualContent gives some messages characters that need escaping, custom data types, or a size at the least MaximumMessageSize.
func (c *client) withUnusualContent(m wire.NewMessage) wire.NewMessage {
	if c.unusually(5) {
		m.MessageBody += " \t\r\n\"\\<&é\U0001F600"
	}
	if c.unusually(5) && m.MessageAttributes == nil {
		m.MessageAttributes = wire.MessageAttributes{
			{Name: "b", DataType: "Binary.raw", BinaryValue: []byte{0, 0xff, 0}}, {Name: "b.b", DataType: "String.é", StringValue: "é"},
		}
	}
	if plan := &c.world.plan; c.unusually(3) && !plan.hasLoad() && !plan.work.sameSize {
		m = paddedTo(wire.MinMaximumMessageSize+c.random.Between(-1, 1), m)
	}
	return m
}

var unusualSettings = wire.Pairs{
	{Name: wire.AttrRedrivePolicy}, {Name: wire.AttrMessageRetentionPeriod, Value: "1209600"},
	{Name: wire.AttrKMSMasterKeyID}, {Name: wire.AttrKMSMasterKeyID, Value: "alias/key"},
	{Name: wire.AttrKMSReusePeriod, Value: "60"}, {Name: wire.AttrKMSReusePeriod, Value: "300"},
	{Name: wire.AttrManagedSSE, Value: "true"}, {Name: wire.AttrManagedSSE, Value: "false"},
}

// vary changes a parameter of a request that was just drawn.
func (c *client) vary(req wire.Request) {
	switch r := req.(type) {
	case *wire.CreateQueueRequest:
		r.Tags = c.manyTags()
	case *wire.CreateTopicRequest:
		r.Tags = c.manyTags()
	case *wire.TagQueueRequest:
		r.Tags = c.manyTags()
	case *wire.TagTopicRequest:
		r.Tags = c.manyTags()
	case *wire.SetQueueAttributesRequest:
		a := oneOf(c.random, unusualSettings...)
		r.Attributes = r.Attributes.With(a.Name, a.Value)
	case *wire.AddPermissionRequest:
		r.AWSAccountIDs = append(r.AWSAccountIDs, account)
		r.Actions = oneOf(c.random, wire.Names{"*"}, append(r.Actions, "DeleteMessage"))
	case *wire.AddTopicPermissionRequest:
		r.Actions = append(r.Actions, "Subscribe")
	case *wire.ListQueuesRequest:
		name := c.queueName()
		r.QueueNamePrefix = name[:c.random.Between(1, len(name))]
	case *wire.ListMessageMoveTasksRequest:
		r.MaxResults = wire.OptInt{}
	case *wire.PeekRequest:
		r.MaxResults = wire.OptInt{}
	case *wire.ReceiveMessageRequest:
		if c.random.Chance(40) {
			r.ReceiveRequestAttemptID = oneOf(c.random, sharedIDs...)
		}
	case *wire.SendMessageBatchRequest:
		twin := oneOf(c.random, r.Entries...)
		twin.ID = strings.Repeat("e", wire.MaxBatchIDLength)
		r.Entries = withEntry(c, r.Entries, twin)
	case *wire.DeleteMessageBatchRequest:
		r.Entries = withEntry(c, r.Entries, wire.DeleteMessageBatchEntry{ID: "no-handle"})
	case *wire.ChangeMessageVisibilityBatchRequest:
		r.Entries = withEntry(c, r.Entries, wire.ChangeMessageVisibilityBatchEntry{ID: "no-handle"})
	}
}

// withEntry inserts an entry anywhere in a batch.
func withEntry[E any](c *client, entries []E, e E) []E {
	entries = entries[:min(len(entries), wire.MaxBatchEntries-1)]
	return slices.Insert(entries, c.random.IntN(len(entries)+1), e)
}

// manyTags draws one tag or half of the limit, so that a few requests reach the limit exactly or exceed it.
func (c *client) manyTags() (tags wire.Pairs) {
	prefix := oneOf(c.random, "a", "b", "c")
	value := oneOf(c.random, "1", "2")
	for i := range oneOf(c.random, 1, wire.MaxTags/2, wire.MaxTags/2) {
		tags = tags.With(fmt.Sprint(prefix, i), value)
	}
	return tags
}

// discard deletes some peeked messages, as sqsd queue delete-messages does, or returns nil. It may name a message twice, or at another's
// position, as after the queue was recreated. The peek may be an earlier one, whose messages have moved on.
func (c *client) discard(peek *operation) wire.Request {
	w := c.world
	if c.lastPeek == nil || c.random.Chance(75) {
		c.lastPeek = peek
	}
	name := c.lastPeek.Request.Resource().Name
	seen := c.lastPeek.Response.(*wire.PeekResponse).Messages

	r := &wire.DiscardRequest{QueueRef: refTo(name)}
	for range c.random.Between(1, min(len(seen)+1, w.plan.work.batch)) {
		i := c.random.IntN(len(seen))
		position := seen[i].Position + oneOf[uint64](c.random, 0, 0, 0, 0, 0, 1)
		r.Messages = append(r.Messages, wire.MessageRef{Position: position, ID: messageReference(c.lastPeek.ID, i+1)})
	}
	return r
}

// nextPage continues a listing or a search, or returns nil.
func nextPage(op *operation) wire.Request {
	switch got := op.Response.(type) {
	case *wire.ListQueuesResponse:
		if r, ok := op.Request.(*wire.ListQueuesRequest); ok && got.NextToken != "" && len(got.QueueURLs) > 0 {
			last := got.QueueURLs[len(got.QueueURLs)-1]
			return &wire.ListQueuesRequest{QueueNamePrefix: r.QueueNamePrefix, MaxResults: r.MaxResults, NextToken: last, After: last}
		}
	case *wire.PeekResponse:
		if r, ok := op.Request.(*wire.PeekRequest); ok && got.More && len(got.Messages) > 0 {
			return &wire.PeekRequest{QueueRef: r.QueueRef, MaxResults: r.MaxResults, After: got.Messages[len(got.Messages)-1].Position}
		}
	case *wire.Page:
		if got.Next != "" {
			next := validated(op.step.Request)
			inspect.Page(next).NextToken = got.Next
			return next
		}
	}
	return nil
}
