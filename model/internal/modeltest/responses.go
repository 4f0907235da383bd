package modeltest

import (
	"slices"
	"strconv"
	"strings"

	"sqsd/model/lists"
	"sqsd/wire"
)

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
func (st Exchange) OK() Exchange { return st.Result(wire.Empty{}) }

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
		messages := lists.Map(handles, func(handle string) wire.Message { return b.deliver(handle, at) })
		return &wire.ReceiveMessageResponse{Messages: messages}, nil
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

// Redriven delivers one message that a move task moved at sentAt: it has a new ID and has never been received.
func (st Exchange) Redriven(body, handle string, sentAt wire.Time) Exchange {
	return st.To(func(b *Ledger, at wire.Time) (wire.Response, *wire.Error) {
		id, _, _ := strings.Cut(handle, "#")
		b.record(&wire.QueueRef{}, &wire.NewMessage{MessageBody: body}, id, sentAt)
		return st.Got(handle).Respond(b, at)
	})
}
