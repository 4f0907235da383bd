package queue

import (
	"testing"

	"sqsd/node/codec"
	"sqsd/wire"
)

func TestImportPreservesWhetherBackoffIsActive(t *testing.T) {
	tags := wire.Pairs{{Name: wire.RetryBackoffTag, Value: "5s"}}
	for name, attributes := range map[string]wire.Pairs{"inactive": nil, "active": {{Name: wire.AttrRetryBackoff, Value: "5s"}}} {
		s := newScript(t, map[string]bool{})
		s.format = byte(codec.Format6)
		s.apply(&wire.CreateQueueRequest{Caller: Importer, QueueName: name, Attributes: attributes, Tags: tags})
		s.apply(&wire.TagQueueRequest{QueueRef: wire.QueueRef{Caller: Importer, Name: name}, Tags: tags})
		q, _ := s.machine.names.Get(name)
		if isActive := q.backoff.Initial > 0; isActive != (attributes != nil) {
			t.Errorf("an %s tag is restored with the backoff %q", name, q.backoff)
		}
	}
}
