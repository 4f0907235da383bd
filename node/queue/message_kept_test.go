package queue

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sqsd/wire"
)

// newKeepingShard returns a shard with one empty queue, which keeps deleted messages for a period.
func newKeepingShard(t *testing.T, name, period string) *workShard {
	s := &workShard{meter: meter{t: t, clock: goldenSent, rows: map[string]work{}, covered: map[string]bool{}}}
	s.restart()
	s.q = s.create(name)
	s.tag(wire.KeepDeletedTag, period)
	t.Cleanup(func() {
		if err := s.Check(); err != nil {
			t.Error(err)
		}
	})
	return s
}

func (s *workShard) tag(name, value string) {
	s.must(&wire.TagQueueRequest{QueueRef: s.q, Tags: onePair(name, value)})
}

// sendBodies sends messages of one group in a FIFO queue, and of none in a standard queue.
func (s *workShard) sendBodies(bodies ...string) {
	for _, body := range bodies {
		m := wire.NewMessage{MessageBody: body}
		if wire.IsFIFO(s.q.Name) {
			m.MessageGroupID, m.MessageDeduplicationID = "g", s.unique()
		}
		s.must(&wire.SendMessageRequest{QueueRef: s.q, NewMessage: m})
	}
}

// consumeBodies sends and deletes messages, and then lets a second pass.
func (s *workShard) consumeBodies(bodies ...string) {
	s.sendBodies(bodies...)
	s.delete(s.receive(len(bodies), 30)...)
	s.wait("", 1)
}

func (s *workShard) peekKept(since, until wire.Time) []wire.PeekedMessage {
	return s.must(&wire.PeekRequest{QueueRef: s.q, Deleted: true, Since: since, Until: until}).(*wire.PeekResponse).Messages
}

func bodiesIn(messages []wire.PeekedMessage) string {
	var all []string
	for _, m := range messages {
		all = append(all, m.Message.Body[:1])
	}
	return strings.Join(all, "")
}

func (s *workShard) wantKept(want string) {
	s.t.Helper()
	if got := bodiesIn(s.peekKept(0, 0)); got != want {
		s.t.Errorf("the queue keeps %q, want %q", got, want)
	}
}

func (s *workShard) wantBatch(want string) {
	s.t.Helper()
	got := ""
	for _, m := range s.must(s.receiving(10, 1)).(*wire.ReceiveMessageResponse).Messages {
		got += m.Body
	}
	if got != want {
		s.t.Errorf("received %q, want %q", got, want)
	}
}

func (s *workShard) undeleting(messages []wire.PeekedMessage) *wire.UndeleteRequest {
	req := &wire.UndeleteRequest{QueueRef: s.q}
	for _, m := range messages {
		req.Messages = append(req.Messages, wire.MessageRef{Position: m.Position, ID: m.Message.MessageID})
	}
	return req
}

func (s *workShard) wantUndeleted(req *wire.UndeleteRequest, restored, refused int) {
	s.t.Helper()
	if got := s.must(req).(*wire.BatchResponse); len(got.Successful) != restored || len(got.Failed) != refused {
		s.t.Errorf("got %+v, want %d restored and %d refused", got, restored, refused)
	}
}

