package modeltest

import (
	"slices"
	"strconv"
	"strings"

	"sqsd/wire"
)

// Moved delivers one message that a move task brought to a FIFO queue under a new ID.
func (st Exchange) Moved(body, handle string) Exchange {
	return st.GotWith(handle, func(m *wire.Message) {
		m.Body = body
		m.MD5OfBody = ""
		m.Attributes = m.Attributes.With("SequenceNumber", "10000000000000000007").With("MessageGroupId", "a")
	})
}

// All responds with all attributes of a queue created at time 0 with defaults, except for the given changes.
func (st Exchange) All(queue string, changes ...string) Exchange {
	set := wire.Pairs{
		{Name: "ApproximateNumberOfMessages", Value: "0"},
		{Name: "ApproximateNumberOfMessagesDelayed", Value: "0"},
		{Name: "ApproximateNumberOfMessagesNotVisible", Value: "0"},
		{Name: "CreatedTimestamp", Value: "0"},
		{Name: "DelaySeconds", Value: "0"},
		{Name: "LastModifiedTimestamp", Value: "0"},
		{Name: "MaximumMessageSize", Value: "1048576"},
		{Name: "MessageRetentionPeriod", Value: "345600"},
		{Name: "QueueArn", Value: "arn:aws:sqs:here:1:" + queue},
		{Name: "ReceiveMessageWaitTimeSeconds", Value: "0"},
		{Name: "SqsManagedSseEnabled", Value: "true"},
		{Name: "VisibilityTimeout", Value: "30"},
	}
	for i := 0; i < len(changes); i += 2 {
		set = set.With(changes[i], changes[i+1])
	}
	return st.Result(&wire.GetQueueAttributesResponse{Attributes: set})
}

// Counters is All with a retention period of one minute and the given counters.
func (st Exchange) Counters(queue string, visible, inFlight, delayed int) Exchange {
	return st.All(queue, "MessageRetentionPeriod", "60",
		"ApproximateNumberOfMessages", strconv.Itoa(visible),
		"ApproximateNumberOfMessagesNotVisible", strconv.Itoa(inFlight),
		"ApproximateNumberOfMessagesDelayed", strconv.Itoa(delayed))
}

// AllFIFO is All for [FIFOQueue].
func (st Exchange) AllFIFO(changes ...string) Exchange {
	return st.All(FIFOQueue, append([]string{"FifoQueue", "true", "ContentBasedDeduplication", "false", "DeduplicationScope", "queue",
		"FifoThroughputLimit", "perQueue"}, changes...)...)
}

// Same responds to a retried receive with earlier deliveries.
func (st Exchange) Same(handles ...string) Exchange {
	return st.To(func(b *Ledger, at wire.Time) (wire.Response, *wire.Error) {
		resp := &wire.ReceiveMessageResponse{}
		for _, handle := range handles {
			m := b.messages[handle[:len(handle)-2]]
			first := m.firstAt
			m.receives--
			again := b.deliver(handle, at)
			m.firstAt = first
			again.Attributes = again.Attributes.With("ApproximateFirstReceiveTimestamp", strconv.FormatInt(int64(first), 10))
			resp.Messages = append(resp.Messages, again)
		}
		return resp, nil
	})
}

// Duplicate responds to a send with the ID and sequence number of an earlier message.
func (st Exchange) Duplicate(id string) Exchange {
	return st.To(func(b *Ledger, _ wire.Time) (wire.Response, *wire.Error) {
		return b.Acknowledge(&st.Req.(*wire.SendMessageRequest).NewMessage, id), nil
	})
}

// SentWith is Sent with a modified response.
func (st Exchange) SentWith(id string, change func(*wire.SendMessageResponse)) Exchange {
	return st.To(func(b *Ledger, at wire.Time) (wire.Response, *wire.Error) {
		resp, _ := st.Sent(id).Respond(b, at)
		change(resp.(*wire.SendMessageResponse))
		return resp, nil
	})
}

// From delivers one message that was dead-lettered from the source queue.
func (st Exchange) From(source, handle string) Exchange {
	return st.GotWith(handle, func(m *wire.Message) {
		m.Attributes = m.Attributes.With("DeadLetterQueueSourceArn", "arn:aws:sqs:here:1:"+source)
	})
}

