package queue

import (
	"testing"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

func (s busyShard) passIn(format codec.Format, d wire.Time) {
	s.Flush()
	s.Begin(Stamp{Time: s.now + d, Limits: DefaultLimits(), Format: byte(format)})
}

func (s busyShard) finish(m wire.Message) {
	s.Apply(&wire.DeleteMessageRequest{QueueRef: testRef, ReceiptHandle: m.ReceiptHandle}, false)
}

func (s busyShard) changeTo(m wire.Message, seconds int32) {
	req := &wire.ChangeMessageVisibilityRequest{QueueRef: testRef, ReceiptHandle: m.ReceiptHandle, VisibilityTimeout: wire.Int(seconds)}
	s.Apply(req, false)
}

// holdFive gives a tenant a backlog, of which consumers hold five messages.
func (s busyShard) holdFive(tenant string) []wire.Message {
	s.fill("a", 10, wire.NewMessage{MessageBody: "slow", MessageGroupID: tenant})
	return s.receive("a", 5, 30)
}

// wantWait checks how many quick jobs of another tenant precede the next slow one, which stays held.
func (s busyShard) wantWait(want int) {
	s.t.Helper()
	s.fill("a", want+2, wire.NewMessage{MessageBody: "quick", MessageGroupID: "quick"})
	got := 0
	for m := s.receive("a", 1, 30)[0]; m.Body == "quick"; m = s.receive("a", 1, 30)[0] {
		s.finish(m)
		got++
	}
	if got != want {
		s.t.Errorf("the slow tenant waited for %d deliveries, want %d", got, want)
	}
}

func TestTenantWaitsForWhatItStillHolds(t *testing.T) {
	for _, c := range []struct {
		name string
		then func(busyShard, wire.Message)
		want int
	}{
		{"heartbeat", func(s busyShard, m wire.Message) { s.changeTo(m, 60) }, 300},
		{"delete", busyShard.finish, 200},
		{"discard", func(s busyShard, m wire.Message) {
			s.Apply(&wire.DiscardRequest{QueueRef: testRef, Messages: []wire.MessageRef{{Position: 1, ID: m.MessageID}}}, false)
		}, 200},
		{"backoff", func(s busyShard, m wire.Message) {
			s.Apply(&wire.TagQueueRequest{QueueRef: testRef, Tags: wire.Pairs{{Name: wire.RetryBackoffTag, Value: "10s"}}}, false)
			s.changeTo(m, 0)
		}, 200},
		{"all timeouts end", func(s busyShard, _ wire.Message) { s.pass(30 * second) }, 0},
	} {
		for _, tenant := range []string{"slow", ""} {
			t.Run(c.name+"/"+tenant, func(t *testing.T) {
				s := newBusyShard(t)
				c.then(s, s.holdFive(tenant)[0])
				s.wantWait(c.want)
			})
		}
	}
}

func TestMessagesHeldBeforeAnUpgradeCountFromTheNextTurn(t *testing.T) {
	s := busyShard{openMachine(t), t}
	s.passIn(codec.Format7, second)
	s.holdFive("slow")
	s.passIn(codec.FormatTenantWaits, second)
	s.wantWait(0)
	s.wantWait(400)
}

func TestRepairCountsOnlySurvivingHolds(t *testing.T) {
	store := newMemoryStore()
	s := busyShard{t: t}
	s.Machine, _ = repaired(t, store, Config{})
	s.pass(second)
	s.holdFive("slow")
	s.Flush()
	q, _ := s.names.Get("a")
	store.Delete(keys.Numbered(nil, q.keyspace, keys.Message, 1))

	s.Machine, _ = repaired(t, store, Config{})
	s.pass(second)
	s.wantWait(0) // a repair assigns new turns
	s.wantWait(300)
}

func (s busyShard) share(value string) {
	s.Apply(&wire.CreateQueueRequest{QueueName: testRef.Name}, false)
	req := &wire.TagQueueRequest{QueueRef: testRef, Tags: wire.Pairs{{Name: wire.FairShareTag, Value: value}}}
	if result := s.Apply(req, false); result.Err != nil {
		s.t.Fatal(result.Err)
	}
}

func TestTenantsThatShareDeliveriesDoNotWait(t *testing.T) {
	for _, tenant := range []string{"slow", ""} {
		s := newBusyShard(t)
		s.share("deliveries")
		s.holdFive(tenant)
		s.wantWait(0)
		s.wantWait(1)
	}
}

func TestSharingDeliveriesEndsTheCurrentWaits(t *testing.T) {
	for _, tenant := range []string{"slow", ""} {
		s := newBusyShard(t)
		s.holdFive(tenant)
		s.fill("a", 1, wire.NewMessage{MessageBody: "quick", MessageGroupID: "quick"})
		s.share("deliveries")
		s.wantWait(1)
		s.wantWait(1)
	}
}

func TestSharingConsumersAgainCountsFromTheNextTurn(t *testing.T) {
	s := newBusyShard(t)
	s.share("deliveries")
	s.holdFive("slow")
	s.share("consumers")
	s.wantWait(0)
	s.wantWait(400)
}

func TestFairShareTagOfAnOlderFormatStaysInactive(t *testing.T) {
	s := busyShard{openMachine(t), t}
	s.passIn(codec.FormatTenantWaits, second)
	s.share("deliveries")
	s.passIn(codec.Format9, second)
	s.holdFive("slow")
	s.wantWait(300)
}

func (s busyShard) waitingTenantHolds() (held int) {
	s.Statuses("", func(status Status) bool {
		held = max(held, status.WaitingTenantHolds)
		return true
	})
	return held
}

func TestStatusReportsATenantThatOthersKeepPassing(t *testing.T) {
	for _, tenant := range []string{"slow", ""} {
		s := newBusyShard(t)
		want := func(held int, when string) {
			if got := s.waitingTenantHolds(); got != held {
				t.Errorf("tenant %q, %s: the status reports %d held messages, want %d", tenant, when, got, held)
			}
		}
		s.holdFive(tenant)
		s.fill("a", 100, wire.NewMessage{MessageBody: "quick", MessageGroupID: "quick"})
		want(0, "before any delivery has passed it")

		for range 60 {
			s.finish(s.receive("a", 1, 30)[0])
		}
		want(5, "after 60 deliveries")

		s.share("deliveries")
		want(0, "with the setting")
	}
}
