package encrypt

import (
	"context"
	"slices"

	"sqsd/wire"
)

// Backend is a wire.Backend that gives another one only sealed messages.
type Backend struct {
	wire.Backend
	Keys *Keys
}

// Do implements wire.Backend.
func (b *Backend) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	resp, err := b.Backend.Do(ctx, b.Keys.Seal(req))
	switch got := resp.(type) {
	case *wire.ReceiveMessageResponse:
		if err := b.Keys.open(got, wire.IsFIFO(req.Queue())); err != nil {
			return nil, err
		}
	case *wire.PeekResponse:
		r := b.Keys.ring.Load()
		for i := range got.Messages {
			m := &got.Messages[i].Message
			if err := r.open(m); err != nil {
				m.Body, got.Messages[i].Sealed = err.Text, true
			}
		}
	}
	return resp, err
}

// Seal is a request as replicas may see it. The one that is given stays as it is: its answer has digests of what was sent.
func (k *Keys) Seal(req wire.Request) wire.Request {
	r := k.ring.Load()
	if r.off {
		return req
	}
	switch req := req.(type) {
	case *wire.SendMessageRequest:
		sealed := *req
		r.seal(&sealed.NewMessage, wire.IsFIFO(req.Name))
		return &sealed
	case *wire.SendMessageBatchRequest:
		sealed := *req
		sealed.Entries = slices.Clone(req.Entries)
		for i := range sealed.Entries {
			if e := &sealed.Entries[i]; e.Err == nil { // of those that are refused replicas get nothing
				r.seal(&e.NewMessage, wire.IsFIFO(req.Name))
			}
		}
		return &sealed
	}
	return req
}

// open opens what was received. A message that cannot be opened is left out: it comes again after its visibility timeout, as if its
// consumer had failed, and so do those behind it in its group of a FIFO queue. It is an error if nothing is left.
func (k *Keys) open(got *wire.ReceiveMessageResponse, fifo bool) (failed *wire.Error) {
	r, kept := k.ring.Load(), got.Messages[:0]
	var held []string
	for _, m := range got.Messages {
		group, _ := m.Attributes.Get("MessageGroupId")
		if fifo && slices.Contains(held, group) {
			continue
		}
		if err := r.open(&m); err != nil {
			k.failed.Add("reason", err.Text)
			failed, held = err, append(held, group)
			continue
		}
		kept = append(kept, m)
	}
	if got.Messages = kept; len(kept) > 0 {
		return nil
	}
	return failed
}
