package eventloop

import (
	"math"
	"runtime"
	"runtime/debug"
	"sync"
	"time"

	"sqsd/cmd/sqsd/internal/server/transport"
	"sqsd/node/replica"
	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
	"sqsd/wire"
)

// loop is one thread with the replicas that run on it.
type loop struct {
	budget  int // see Config.Budget
	members []*member
	stop    chan struct{}
	ended   chan struct{}
	wake    chan struct{} // holds a token while the inbox may not be empty

	working  *member // the replica that is currently running
	peers    Sender
	outgoing []outgoing // frames to peers, sent when all replicas have advanced

	mu      sync.Mutex
	inbox   []event
	frames  frameUsage
	dropped uint64
}

// member is one replica on its loop. It is the replica's clock.
type member struct {
	loop    *loop
	runtime goroutine.Runtime
	shard   topology.ShardID
	replica *replica.Replica
	wakeAt  time.Duration
	touched bool
}

// outgoing are the frames to one peer.
type outgoing struct {
	to     topology.NodeID
	frames []transport.Frame
}

// event is one thing that happens to a member; exactly one of its kinds is set.
type event struct {
	member *member
	submit *replica.Call
	cancel *replica.Call
	frame  []byte
	from   topology.NodeID // of frame
	run    func()
	look   func() // inspects the loop's replicas without advancing them; such an event has no member
}

// elapsed is the monotonic clock, which the replicas share with the node's tasks.
func elapsed() time.Duration { return goroutine.Runtime{}.Elapsed() }

const never = time.Duration(math.MaxInt64)

func newLoop(peers Sender, budget int) *loop {
	return &loop{
		peers: peers, budget: budget,
		stop: make(chan struct{}), ended: make(chan struct{}), wake: make(chan struct{}, 1),
	}
}

// post adds an event. It may be called from any goroutine and never waits for the loop.
func (l *loop) post(e event) {
	l.mu.Lock()
	l.inbox = append(l.inbox, e)
	l.mu.Unlock()
	l.rouse()
}

func (l *loop) rouse() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// run processes events until stop or failed is closed. A panic means that the running replica has violated an invariant: run reports it to
// broken, and all replicas of this loop stop.
func (l *loop) run(failed <-chan struct{}, broken func(m *member, p any, stack []byte)) {
	defer close(l.ended)
	defer func() {
		if l.working != nil {
			broken(l.working, recover(), debug.Stack())
		}
	}()

	timer := time.NewTimer(0)
	defer timer.Stop()
	var events []event
	for {
		timer.Reset(l.untilWake())
		select {
		case <-l.stop:
			for _, m := range l.members {
				m.replica.Close()
			}
			return
		case <-failed:
			return
		case <-l.wake:
			// The goroutine that woke the loop is often one of many with an event to post. Yield to them, so that they share one log entry. This
			// returns immediately if no other goroutine is runnable.
			runtime.Gosched()
		case <-timer.C:
		}

		events = l.take(events)
		for i := range events {
			l.working = events[i].member
			events[i].dispatch()
		}
		clear(events)

		l.advance()
		l.working = nil
		l.flush()
	}
}

// send buffers a frame until flush, so that a peer gets all frames of one turn in one batch.
func (l *loop) send(to topology.NodeID, f transport.Frame) {
	for i := range l.outgoing {
		if o := &l.outgoing[i]; o.to == to {
			o.frames = append(o.frames, f)
			return
		}
	}
	l.outgoing = append(l.outgoing, outgoing{to, []transport.Frame{f}})
}

func (l *loop) flush() {
	for i := range l.outgoing {
		if o := &l.outgoing[i]; len(o.frames) > 0 {
			l.peers.Send(o.to, o.frames)
			clear(o.frames)
			o.frames = o.frames[:0]
		}
	}
}

// take swaps the inbox for an empty slice.
func (l *loop) take(empty []event) []event {
	l.mu.Lock()
	defer l.mu.Unlock()
	taken := l.inbox
	if l.frames.taken != nil {
		close(l.frames.taken)
	}
	l.inbox, l.frames = empty[:0], frameUsage{}
	return taken
}

func (e *event) dispatch() {
	m := e.member
	switch {
	case e.look != nil:
		e.look()
		return
	case e.submit != nil:
		m.replica.Submit(e.submit)
	case e.cancel != nil:
		m.replica.Cancel(e.cancel)
	case e.frame != nil:
		m.replica.Deliver(e.from, e.frame)
	case e.run != nil:
		e.run()
	}
	m.touched = true
}

// advance runs the replicas that have received an event or whose timer is due.
func (l *loop) advance() {
	now := elapsed()
	for _, m := range l.members {
		l.working = m
		if m.wakeAt <= now {
			m.wakeAt = never
			m.touched = true
		}
		if m.touched {
			m.touched = false
			m.replica.Advance()
		}
	}
}

func (l *loop) untilWake() time.Duration {
	next := never
	for _, m := range l.members {
		next = min(next, m.wakeAt)
	}
	if next == never {
		return never
	}
	return max(0, next-elapsed())
}

// load reports the number of events that wait and the number of frames that were dropped so far.
func (l *loop) load() (waiting int, dropped uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.inbox), l.dropped
}

// Now is the wall clock.
func (m *member) Now() wire.Time { return wire.Time(m.runtime.Now().UnixMilli()) }

// Elapsed is the monotonic clock.
func (m *member) Elapsed() time.Duration { return elapsed() }

// WakeAt asks for a call of Wake. It is called on the loop's thread.
func (m *member) WakeAt(t time.Duration) { m.wakeAt = t }
