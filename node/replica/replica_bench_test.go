package replica

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"sqsd/node/codec"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/queue"
	"sqsd/node/store"
	"sqsd/wire"
)

// BenchmarkStep measures the apply time of incremental attribute changes (node/queue/machine_step.go) on a FIFO queue, with Pebble on disk.
// It lowers the retention period below the age of the messages, and raises and lowers the delay.
func BenchmarkStep(b *testing.B) {
	const messages = 50_000
	for _, groups := range []int{20, messages} {
		for _, changes := range [][]string{{"MessageRetentionPeriod=60"}, {"DelaySeconds=900", "DelaySeconds=0"}} {
			b.Run(fmt.Sprintf("%s/groups=%d", changes[0], groups), func(b *testing.B) {
				for range b.N {
					s := newStepper(b)
					s.fill(b, messages, groups)
					for _, change := range changes {
						s.change(b, change)
					}
				}
			})
		}
	}
}

// stepper is a state machine with a FIFO queue.
type stepper struct {
	store   *store.State
	machine *queue.Machine
	now     wire.Time
}

var steppedQueue = wire.QueueRef{Name: "a.fifo"}

func newStepper(b *testing.B) *stepper {
	db, err := pebbledisk.Open(pebbledisk.Options{Dir: b.TempDir(), Cache: pebble.NewCache(256 << 20)}, pebbledisk.State)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { db.Close() })
	s := &stepper{store: store.NewState(db, 0, 1), now: 1000}
	if s.machine, err = queue.Open(s.store, queue.Config{}); err != nil {
		b.Fatal(err)
	}
	s.entry(b, &wire.CreateQueueRequest{QueueName: steppedQueue.Name, Attributes: wire.Pairs{{Name: wire.AttrFIFOQueue, Value: "true"}}})
	return s
}

// entry applies the commands as one entry, and returns the time taken.
func (s *stepper) entry(b *testing.B, commands ...wire.Request) time.Duration {
	begin := time.Now()
	s.machine.Begin(queue.Stamp{Time: s.now, Limits: queue.DefaultLimits(), Format: byte(codec.NewestFormat)})
	for _, cmd := range commands {
		if r := s.machine.Apply(cmd, false); r.Err != nil {
			b.Fatal(r.Err)
		}
	}
	s.machine.Flush()
	if err := s.store.Commit(store.Applied{}); err != nil {
		b.Fatal(err)
	}
	return time.Since(begin)
}

func (s *stepper) fill(b *testing.B, messages, groups int) {
	body := strings.Repeat("x", 1024)
	for i := 0; i < messages; i += 500 {
		var sends []wire.Request
		for n := i; n < min(i+500, messages); n++ {
			send := &wire.SendMessageRequest{QueueRef: steppedQueue}
			send.MessageBody, send.MessageGroupID, send.MessageDeduplicationID = body, fmt.Sprint("g", n%groups), fmt.Sprint(n)
			sends = append(sends, send)
		}
		s.now++
		s.entry(b, sends...)
	}
	s.now += 400_000 // expire the deduplication records
	for range 100 {
		s.entry(b)
	}
}

// change sets an attribute, applies entries until the change has taken full effect, and reports their durations.
func (s *stepper) change(b *testing.B, attribute string) {
	name, value, _ := strings.Cut(attribute, "=")
	var all, longest time.Duration
	steps := 0
	took := s.entry(b, &wire.SetQueueAttributesRequest{QueueRef: steppedQueue, Attributes: wire.Pairs{{Name: name, Value: value}}})
	for {
		all, longest = all+took, max(longest, took)
		steps++
		at, isBehind := s.machine.NextUrgent()
		if !isBehind {
			break
		}
		s.now = at
		took = s.entry(b)
	}
	b.ReportMetric(float64(all.Microseconds())/float64(steps)/1000, attribute+"-ms/step")
	b.ReportMetric(float64(longest.Microseconds())/1000, attribute+"-ms-longest")
	b.ReportMetric(float64(steps), attribute+"-steps")
}
