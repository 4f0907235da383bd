package recorded

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/store"
	"sqsd/wire"
)

// TestRecordedLogs replays the logs in node/queue/testdata/logs. Each entry must have the results and leave the state that it did in the
// release that recorded it. The shard must then work in the newest format.
//
// Never record a file again to make this test pass: data directories hold such logs, and would open with other messages.
//
// The code of release 0.8.0 recorded formats 1 to 9, with this package. A file with a seed in its name is the beginning of a shard's log in
// a run that passed the checks of that release's simulator, whose specification had the rules of all those formats. Its nodes began with
// the format in the name. The commands of the other files were written to reach the rules that those runs missed. Each later release
// records its own format with TestRecordLogs in package world. TestEveryOldRuleIsPinned in sim/mutants/auto checks that no rule is missed.
func TestRecordedLogs(t *testing.T) {
	paths, _ := filepath.Glob("../testdata/logs/*.gz") // the pattern is valid
	isRecorded := map[codec.Format]bool{}
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			log := readLog(t, path)
			replay := log.Replay()
			for i, entry := range log.Entries {
				if digest, err := replay.Apply(entry); err != nil || digest != log.Digests[i] {
					t.Fatalf("entry %d (%s) has digest %08x, want %08x; error: %v", i, describe(entry), digest, log.Digests[i], err)
				}
			}
			isRecorded[replay.Machine.Format()] = true

			s := shard{T: t, Machine: replay.Machine}
			s.begin(0) // upgrades the shard
			s.check()
			s.drain()
		})
	}

	for format := codec.OldestFormat; format <= codec.ServedFormat && !t.Failed(); format++ {
		if !isRecorded[format] {
			t.Errorf("no log ends in format %d", format)
		}
	}
}

func readLog(t *testing.T, path string) *Log {
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	log, err := Read(file)
	if err != nil {
		t.Fatal(err)
	}
	return log
}

// describe names an entry's format and commands.
func describe(entry []byte) string {
	header, raw, _ := store.ReadEntry(entry, codec.NewestFormat)
	commands, _ := store.DecodeCommands(raw)
	text := "format " + strconv.Itoa(int(header.Format))
	for _, cmd := range commands {
		text += ", " + cmd.Action() + " " + cmd.Resource().Name
	}
	return text
}

// shard continues a replayed log in the newest format.
type shard struct {
	*testing.T
	*queue.Machine
	entries uint64
}

// begin ends the current entry, and starts another some time later.
func (s *shard) begin(after wire.Time) {
	s.Flush()
	s.entries++
	stamp := queue.Stamp{Time: s.Now() + after, Limits: queue.DefaultLimits(), Format: byte(codec.NewestFormat)}
	binary.BigEndian.PutUint64(stamp.Seed[:], s.entries)
	s.Begin(stamp)
}

func (s *shard) mustApply(cmd wire.Request) wire.Response {
	result := s.Apply(cmd, true)
	if result.Err != nil {
		s.Fatalf("%s %s: %v; the machine's error: %v", cmd.Action(), cmd.Resource().Name, result.Err, s.Err())
	}
	return result.Response
}

func (s *shard) check() {
	s.Flush()
	if err := s.Check(); err != nil {
		s.Fatal(err)
	}
}

// queues returns the queues that the shard serves, which excludes one that a split has frozen.
func (s *shard) queues() (all []queue.Status) {
	s.Statuses("", func(q queue.Status) bool {
		if s.Place(&wire.GetQueueURLRequest{QueueName: q.Name}) == queue.Here {
			all = append(all, q)
		}
		return true
	})
	return all
}

// drain receives and deletes every message. None may expire instead, so a message that no receive can reach fails the test.
func (s *shard) drain() {
	s.begin(0)
	for _, q := range s.queues() {
		s.mustApply(&wire.SetQueueAttributesRequest{QueueRef: wire.QueueRef{Name: q.Name}, Attributes: wire.Pairs{
			{Name: wire.AttrMessageRetentionPeriod, Value: strconv.Itoa(wire.MaxRetentionSeconds)},
			{Name: wire.AttrRedrivePolicy},
			{Name: wire.AttrPaused, Value: "false"},
		}})
	}
	s.TakeExpired()

	hasMessages := func(q queue.Status) bool { return q.Visible+q.InFlight+q.Delayed > 0 }
	for wait := wire.Time(1); slices.ContainsFunc(s.queues(), hasMessages) || len(s.TransferTargets()) > 0; wait *= 2 {
		if wait > wire.MaxRetentionSeconds*1000 {
			s.Fatalf("messages are left in %+v, or in the outboxes for %v", s.queues(), s.TransferTargets())
		}

		s.begin(wait)
		if s.settleTransfers()+s.consume() > 0 {
			wait = 1
		}
	}

	s.check()
	if n, name := s.TakeExpired(); n > 0 {
		s.Errorf("%d messages expired before a receive returned them, the last one in %s", n, name)
	}
	for _, q := range s.queues() {
		if q.Bytes != 0 {
			s.Errorf("the empty queue %s has a size of %d bytes", q.Name, q.Bytes)
		}
	}
}

// settleTransfers accepts the next batch of each outbox, and returns the number of messages in them.
func (s *shard) settleTransfers() (n int) {
	for _, to := range s.TransferTargets() {
		if batch := s.NextTransfers(to, 1<<20); batch != nil {
			accepted := slices.Repeat([]queue.Outcome{queue.Accepted}, len(batch.Transfers))
			s.mustApply(&queue.SettleCommand{To: batch.To, First: batch.First, Outcomes: accepted})
			n += len(accepted)
		}
	}
	return n
}

// consume receives from each queue once, deletes the messages, and returns their number.
func (s *shard) consume() (n int) {
	for _, q := range s.queues() {
		ref := wire.QueueRef{Name: q.Name}
		receive := &wire.ReceiveMessageRequest{QueueRef: ref, MaxNumberOfMessages: wire.Int(10), VisibilityTimeout: wire.Int(30)}
		for _, message := range s.mustApply(receive).(*wire.ReceiveMessageResponse).Messages {
			s.mustApply(&wire.DeleteMessageRequest{QueueRef: ref, ReceiptHandle: message.ReceiptHandle})
			n++
		}
	}
	return n
}
