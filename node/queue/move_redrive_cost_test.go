package queue

import (
	"fmt"
	"slices"
	"testing"

	"sqsd/node/codec"
	"sqsd/wire"
)

// countingStore counts the records that are read.
type countingStore struct {
	Store
	read int
}

func (s *countingStore) Get(key []byte) ([]byte, error) {
	s.read++
	return s.Store.Get(key)
}

func (s *countingStore) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	return s.Store.Scan(lo, hi, func(key, value []byte) bool {
		s.read++
		return f(key, value)
	})
}

// costs is a machine with a FIFO queue that counts the records read by each command.
type costs struct {
	*Machine
	store *countingStore
	at    wire.Time
}

func newCosts(t *testing.T) *costs {
	store := &countingStore{Store: newMemoryStore()}
	m, err := Open(store, Config{ShardOf: elsewhere})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := m.Check(); err != nil {
			t.Error(err)
		}
	})
	c := &costs{m, store, 1000}
	c.apply(createFIFO())
	return c
}

// apply returns how many records an entry with a command reads.
func (c *costs) apply(cmd wire.Request) int {
	before := c.store.read
	c.Begin(Stamp{Time: c.at, Limits: DefaultLimits(), Format: byte(codec.Format2)})
	c.Apply(cmd, false)
	c.Flush()
	return c.store.read - before
}

// redrive starts a task that moves all messages to a queue of another shard.
func (c *costs) redrive() {
	c.apply(&wire.StartMessageMoveTaskRequest{Source: fifoRef.Name, DestinationARN: wire.QueueARN("r", "0", "elsewhere")})
}

// step advances the clock to the task's next step, and returns the messages moved and the records read.
func (c *costs) step() (moved, read int) {
	c.at += 100
	before := c.outboxes.transfers
	read = c.apply(&TickCommand{})
	return int(c.outboxes.transfers - before), read
}

func TestMoveTaskReadAmplification(t *testing.T) {
	if testing.Short() {
		t.Skip("moves 120,000 messages")
	}
	const messages = 40_000
	for _, groups := range []int{1, 20, messages} {
		t.Run(fmt.Sprint(groups, " groups"), func(t *testing.T) {
			c := newCosts(t)
			for i := range messages {
				c.apply(sendToGroup(fmt.Sprint(i*groups/messages), fmt.Sprint(i)))
			}
			c.redrive()
			for range 30 {
				if moved, read := c.step(); moved != 50 || read > 10*moved {
					t.Errorf("a step moved %d messages and read %d records", moved, read)
				}
				if c.outboxes.pending() > 400 { // simulate a slow target shard
					cmd := c.NextTransfers(1, 1<<20)
					c.apply(&SettleCommand{To: 1, First: cmd.First, Outcomes: slices.Repeat([]Outcome{Accepted}, len(cmd.Transfers))})
				}
			}
		})
	}
}

func TestMoveTaskScanIsBounded(t *testing.T) {
	c := newCosts(t)
	for i := range 5 * maxStepScan {
		c.apply(sendToGroup("held", fmt.Sprint(i)))
	}
	c.apply(sendToGroup("free", "last"))
	c.apply(&wire.ReceiveMessageRequest{QueueRef: fifoRef})
	c.redrive()
	for steps := 1; ; steps++ {
		moved, read := c.step()
		if read > 2*maxStepScan {
			t.Errorf("step %d read %d records", steps, read)
		}
		if moved == 1 {
			return
		}
		if steps > 6 {
			t.Fatal("the last message has not moved")
		}
	}
}
