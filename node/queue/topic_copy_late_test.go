package queue

import (
	"strings"
	"testing"

	"sqsd/wire"
)

// limitedSubscriber is a queue on shard 1 with space for three copies.
type limitedSubscriber struct{ *fanOutCluster }

// newCaughtUpSubscriber returns a subscriber that has just received the 20 copies of an outage.
func newCaughtUpSubscriber(t *testing.T) limitedSubscriber {
	s := limitedSubscriber{newFanOutCluster(t)}
	s.subscribe("other")
	for range 20 {
		s.publish(1)
	}
	s.wantRefused(0)
	s.open(1) // a restart or another leader must decide alike
	return s
}

func (s limitedSubscriber) publish(n int) {
	s.now += second / 10
	for range n {
		s.apply(0, publishOf(strings.Repeat("x", 100)))
	}
}

// wantRefused delivers the pending copies one by one.
func (s limitedSubscriber) wantRefused(want int) {
	s.t.Helper()
	refused := 0
	for s.shards[0].Transfers() > 0 {
		cmd := s.shards[0].NextTransfers(1|copyLane, 1)
		s.shards[1].RefuseExcess(cmd, 300, s.now)
		got := s.apply(1, cmd).(*AcceptResponse)
		if s.apply(0, &SettleCommand{To: cmd.To, First: got.First, Outcomes: got.Outcomes}); got.Outcomes[0].IsRejected() {
			refused++
		}
	}
	if refused != want {
		s.t.Fatalf("the queue refused %d copies, want %d", refused, want)
	}
}

func (s limitedSubscriber) consume(n int) {
	ref := testRef
	ref.Name = "other"
	for range n {
		got := s.apply(1, &wire.ReceiveMessageRequest{QueueRef: ref}).(*wire.ReceiveMessageResponse)
		s.apply(1, &wire.DeleteMessageRequest{QueueRef: ref, ReceiptHandle: got.Messages[0].ReceiptHandle})
	}
}

func TestFastConsumerLosesNoCopiesAfterOutage(t *testing.T) {
	s := newCaughtUpSubscriber(t)
	for range 20 {
		s.publish(2)
		s.wantRefused(0)
		s.consume(3)
	}
}

func TestQueueSizeLimitExcludesLateCopies(t *testing.T) {
	s := newCaughtUpSubscriber(t)
	s.publish(10)
	s.wantRefused(7)
}

func TestQueueSizeLimitIsRestoredAfterLateCopiesAreConsumed(t *testing.T) {
	s := newCaughtUpSubscriber(t)
	s.consume(20)
	s.open(1)
	s.publish(10)
	s.wantRefused(7)
}

func TestCopyAfterLateCopyInSameBatchCountsAsLate(t *testing.T) {
	s := newCaughtUpSubscriber(t)
	s.publish(4)
	s.wantRefused(1)
	for range 5 {
		s.publish(1)
	}
	cmd := s.shards[0].NextTransfers(1|copyLane, 1<<20)
	if s.shards[1].RefuseExcess(cmd, 300, s.now); cmd.Transfers[4].IsRefused() {
		t.Error("the full queue refused the last copy of the backlog")
	}
}

func TestLateCopyDetectionIsIndependentOfClockOffset(t *testing.T) {
	for _, offset := range []wire.Time{0, 400, -400, 86_400 * second} {
		for _, delay := range []struct{ atSource, inTransit wire.Time }{{10, 10}, {300, 0}, {0, 300}, {150, 150}} {
			s := limitedSubscriber{newFanOutCluster(t)}
			s.subscribe("other")
			s.publish(3)
			s.wantRefused(0)
			measured := Timing{Sent: s.now}.NextOffset(s.now+1+offset, s.now+2)
			s.publish(1)
			cmd := s.shards[0].NextTransfers(1|copyLane, 1)
			cmd.Timing = Timing{Sent: s.now + delay.atSource, Offset: measured}
			s.shards[1].RefuseExcess(cmd, 300, cmd.Timing.Sent+delay.inTransit+offset)
			if got, want := cmd.Transfers[0].IsRefused(), delay.atSource+delay.inTransit < lateAfter; got != want {
				t.Errorf("offset %d, delay %+v: refused = %t, want %t", offset, delay, got, want)
			}
		}
	}
}

func TestClockOffsetIgnoresSlowRoundTrip(t *testing.T) {
	if got := (Timing{Sent: 1000, Offset: 40}).NextOffset(4040, 6000); got != 40 {
		t.Errorf("the offset is %d, want 40", got)
	}
}

func TestClockOffsetIgnoresRoundTripSpanningClockCorrection(t *testing.T) {
	for _, applied := range []wire.Time{1050, 1240} { // after and before the correction
		if got := (Timing{Sent: 1200, Offset: 40}).NextOffset(applied, 1010); got != 40 {
			t.Errorf("applied at %d: the offset is %d, want 40", applied, got)
		}
	}
}

func TestOverflowReturnsIfItsDeadLetterQueueIsMissing(t *testing.T) {
	s := limitedSubscriber{newFanOutCluster(t)}
	s.subscribe("other", deadLettersTo("near"))
	for _, body := range []string{"fills the queue", "overflows"} {
		s.apply(0, publishOf(body))
		s.want["other"] = append(s.want["other"], body)
		for s.shards[0].Transfers() > 0 {
			cmd := s.shards[0].NextTransfers(1|copyLane, 1)
			s.shards[1].RefuseExcess(cmd, 1, s.now)
			cmd.KeepOverflow()
			got := s.apply(1, cmd).(*AcceptResponse)
			s.checkBackup()
			s.apply(0, &SettleCommand{To: cmd.To, First: got.First, Outcomes: got.Outcomes})
			s.checkBackup()
		}
	}

	if got, want := s.copiesOf("other"), (Copies{Delivered: 2, Refusal: Full, RefusedAt: s.now}); got != want {
		t.Errorf("the subscription counts %+v, want %+v", got, want)
	}
}
