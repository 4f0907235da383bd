package check

import (
	"testing"

	"sqsd/model"
	"sqsd/node/queue"
	"sqsd/sim/internal/event"
)

func TestEntryWorkSeparatesCommandsFromCallbacks(t *testing.T) {
	entry := func(first, callback, second int) func(*testRun) {
		return func(r *testRun) {
			apply := func(sub uint32, reads int) {
				c := command(1, place(1, sub, 1+uint64(sub)), &queue.TickCommand{}, ok)
				c.Reads = reads
				r.Applied.Publish(c)
			}
			r.Applying.Publish(event.Entry{Replica: replicaOn(1), Index: 1, Term: 1})
			apply(0, first)
			r.CallbacksRan.Publish(event.Callbacks{Replica: replicaOn(1), Reads: first + callback})
			apply(1, first+callback+second)
			r.StateSaved.Publish(event.StateWrite{Replica: replicaOn(1)})
		}
	}
	expect(t, "a callback reads a batch", "", entry(1, 100, 1))
	expect(t, "the command before it reads too much", model.Live, entry(100, 1, 1))
	expect(t, "the command after it reads too much", model.Live, entry(1, 1, 100))
}
