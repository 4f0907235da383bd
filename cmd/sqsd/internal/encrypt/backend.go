package encrypt

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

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
		if err := b.leaveToPeers(ctx, got, req.Resource().Name); err != nil {
			return nil, err
		}
		if err := b.Keys.decrypt(got, req.Resource().Name); err != nil {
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
// They become visible again after their visibility timeout, as if the consumer had failed. It returns an error if no message remains.
func (k *Keys) decrypt(got *wire.ReceiveMessageResponse, queue string) (failed *wire.Error) {
	r := k.ring.Load()
	kept := got.Messages[:0]
	fifo := wire.IsFIFO(queue)
	var held []string
	for _, m := range got.Messages {
		group, _ := m.Attributes.Get("MessageGroupId")
		if fifo && slices.Contains(held, group) {
			continue
		}

		if err := r.decrypt(&m); err != nil {
			k.failed.Add("reason", err.Text)
			k.latest.Store(&Failure{At: time.Now(), Queue: strings.Clone(queue), Reason: err.Text, ring: r})
			failed = err
			held = append(held, group)
			continue
		}
		kept = append(kept, m)
	}

	got.Messages = kept
	if len(kept) > 0 {
		return nil
	}
	return failed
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
