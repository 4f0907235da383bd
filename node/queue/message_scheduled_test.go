package queue

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"sqsd/node/codec"
	"sqsd/wire"
)

const weekSeconds = 7 * 24 * 60 * 60

func (s *workShard) allowDelays(upTo string) {
	s.must(&wire.TagQueueRequest{QueueRef: s.q, Tags: onePair(wire.MaxDelayTag, upTo)})
}

func forAWeek(body string) func() wire.NewMessage {
	return func() wire.NewMessage { return wire.NewMessage{MessageBody: body, DelaySeconds: wire.Int(weekSeconds)} }
}

// scheduledShard returns a shard whose queue has only messages that wait for a week.
func scheduledShard(t *testing.T, n int, body string) *workShard {
	s := &workShard{meter: meter{t: t, clock: goldenSent, rows: map[string]work{}}}
	s.restart()
	s.q = s.create(standardQueue)
	s.allowDelays("30d")
	s.send(n, forAWeek(body))
	return s
}

func (s *workShard) sum() Status {
	sum, _ := s.Total()
	return sum
}

func TestDeadLetterKeepsTheRetentionPeriodThatItsLongDelayStarted(t *testing.T) {
	s := scheduledShard(t, 1, "m")
	s.must(s.setting(wire.AttrRedrivePolicy, redriveTo(s.create("dead").Name, 1)))
	s.wait("", weekSeconds+60)
	s.receive(1, 0)
	s.receive(1, 0)
	if got := s.Oldest("dead"); got != goldenSent+weekSeconds*second {
		t.Errorf("the retention period runs from %d ms after the send", got-goldenSent)
	}
}

func TestMoveTaskLeavesScheduledMessages(t *testing.T) {
	s := scheduledShard(t, 3, "m")
	s.send(2, s.plain)
	s.must(&wire.StartMessageMoveTaskRequest{Source: s.q.Name, DestinationARN: arnOf(s.create("other"))})
	s.wait("", 10)
	if got, task := s.sum(), s.MoveTasks()[0]; got.Moved != 2 || got.Delayed != 3 || task.Status != wire.MoveTaskCompleted {
		t.Errorf("got %+v and the task %+v", got, task)
	}
}

func TestClockGuardsSeeTheExpiryOfScheduledMessages(t *testing.T) {
	const retention = 4 * 24 * 60 * 60
	if got, _ := scheduledShard(t, 1, "m").FirstExpiry(); got != goldenSent+(weekSeconds+retention)*second {
		t.Errorf("the first expiry is %d ms after the send", got-goldenSent)
	}
}

func TestEntryCopiesBoundedBytesOfScheduledMessages(t *testing.T) {
	s := scheduledShard(t, 40, strings.Repeat("m", 1<<20))
	s.Begin(Stamp{Time: s.clock + weekSeconds*second, Limits: DefaultLimits(), Format: newestFormat})
	if got := s.sum().Visible; got != 16+1 {
		t.Errorf("an entry and its step copied %d MiB", got)
	}
}

func TestRetriedBatchKeepsItsResultWhenTheLongestDelayChanges(t *testing.T) {
	for before, after := range map[string]string{"1d": "30d", "30d": "off"} {
		s := scheduledShard(t, 0, "")
		s.allowDelays(before)
		batch := s.sending(2, s.plain).(*wire.SendMessageBatchRequest)
		batch.Entries[0].DelaySeconds, batch.Attempt = wire.Int(weekSeconds), wire.Attempt{Call: 1, Number: 1}
		want, saved := s.must(batch), new(SavedSends)
		s.allowDelays(after)
		if err := codec.Read(codec.Append(nil, s.SaveSends(1)), saved); err != nil {
			t.Fatal(err)
		}
		s.restart()
		s.RestoreSends(saved)
		batch.Attempt.Number++
		if got, _ := s.OriginalResponse(batch); !reflect.DeepEqual(got, want) {
			t.Errorf("from %s to %s: got %+v, want %+v", before, after, got, want)
		}
	}
}

