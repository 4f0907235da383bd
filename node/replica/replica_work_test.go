package replica

import (
	"fmt"
	"testing"

	"sqsd/wire"
)

// This is the dimension that the test of the same name in package queue lacks: polls wait in the leader, not in the state machine.
func TestWorkIsBounded(t *testing.T) {
	rows := []struct {
		name string
		run  func(*world, *Replica)
	}{
		{"send to another queue", func(w *world, r *Replica) { w.do(r, sendTo("busy", "m")) }},
		{"receive from another queue", func(w *world, r *Replica) { w.do(r, longPoll("busy")) }},
		{"wake a poll", func(w *world, r *Replica) { w.do(r, sendTo("idle-0", "m")); submit(r, longPoll("idle-0")); w.settle() }},
		{"cancel a poll", func(w *world, r *Replica) {
			c := submit(r, longPoll("idle-0"))
			w.settle()
			r.Cancel(&c.Call)
			w.settle()
		}},
		{"receive nothing", func(w *world, r *Replica) { w.do(r, &wire.ReceiveMessageRequest{QueueRef: refTo("idle-0")}) }},
		{"tick", func(w *world, r *Replica) { w.run(r.cfg.Tick) }},
		{"status", func(_ *world, r *Replica) { r.Status() }},
	}
	allocations := func(polls int) (byRow []float64) {
		w := newWorld(t, 1)
		r := w.leader()
		w.do(r, &wire.CreateQueueRequest{QueueName: "busy"})
		for i := range polls / 2 { // half of them share a queue
			w.do(r, &wire.CreateQueueRequest{QueueName: fmt.Sprint("idle-", i)})
			submit(r, longPoll(fmt.Sprint("idle-", i)))
			submit(r, longPoll("idle-0"))
		}
		for _, row := range rows {
			byRow = append(byRow, testing.AllocsPerRun(20, func() { row.run(w, r) }))
		}
		if waiting := r.Status().Polls; waiting != polls {
			t.Fatalf("%d of %d polls are waiting", waiting, polls)
		}
		return byRow
	}
	few, many := allocations(20), allocations(2000)
	for i, row := range rows {
		if many[i] > 2*few[i]+50 {
			t.Errorf("%s: %v allocations beside 20 waiting polls, but %v beside 2,000", row.name, few[i], many[i])
		}
	}
}
