package repository

import (
	"bytes"
	"flag"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"sqsd/node/backup"
	"sqsd/node/queue"
	"sqsd/wire"
)

var scheduledMessages = flag.Int("scheduled", 3000, "the number of delayed messages in TestLongDelaysSurvive")

const hour, month wire.Time = 3600_000, 30 * 24 * 3600_000

// calendar sends and consumes messages, and knows when each is due. A body is an index of due.
type calendar struct {
	*shard
	due      []wire.Time
	received []bool
}

func newCalendar(t *testing.T) *calendar {
	c := &calendar{shard: newShard(t)}
	c.do(&wire.CreateQueueRequest{QueueName: "plain", Tags: wire.Pairs{{Name: wire.MaxDelayTag, Value: "30d"}}})
	return c
}

func (c *calendar) sendDelayed(delays ...wire.Time) {
	batch := &wire.SendMessageBatchRequest{QueueRef: ref("plain")}
	for _, delay := range delays {
		m := wire.NewMessage{MessageBody: strconv.Itoa(len(c.due)), DelaySeconds: wire.Int(int32(delay / 1000))}
		batch.Entries = append(batch.Entries, wire.SendMessageBatchEntry{NewMessage: m})
		c.due, c.received = append(c.due, c.now+delay), append(c.received, false)
	}
	c.do(batch)
}

// sendMixed alternates n long delays with as many ordinary messages.
func (c *calendar) sendMixed(n int) {
	random := rand.New(c.random)
	long := func() wire.Time { return month - 1000*wire.Time(random.Int64N(int64(month/1000-wire.MaxDelaySeconds))) }
	for range n / 5 {
		c.sendDelayed(long(), 0, long(), 0, long(), 0, long(), 0, long(), 0)
	}
}

// pass lets time pass. A consumer empties the queue every six hours, and must get exactly the messages that are due.
func (c *calendar) pass(d wire.Time) {
	for range d / (6 * hour) {
		for range 36 {
			c.now += hour / 6
			c.sendDelayed(0)
		}
		due, oldest := 0, wire.Forever
		for i, at := range c.due {
			if at <= c.now && !c.received[i] {
				due, oldest = due+1, min(oldest, at)
			}
		}
		if got := c.m.Oldest("plain"); got != oldest {
			c.t.Fatalf("at %d the oldest message is from %d, want %d", c.now, got, oldest)
		}
		if got := c.consume(); got != due || c.m.Oldest("plain") != 0 {
			c.t.Fatalf("at %d, received %d of %d messages, after which the oldest is from %d", c.now, got, due, c.m.Oldest("plain"))
		}
	}
}

func (c *calendar) consume() (n int) {
	for {
		got := c.do(&wire.ReceiveMessageRequest{QueueRef: ref("plain"), MaxNumberOfMessages: wire.Int(10)}).(*wire.ReceiveMessageResponse)
		if len(got.Messages) == 0 {
			return n
		}
		remove := &wire.DeleteMessageBatchRequest{QueueRef: ref("plain")}
		for _, m := range got.Messages {
			i, _ := strconv.Atoi(m.Body)
			if c.received[i] || c.now < c.due[i] {
				c.t.Fatalf("message %d is due at %d, and was received at %d (again: %t)", i, c.due[i], c.now, c.received[i])
			}
			c.received[i], n = true, n+1
			remove.Entries = append(remove.Entries, wire.DeleteMessageBatchEntry{ReceiptHandle: m.ReceiptHandle})
		}
		c.do(remove)
	}
}

func (c *calendar) successor(number uint32) *shard {
	next := newShard(c.t)
	next.now, next.dir, next.random, next.config.Shard = c.now, c.dir, c.random, number
	next.open(next.disk.Content)
	return next
}

// split moves the queue to shard 1. Messages arrive and become due during the copy.
func (c *calendar) split() {
	c.config.ShardOf = func(string) uint32 { return 0 }
	c.config.NextShard = func(_ string, shard uint32) uint32 { return shard + 1 }
	c.open(c.disk.Content)
	child := c.successor(1)
	c.do(&queue.SplitCommand{Shards: 2, Migrate: true})
	c.do(&queue.CopyCommand{QueueName: "plain"})
	chunk := new(queue.IngestCommand)
	for i := 0; !chunk.IsFinal(); i++ {
		if i == 5 {
			c.sendMixed(10)
			c.pass(6 * hour)
			c.do(&queue.FreezeCommand{})
		}
		chunk, _ = c.m.NextChunk(chunk.Until, 4**scheduledMessages)
		child.now = c.now
		child.do(chunk)
	}
	c.shard = child
}

// restore continues with a new shard that has imported a point.
func (c *calendar) restore(p *Point) {
	var file bytes.Buffer
	must(c.t, p.Extract(c.dir, &file))
	c.shard = c.successor(0)
	batch := &queue.AcceptCommand{From: 1}
	flush := func() {
		c.do(batch)
		batch.First, batch.Transfers = batch.First+uint64(len(batch.Transfers)), nil
	}
	_, err := backup.Read(&file, backup.Visitor{
		Queue: func(q *queue.BackupQueue) error {
			c.do(&wire.CreateQueueRequest{Caller: queue.Importer, QueueName: q.Name, Attributes: q.Attributes, Tags: q.Tags})
			return nil
		},
		Message: func(m *queue.BackupMessage) error {
			if len(batch.Transfers) == queue.ImportBatch {
				flush()
			}
			transfer, err := m.Transfer()
			batch.Transfers = append(batch.Transfers, transfer)
			return err
		},
	})
	must(c.t, err)
	flush()
}

// "make long-delays" runs this test with a million messages.
func TestLongDelaysSurviveRestartSplitAndIncrementalRestore(t *testing.T) {
	c := newCalendar(t)
	c.sendMixed(*scheduledMessages)
	c.pass(24 * hour)
	c.open(c.disk.Content)
	c.pass(24 * hour)
	c.add()
	c.split()
	c.pass(72 * hour) // beyond the retention period
	must(t, c.m.Check())
	c.sendMixed(10)
	c.bodies = 0
	increment := c.add()
	if c.bodies > 100 {
		t.Errorf("the incremental backup read %d bodies for 30 new messages", c.bodies)
	}
	c.wantCurrent(increment)
	c.now += 24 * hour // some delays end before the restore
	c.restore(increment)
	c.pass(month)
	must(t, c.m.Check())
	if i := slices.Index(c.received, false); i >= 0 {
		t.Errorf("message %d was never received", i)
	}
	t.Logf("received %d messages, each once and on time", len(c.due))
}

func TestScheduledMessageDoesNotVouchForOthersAfterARollback(t *testing.T) {
	c := newCalendar(t)
	c.sendDelayed(month)
	image := c.disk.Clone()
	c.send("plain", 5)
	c.add()
	c.open(image)
	c.send("plain", 5)
	c.wantCurrent(c.add())
}

func TestBackupKeepsTheDelayOfAnOverdueMessage(t *testing.T) {
	c := newCalendar(t)
	c.sendDelayed(slices.Repeat([]wire.Time{month}, 1200)...) // more than one entry ends
	c.now += month
	c.do(&queue.TickCommand{})
	point := c.add()
	c.wantCurrent(point)
	c.restore(point)
	c.pass(6 * hour)
}