func TestKeyScanFindsAMessageThatEntersItsQueueMeanwhile(t *testing.T) {
	s := scheduledShard(t, 1000, "m")
	s.send(1, forAWeek(string(wire.EncryptedHeader{Size: 1}.Append(nil))+strings.Repeat("a", wire.KeyIDLength)))
	want, _ := scanKeys(s.Machine, false)
	var scan KeyScan
	s.ScanKeys(&scan)
	s.wait("", weekSeconds)
	for !scan.Done {
		s.ScanKeys(&scan)
	}
	if len(want) != 1 || !slices.Equal(scan.Found, want) {
		t.Errorf("found %v while it waited, and %v while it entered", want, scan.Found)
	}
}

func TestRepairKeepsScheduledMessagesWhicheverKeyIsLost(t *testing.T) {
	for _, key := range scheduledShard(t, 3, "m").disk.values.Keys() {
		s, want := scheduledShard(t, 3, "m"), 3
		s.disk.Delete([]byte(key))
		losses, err := Repair(&s.disk, Config{RepairFormat: codec.FormatLongDelays}, func() {})
		if err != nil {
			t.Fatal(err)
		}
		if IsMessage([]byte(key)) {
			want--
			if !losses[0].IsAmbiguous() {
				t.Error("a replay would trust the ordinals that follow a lost scheduled message")
			}
		}
		s.restart()
		s.clock += weekSeconds*second - 1
		s.must(&TickCommand{})
		waiting := s.sum().Delayed
		s.wait("", 1)
		if got := s.sum().Visible; waiting != want || got != want || s.Check() != nil {
			t.Errorf("without key %q, %d messages waited and %d became visible, want %d: %v", key, waiting, got, want, s.Check())
		}
	}
}

func TestScheduledMessagesAreReadOffTheLoop(t *testing.T) {
	for name, read := range map[string]func(*coldShard){
		"steps": (*coldShard).tick, "receives": (*coldShard).consume, "peek": coldReaders["peek"], "discard": coldReaders["discard"],
	} {
		t.Run(name, func(t *testing.T) {
			s := &coldShard{workShard: scheduledShard(t, coldBacklog, "m")}
			s.evict()
			if name != "discard" {
				s.clock += weekSeconds * second
			}
			read(s)
			s.checkStep()
			if s.background == 0 {
				t.Error("no cold message was read")
			}
		})
	}
}

func TestReceiveCopiesOnlyAsManyScheduledMessagesAsItAsksFor(t *testing.T) {
	s := scheduledShard(t, 2000, "m")
	s.Begin(Stamp{Time: s.clock + weekSeconds*second, Limits: DefaultLimits(), Format: newestFormat})
	before := s.sum().Delayed
	s.Apply(&wire.ReceiveMessageRequest{QueueRef: s.q, MaxNumberOfMessages: wire.Int(2)}, false)
	if got := before - s.sum().Delayed; got != 2 {
		t.Errorf("a receive of 2 messages ended %d delays", got)
	}
}

func TestMachineForBackupKnowsOfScheduledMessages(t *testing.T) {
	for n := range 2 {
		s := scheduledShard(t, n, "m")
		m, err := OpenForBackup(&s.disk, Config{})
		if err != nil || m.HasScheduled(s.q.Name) != (n > 0) {
			t.Errorf("it is wrong about %d messages; error %v", n, err)
		}
	}
}

func TestSmallScheduledMessagesAmongLargeOnesAreReadOffTheLoop(t *testing.T) {
	s := &coldShard{workShard: scheduledShard(t, 200, "m")}
	s.send(40, func() wire.NewMessage {
		return wire.NewMessage{MessageBody: strings.Repeat("m", 1<<20), DelaySeconds: wire.Int(2 * weekSeconds)}
	})
	s.evict()
	s.clock += weekSeconds * second
	s.tick()
	s.checkStep()
}
