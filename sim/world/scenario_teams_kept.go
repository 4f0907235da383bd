package world

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"sqsd/model"
	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// evictForQuota keeps an encrypted message in a quota for three. The message needs its key until the last of three more displaces it.
func (s *teamsScenario) evictForQuota() {
	const size = 100
	ref := refTo(quotaQueue)
	wantKept := func(want int) {
		s.pause()
		s.pause()
		got, ok := s.accept(&wire.PeekRequest{QueueRef: ref, Deleted: true}).Response.(*wire.PeekResponse)
		if ok && len(got.Messages) != want && !s.isInDoubt {
			s.world.findings.Tolerable(model.Live, quotaQueue, "the queue keeps %d messages, but its quota fits %d", len(got.Messages), want)
		}
	}

	s.setQuotas(fmt.Sprintf(`[{"prefix":%q,"maxBytes":%d}]`, quotaQueue, (quotaSends-1)*size))
	s.accept(&wire.CreateQueueRequest{QueueName: quotaQueue, Tags: wire.Pairs{
		{Name: wire.KeepDeletedTag, Value: "1h"}, {Name: wire.SizeLimitTag, Value: "0"},
	}})
	body := string(wire.EncryptedHeader{Size: size}.Append(nil)) + strings.Repeat("k", wire.KeyIDLength)
	s.accept(&wire.SendMessageRequest{QueueRef: ref, NewMessage: wire.NewMessage{MessageBody: body}})
	s.isInDoubt = s.consume(quotaQueue) == 0 || s.isInDoubt
	s.pause()
	s.findKey()

	for range quotaSends - 2 {
		s.accept(s.send(quotaQueue, size))
	}
	wantKept(1)
	s.accept(s.send(quotaQueue, size))
	wantKept(0)

	s.do(&wire.DeleteQueueRequest{QueueRef: ref})
	s.setQuotas("[]")
}

// findKey checks that some node knows that quotaQueue needs an encryption key.
func (s *teamsScenario) findKey() {
	isFound := false
	for _, p := range s.world.cluster() {
		mustSucceed(p, "encryption keys", func(ctx context.Context, at *process) error {
			uses, err := at.daemon.Host.KeysInUse(ctx, s.random.Chance(50))
			isFound = isFound || slices.ContainsFunc(uses, func(u queue.KeyUse) bool { return u.Queue == quotaQueue })
			return err
		})
	}
	if !isFound && !s.isInDoubt {
		engine.Violate(model.Durable, quotaQueue, "no node reports the encryption key that a kept message needs")
	}
}
