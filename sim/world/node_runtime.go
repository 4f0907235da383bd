package world

import (
	"cmp"
	"context"
	"io"
	"iter"
	"slices"
	"time"

	"sqsd/node/replica"
	"sqsd/node/task"
	"sqsd/node/topology"
	"sqsd/sim/calls"
	"sqsd/sim/internal/engine"
)

// The control plane and the API requests of a node are tasks (package task). Here each task is a coroutine, which runs inside one event
// until it blocks. A crash unwinds all tasks of the node, and a pause delays them like any other event.

// taskRuntime implements task.Runtime for a process, through all its boots.
type taskRuntime struct {
	io.Reader
	process *process
	started time.Duration // the machine's reading at the origin of this boot's monotonic clock
	blocked []*coroutine
	idle    []*coroutine // finished, and kept because growing a stack is expensive
	killing bool
}

// coroutine runs one task after another.
type coroutine struct {
	resume func() (struct{}, bool)
	stop   func()
	yield  func(struct{}) bool
	run    func()
	op     *operation         // the operation that the task serves, if any
	until  [2]context.Context // the contexts that end its wait
	woken  bool               // an event will resume it

	checksHealth bool        // the task serves a health check
	failure      callFailure // the injected failure of its pending call

	machine topology.NodeID
	calls   *calls.Frame // its recorded stack while it is blocked
}

// killed unwinds a task.
type killed struct{}

// Go implements task.Runtime, as do the next five methods.
func (rt *taskRuntime) Go(f func()) { rt.soon(func() { rt.begin(f) }) }

func (rt *taskRuntime) Now() time.Time { return time.UnixMilli(int64(rt.process.hardware.wall())) }

func (rt *taskRuntime) Elapsed() time.Duration { return rt.process.hardware.read() - rt.started }

func (rt *taskRuntime) WithCancel(parent context.Context) (context.Context, context.CancelCauseFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	return ctx, func(cause error) {
		if ctx.Err() != nil {
			return
		}
		cancel(cause)
		for _, c := range rt.blocked {
			if c.isOver() {
				rt.wake(c)
			}
		}
	}
}

func (rt *taskRuntime) WithTimeout(parent context.Context, d time.Duration, cause error) (context.Context, context.CancelFunc) {
	ctx, cancel := rt.WithCancel(parent)
	expire := func() { cancel(cmp.Or(cause, context.DeadlineExceeded)) }
	rt.process.after(rt.process.hardware.wait(d), expire)
	return rt.process.world.hooks.withExpiry(ctx, d, expire), func() { cancel(nil) }
}

func (rt *taskRuntime) NewSignal() task.Signal { return &signal{rt: rt} }

// soon schedules an event after the time that a thread takes to be scheduled.
func (rt *taskRuntime) soon(run func()) {
	w := rt.process.world
	rt.process.after(rt.process.jitter("tasks").Duration(0, w.plan.batching/4+time.Microsecond), run)
}

// begin runs a new task until it blocks.
func (rt *taskRuntime) begin(f func()) {
	var c *coroutine
	if n := len(rt.idle); n > 0 {
		c, rt.idle = rt.idle[n-1], rt.idle[:n-1]
	} else {
		c = &coroutine{}
		c.resume, c.stop = iter.Pull(func(yield func(struct{}) bool) { rt.serve(c, yield) })
	}
	c.run = f
	c.op = nil
	c.checksHealth = false
	rt.enter(c)
}

// serve is the body of a coroutine.
func (rt *taskRuntime) serve(c *coroutine, yield func(struct{}) bool) {
	defer func() {
		switch r := recover().(type) {
		case nil, killed:
		case engine.Stop:
			panic(r)
		default:
			panic(engine.Stop{Violation: rt.process.world.panicked(r)}) // only here is the stack still known
		}
	}()

	c.yield = yield
	for {
		c.run()
		rt.idle = append(rt.idle, c)
		if !yield(struct{}{}) {
			return
		}
	}
}

func (rt *taskRuntime) enter(c *coroutine) {
	w := rt.process.world
	w.task = c
	c.machine = rt.process.id
	outer := w.calls.Switch(c.calls)
	c.resume()
	c.calls = w.calls.Switch(outer)
	w.task = nil
	rt.process.afterEvent(ofNode)
}

func (rt *taskRuntime) wake(c *coroutine) {
	if c.woken || rt.killing {
		return
	}

	c.woken = true
	resume := func() {
		rt.blocked = slices.DeleteFunc(rt.blocked, func(other *coroutine) bool { return other == c })
		rt.enter(c)
	}
	if late := rt.process.lateBy(c); late > 0 {
		rt.process.after(late, resume)
		return
	}
	rt.soon(resume)
}

func (c *coroutine) isOver() bool { return c.until[0].Err() != nil || c.until[1].Err() != nil }

// kill unwinds all tasks. Their deferred functions run, but cannot block.
func (rt *taskRuntime) kill() {
	rt.killing = true
	for _, c := range slices.Concat(rt.blocked, rt.idle) {
		outer := rt.process.world.calls.Switch(c.calls)
		c.stop()
		rt.process.world.calls.Switch(outer)
	}
	rt.blocked = nil
	rt.idle = nil
	rt.killing = false
}

// signal implements task.Signal.
type signal struct {
	rt       *taskRuntime
	notified bool
	waiting  *coroutine
}

func (s *signal) Notify() {
	s.notified = true
	if s.waiting != nil {
		s.rt.wake(s.waiting)
	}
}

func (s *signal) Wait(ctx, other context.Context) bool {
	notified := s.wait(ctx, other)
	c := s.rt.process.world.task
	c.failure.end(ctx)
	c.failure = callFailure{}
	if notified { // a task that has only slept or timed out has read nothing
		s.rt.process.world.hooks.holdTask(s.rt.process)
	}
	return notified
}

func (s *signal) wait(ctx, other context.Context) bool {
	rt := s.rt
	if rt.killing {
		panic(killed{})
	}

	c := rt.process.world.task
	c.until = [2]context.Context{ctx, other}
	if !s.notified && !c.isOver() {
		s.waiting = c
		c.woken = false
		rt.blocked = append(rt.blocked, c)
		c.op.noteBlock()
		if !c.yield(struct{}{}) {
			s.waiting = nil
			panic(killed{})
		}
		s.waiting = nil
	}

	// If both have happened, Go's select takes either.
	if !s.notified || (c.isOver() && rt.process.jitter("signals").Chance(50)) {
		c.op.follow(replica.StepFailure, "its task's wait times out or is canceled")
		return false
	}
	s.notified = false
	return true
}
