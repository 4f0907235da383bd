package encrypt

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsd/node/queue"
	"sqsd/wire"
)

// Backend is a wire.Backend that encrypts messages on their way to another backend, and decrypts them in its responses.
type Backend struct {
	wire.Backend
	Keys *Keys
}

// Do implements wire.Backend.
func (b *Backend) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	if err := b.Keys.ring.Load().cluster.admit(ctx, req); err != nil {
		return nil, err
	}

	resp, err := b.Backend.Do(ctx, b.Keys.Encrypt(req))
	switch got := resp.(type) {
	case *wire.ReceiveMessageResponse:
		receive := req.(*wire.ReceiveMessageRequest)
		if err := b.leaveToPeers(ctx, receive, got); err != nil {
			return nil, err
		}
		waiting, err := b.Keys.decrypt(got, req.Resource().Name)
		b.postpone(context.WithoutCancel(ctx), receive, waiting)
		if err != nil {
			return nil, err
		}
	case *wire.PeekResponse:
		r := b.Keys.ring.Load()
		for i := range got.Messages {
			m := &got.Messages[i].Message
			if err := r.decrypt(m); err != nil {
				m.Body = err.Text
				got.Messages[i].Undecryptable = true
			}
		}
	}
	return resp, err
}

// Encrypt returns a copy of a send or publish request with its messages encrypted, and any other request as it is. The original stays
// unchanged, because the response carries digests of the plaintext.
func (k *Keys) Encrypt(req wire.Request) wire.Request {
	r := k.ring.Load()
	send, ok := req.(wire.SendRequest)
	keys := r.chosen()
	if keys.active == nil || !ok {
		return req
	}

	keys.dedup = cmp.Or(keys.dedup, r.keys[0])
	fifo := wire.IsFIFO(req.Resource().Name)
	return send.MapMessages(func(m *wire.NewMessage) { keys.encrypt(m, fifo) })
}

// Verify returns an error unless the keys decrypt an encrypted body.
func (k *Keys) Verify(body string) error {
	_, rest, _ := wire.ParseEncryptedHeader(body)
	_, err := k.ring.Load().content(body, rest)
	return err
}

// decrypt handles a receive response. It omits a message that cannot be decrypted, and in a FIFO queue the later messages of its group.
// It returns an error if no message remains.
//
// waiting has the receipt handles of the omitted messages that may still be delivered. The others are corrupt or have a forgotten key, so
// their receive counts as if the consumer had failed.
func (k *Keys) decrypt(got *wire.ReceiveMessageResponse, queueName string) (waiting []string, failed *wire.Error) {
	r := k.ring.Load()
	kept := got.Messages[:0]
	fifo := wire.IsFIFO(queueName)
	var held []string
	for _, m := range got.Messages {
		group, _ := m.Attributes.Get("MessageGroupId")
		if fifo && slices.Contains(held, group) {
			waiting = append(waiting, m.ReceiptHandle)
			continue
		}

		if err := r.decrypt(&m); err != nil {
			k.failed.Add("reason", err.Text)
			k.latest.Store(&Failure{At: time.Now(), Queue: strings.Clone(queueName), Reason: err.Text, ring: r})
			failed = err
			held = append(held, group)
			if id := r.missingKey(m.Body); id != "" && !r.cluster.isForgotten(id) {
				waiting = append(waiting, m.ReceiptHandle)
			}
			continue
		}
		kept = append(kept, m)
	}

	got.Messages = kept
	if len(kept) > 0 {
		return waiting, nil
	}
	return waiting, failed
}

// maxPostponeSeconds limits how long messages stay hidden after their key is back.
const maxPostponeSeconds = 15 * 60

// postpone undoes the receives of messages that no consumer has seen, so that they do not become dead letters. They stay hidden for their
// visibility timeout, or they would keep the messages behind them from being received. If it fails, the receives count.
func (b *Backend) postpone(ctx context.Context, receive *wire.ReceiveMessageRequest, handles []string) {
	if len(handles) == 0 {
		return
	}

	attributes, _ := wire.ReadAttributes(ctx, b.Backend, receive.Resource())
	text, _ := attributes.Get(wire.AttrVisibilityTimeout)
	ofQueue, _ := strconv.ParseInt(text, 10, 32)
	timeout := wire.Int(min(receive.VisibilityTimeout.Or(int32(ofQueue)), maxPostponeSeconds))

	change := &wire.ChangeMessageVisibilityBatchRequest{QueueRef: wire.QueueRef{Name: receive.Name}, Mode: wire.VisibilityDefer}
	for i, handle := range handles {
		entry := wire.ChangeMessageVisibilityBatchEntry{ID: strconv.Itoa(i), ReceiptHandle: handle, VisibilityTimeout: timeout}
		change.Entries = append(change.Entries, entry)
	}
	resp, _ := b.Backend.Do(ctx, change)

	if done, ok := resp.(*wire.BatchResponse); !ok || len(done.Failed) > 0 { // a FIFO queue rejects the change once the timeout has ended
		_, _ = b.Backend.Do(ctx, &queue.ReleaseCommand{QueueName: receive.Name, Handles: handles})
	}
}

// Failure describes a message that a receive could not decrypt.
type Failure struct {
	At            time.Time
	Queue, Reason string
	ring          *ring
}

// LatestFailure returns the latest failure since the key file last changed, or nil.
func (k *Keys) LatestFailure() *Failure {
	if f := k.latest.Load(); f != nil && f.ring == k.ring.Load() {
		return f
	}
	return nil
}