func TestKeptMessageShowsItsDelete(t *testing.T) {
	s := newKeepingShard(t, standardQueue, "1h")
	s.sendBodies("a")
	by := wire.Caller{Identity: "KEY", UserID: "shop", Address: netip.MustParseAddr("192.0.2.7")}
	s.must(&wire.DeleteMessageRequest{QueueRef: wire.QueueRef{Caller: by, Name: s.q.Name}, ReceiptHandle: s.receive(1, 30)[0]})

	kept := s.peekKept(0, 0)[0]
	for name, want := range map[string]string{
		wire.AttrDeletedAt: strconv.Itoa(int(s.clock)), wire.AttrDeletedBy: "shop", wire.AttrDeletedWith: "KEY",
		wire.AttrDeletedFrom: "192.0.2.7", "ApproximateReceiveCount": "1",
	} {
		if got, _ := kept.Message.Attributes.Get(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}

func TestPeekSelectsKeptMessagesByTime(t *testing.T) {
	s := newKeepingShard(t, standardQueue, "1h")
	for _, body := range []string{"a", "b", "c"} {
		s.consumeBodies(body)
	}
	if got := bodiesIn(s.peekKept(goldenSent+second, goldenSent+2*second)); got != "b" {
		t.Errorf("got %q, want b", got)
	}
}

func TestBurstOfDeletesIsNotSelectedByALaterTime(t *testing.T) {
	s := newKeepingShard(t, standardQueue, "1h")
	s.delete(s.inFlight(2*positionsPerMilli, s.plain)...)
	if got := s.peekKept(s.clock+1, 0); len(got) > 0 {
		t.Errorf("got %d messages that were deleted earlier", len(got))
	}
}

func TestUndeleteRestoresSendOrderOnce(t *testing.T) {
	for _, name := range onBoth {
		s := newKeepingShard(t, name, "1h")
		s.sendBodies("a", "b", "c")
		handles := s.receive(2, 30)
		s.delete(handles[1], handles[0])

		s.must(s.setting(wire.AttrPaused, "true"))
		req := s.undeleting(s.peekKept(0, 0))
		s.wantUndeleted(req, 2, 0)
		s.wantUndeleted(req, 0, 0)
		s.must(s.setting(wire.AttrPaused, "false"))

		s.execute(s.deleting(handles...)) // they are stale
		s.wantBatch("abc")
		s.wantKept("")
	}
}

func TestFIFOUndeleteNeedsAPauseAndAnIdleGroup(t *testing.T) {
	s := newKeepingShard(t, fifoQueue, "1h")
	s.consumeBodies("a")
	s.sendBodies("b")
	s.receive(1, 30)
	req := s.undeleting(s.peekKept(0, 0))
	if s.execute(req).Err == nil {
		t.Error("the queue accepted an undelete without a pause")
	}

	s.must(s.setting(wire.AttrPaused, "true"))
	s.wantUndeleted(req, 0, 1)
	s.wait("", 30)
	s.wantUndeleted(req, 1, 0)
}

func TestUndeleteBeyondTheRetentionPeriodWaitsForALongerOne(t *testing.T) {
	s := newKeepingShard(t, standardQueue, "1h")
	s.must(s.setting(wire.AttrMessageRetentionPeriod, 60))
	s.consumeBodies("a")
	s.wait("", 60)

	req := s.undeleting(s.peekKept(0, 0))
	s.wantUndeleted(req, 0, 1)
	s.must(s.setting(wire.AttrMessageRetentionPeriod, 600))
	s.wantUndeleted(req, 1, 0)
}

func TestShorterPeriodAffectsOnlyLaterDeletes(t *testing.T) {
	s := newKeepingShard(t, standardQueue, "1h")
	s.consumeBodies("a")
	s.tag(wire.KeepDeletedTag, "1m")
	s.consumeBodies("b")
	s.must(&wire.UntagQueueRequest{QueueRef: s.q, TagKeys: wire.Names{wire.KeepDeletedTag}})
	s.consumeBodies("c")

	s.wantKept("ab")
	s.wait("", 3500)
	s.wantKept("a")
	s.wait("", 100)
	s.wantKept("")
}

func TestLongerPeriodExtendsKeptMessages(t *testing.T) {
	s := newKeepingShard(t, standardQueue, "1m")
	s.consumeBodies("a")
	s.tag(wire.KeepDeletedTag, "1h")
	s.wait("", 3500)
	s.wantKept("a")
}

func TestPurgeErasesKeptMessages(t *testing.T) {
	s := newKeepingShard(t, standardQueue, "1h")
	s.consumeBodies("a")
	s.must(&wire.PurgeQueueRequest{QueueRef: s.q})
	s.wantKept("")
}

func TestEvictionRemovesOnlyTheOldestThatExceedItsLimit(t *testing.T) {
	s := newKeepingShard(t, standardQueue, "1h")
	for _, letter := range []string{"a", "b", "c"} {
		s.consumeBodies(strings.Repeat(letter, minSpanBytes))
	}
	if cmd, _ := s.Eviction(s.q.Name, 3*minSpanBytes); cmd != nil {
		t.Errorf("got %+v within the limit", cmd)
	}

	cmd, _ := s.Eviction(s.q.Name, 2*minSpanBytes)
	s.must(cmd)
	s.wantKept("bc")

	for since, want := range map[wire.Time]wire.Time{goldenSent: goldenSent, goldenSent + 1: 0} {
		page := s.must(&wire.PeekRequest{QueueRef: s.q, Deleted: true, Since: since}).(*wire.PeekResponse)
		if page.EvictedThrough != want {
			t.Errorf("since %d: the peek reports evictions through %d, want %d", since, page.EvictedThrough, want)
		}
	}
}

func TestRepairKeepsTheReadableKeptMessages(t *testing.T) {
	s := newKeepingShard(t, standardQueue, "1h")
	s.consumeBodies("a", "b")
	q, _ := s.names.Get(s.q.Name)
	s.disk.Delete(q.keptKey(nil, s.peekKept(0, 0)[0].Position))

	s.Machine, _ = repaired(t, &s.disk, s.config)
	s.wantUndeleted(s.undeleting(s.peekKept(0, 0)), 1, 0)
	s.wantBatch("b")
}

func TestReplayReportsAnUndeleteOfALostMessage(t *testing.T) {
	s := newKeepingShard(t, standardQueue, "1h")
	s.consumeBodies("a")
	kept := s.peekKept(0, 0)
	q, _ := s.names.Get(s.q.Name)
	s.disk.Delete(q.keptKey(nil, kept[0].Position))

	var replay Replay
	s.Machine, replay.Corrupt = repaired(t, &s.disk, s.config)
	replay.Watch(s.Machine)
	s.wantUndeleted(s.undeleting(kept), 0, 0)
	if len(replay.Corrupt) != 1 || replay.Corrupt[0].Lost != 1 {
		t.Errorf("got %+v, want one lost message", replay.Corrupt)
	}
}

// In the original run, this delete had a stale handle, and a later one took effect.
func TestReplayUndeletesAMessageThatItHasDeletedAtAnotherTime(t *testing.T) {
	s := newKeepingShard(t, standardQueue, "1h")
	replay := Replay{Corrupt: []Corruption{{Queue: s.q.Name, Lost: 1}}}
	replay.Watch(s.Machine)
	s.consumeBodies("a")

	undelete := s.undeleting(s.peekKept(0, 0))
	undelete.Messages[0].Position = firstPositionAt(s.clock)
	s.wantUndeleted(undelete, 1, 0)
	s.wantBatch("a")
}

func TestReplayIgnoresARetriedDeleteOfAnUndeletedMessage(t *testing.T) {
	s := newKeepingShard(t, standardQueue, "1h")
	s.sendBodies("a")
	retry := &wire.DeleteMessageRequest{QueueRef: s.q, ReceiptHandle: s.receive(1, 30)[0]}
	s.must(retry)
	s.wantUndeleted(s.undeleting(s.peekKept(0, 0)), 1, 0)

	replay := Replay{Corrupt: []Corruption{{Queue: s.q.Name, Lost: 1}}}
	replay.Note(s.Machine, Stamp{Seed: [16]byte{1}}, retry) // another entry than that of the receive
	if erased, err := replay.ApplyMissedDeletes(&s.disk); erased || err != nil || len(replay.deletes) != 1 {
		t.Errorf("erased: %t, of %d missed deletes, error %v", erased, len(replay.deletes), err)
	}
}

// In the original run, the group was idle: the receive took a message that the corruption has since destroyed.
func TestReplayUndeletesIntoABusyGroupOfACorruptQueue(t *testing.T) {
	s := newKeepingShard(t, fifoQueue, "1h")
	s.consumeBodies("a")
	s.sendBodies("b")

	replay := Replay{Corrupt: []Corruption{{Queue: s.q.Name, Lost: 1}}}
	replay.Watch(s.Machine)
	s.receive(1, 30)
	s.must(s.setting(wire.AttrPaused, "true"))
	s.wantUndeleted(s.undeleting(s.peekKept(0, 0)), 1, 0)

	s.must(s.setting(wire.AttrPaused, "false"))
	s.wait("", 30)
	s.wantBatch("ab")
}

func TestKeyScanFindsTheKeysOfKeptMessages(t *testing.T) {
	s := newKeepingShard(t, "q0", "1h")
	s.consumeBodies(string(wire.EncryptedHeader{Size: 1}.Append(nil)) + strings.Repeat("a", wire.KeyIDLength))
	for _, sample := range []bool{false, true} {
		if found, _ := scanKeys(s.Machine, sample); !slices.Equal(found, []KeyUse{keyUse("a", 0)}) {
			t.Errorf("sample %t: found %v", sample, found)
		}
	}
}

func TestDeleteOfAKeptMessageWeighsItsSize(t *testing.T) {
	s := newKeepingShard(t, standardQueue, "1h")
	s.sendBodies(strings.Repeat("a", 100_000))
	req := s.deleting(s.receive(1, 30)...)
	if bytes, cost := s.KeptWork(req, s.clock+10*second); bytes != 100_000 || cost != 100_000 {
		t.Errorf("got %d bytes and a read cost of %d", bytes, cost)
	}
}

func TestFIFOQueueCanRedeliverAlone(t *testing.T) {
	s := newKeepingShard(t, fifoQueue, "off")
	s.tag(wire.RedeliveryTag, wire.RedeliverAlone)
	s.sendBodies("a", "b")
	s.wantBatch("ab")
	s.wait("", 1)
	s.wantBatch("a")
}

func TestPeekShowsWhenADeadLetterArrived(t *testing.T) {
	m, _ := filled(t)
	for _, seen := range peek(m, "a", 0, 100).Messages {
		want := map[string]string{"arrival": "2500"}[seen.Message.Body]
		if got, _ := seen.Message.Attributes.Get(wire.AttrDeadLetteredAt); got != want {
			t.Errorf("%s: got %q, want %q", seen.Message.Body, got, want)
		}
	}
}

func keptRows(s *workShard) {
	s.tag(wire.KeepDeletedTag, "1h")
	s.row("peek at the oldest kept messages", succeeds, &wire.PeekRequest{QueueRef: s.q, Deleted: true})
	s.clock += second
	s.row("delete and keep", succeeds, s.deleting(s.inFlight(10, s.plain)...))
	page := s.row("peek at kept messages", succeeds, &wire.PeekRequest{QueueRef: s.q, Deleted: true, Since: s.clock})

	s.must(s.setting(wire.AttrPaused, "true"))
	undelete := s.undeleting(page.(*wire.PeekResponse).Messages[:5])
	s.query("KeptWork", undelete, s.clock)
	s.row("undelete", succeeds, undelete)

	s.query("Eviction", s.q.Name, 0)
	evict, _ := s.Eviction(s.q.Name, 0)
	s.row("evict", succeeds, evict)
}