// To attaches a function that computes the response.
func (st Exchange) To(respond func(b *Ledger, at wire.Time) (wire.Response, *wire.Error)) Exchange {
	st.Respond = respond
	return st
}

// OK responds with success and no result.
func (st Exchange) OK() Exchange {
	return st.To(func(*Ledger, wire.Time) (wire.Response, *wire.Error) { return wire.Empty{}, nil })
}

// Rejected responds with an error.
func (st Exchange) Rejected(code wire.Code) Exchange {
	return st.To(func(*Ledger, wire.Time) (wire.Response, *wire.Error) { return nil, wire.Errorf(code, "refused") })
}

// Result responds with a fixed result.
func (st Exchange) Result(resp wire.Response) Exchange {
	return st.To(func(*Ledger, wire.Time) (wire.Response, *wire.Error) { return resp, nil })
}

// Sent acknowledges a send with a message ID.
func (st Exchange) Sent(id string) Exchange {
	return st.To(func(b *Ledger, at wire.Time) (wire.Response, *wire.Error) {
		req := st.Req.(*wire.SendMessageRequest)
		b.record(req.Ref(), &req.NewMessage, id, at)
		return b.Acknowledge(&req.NewMessage, id), nil
	})
}

// Got responds to a receive with one delivery per receipt handle. A handle is the message ID, "#" and any text.
func (st Exchange) Got(handles ...string) Exchange {
	return st.To(func(b *Ledger, at wire.Time) (wire.Response, *wire.Error) {
		resp := &wire.ReceiveMessageResponse{}
		for _, handle := range handles {
			resp.Messages = append(resp.Messages, b.deliver(handle, at))
		}
		return resp, nil
	})
}

// GotWith is Got for one modified delivery.
func (st Exchange) GotWith(handle string, change func(*wire.Message)) Exchange {
	return st.To(func(b *Ledger, at wire.Time) (wire.Response, *wire.Error) {
		m := b.deliver(handle, at)
		change(&m)
		return &wire.ReceiveMessageResponse{Messages: []wire.Message{m}}, nil
	})
}

// Results responds to a batch send. A result is "entry=messageID" for a success and "entry!" for a failure.
func (st Exchange) Results(results ...string) Exchange {
	return st.To(func(b *Ledger, at wire.Time) (wire.Response, *wire.Error) {
		resp := &wire.SendMessageBatchResponse{}
		for _, r := range results {
			entry, id, sent := strings.Cut(r, "=")
			if !sent {
				resp.Failed = append(resp.Failed, Failure(strings.TrimSuffix(entry, "!"), wire.InvalidMessageContents))
				continue
			}

			req := st.Req.(*wire.SendMessageBatchRequest)
			i := slices.IndexFunc(req.Entries, func(e wire.SendMessageBatchEntry) bool { return e.ID == entry })
			o := &req.Entries[i].NewMessage
			if b.messages[id] == nil {
				b.record(req.Ref(), o, id, at)
			}

			resp.Successful = append(resp.Successful,
				wire.SendMessageBatchResult{ID: entry, SendMessageResponse: *b.Acknowledge(o, id)})
		}
		return resp, nil
	})
}

// Task responds to StartTask with [TaskHandle].
func (st Exchange) Task(digit string) Exchange {
	return st.Result(&wire.StartMessageMoveTaskResponse{TaskHandle: TaskHandle(digit).Encode()})
}

// MovedSoFar responds to the cancellation of a move task.
func (st Exchange) MovedSoFar(n int64) Exchange {
	return st.Result(&wire.CancelMessageMoveTaskResponse{ApproximateNumberOfMessagesMoved: n})
}

// Redriven delivers one message that a move task moved at sentAt: it has a new ID and has never been received.
func (st Exchange) Redriven(body, handle string, sentAt wire.Time) Exchange {
	return st.To(func(b *Ledger, at wire.Time) (wire.Response, *wire.Error) {
		id, _, _ := strings.Cut(handle, "#")
		b.record(&wire.QueueRef{}, &wire.NewMessage{MessageBody: body}, id, sentAt)
		return st.Got(handle).Respond(b, at)
	})
}
