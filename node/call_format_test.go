package node

import (
	"bytes"
	"testing"

	"sqsd/node/codec"
	"sqsd/wire"
)

func TestPreparedSendHasTheSameEncodingInEveryFormat(t *testing.T) {
	s := &newWorld(t, 1).replicas[0].service
	s.upgradeTerm = 0
	for s.applied.Format = codec.OldestFormat; s.applied.Format <= NewestFormat; s.applied.Format++ {
		one := sendTo("q", "m")
		one.Attempt = wire.Attempt{Call: 7, Number: 1}
		batch := &wire.SendMessageBatchRequest{QueueRef: one.QueueRef}
		batch.Entries = append(batch.Entries, wire.SendMessageBatchEntry{ID: "a", NewMessage: one.NewMessage})
		for _, req := range []wire.Request{one, batch} {
			c := &Call{Request: req}
			c.Prepare()
			early := c.prepared.raw
			got, want := s.encode(c), s.encode(&Call{Request: req})
			if reused := &got[0] == &early[0]; !bytes.Equal(got, want) || reused != (s.applied.Format >= codec.FormatSendAttempts) {
				t.Errorf("format %d, %s: got %x, want %x; reused: %v", s.applied.Format, req.Action(), got, want, reused)
			}
		}
	}
}
