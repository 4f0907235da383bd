package worker

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"sqsd/wire"
)

// fault is how a target fails a call.
type fault struct {
	name string
	outcome
	functionRan bool
}

func (f fault) GoString() string { return f.name }

var (
	refused   = fault{"refused", unsent, false}
	status503 = fault{"503", unavailable, false}
	status500 = fault{"500", crashed, false}
	hang      = fault{"hang", abandoned, false}
	exception = fault{"exception", raised, true}
	status422 = fault{"422", judged, false}
	listed    = fault{"listed", judged, true}
)

const (
	modelTimeout    = 5 * time.Second
	modelVisibility = 30 * time.Second
	maxGroups       = 15               // unless each message has its own
	roundTrip       = time.Millisecond // of a request to the queue
)

type modelMessage struct {
	id, group int
	previous  *modelMessage // in its group
	poison    fault         // the zero value for a good message
	receives  int
	visible   time.Time // far in the future while the worker has the message
	calls     []time.Time
	handled   time.Time
	dead      bool
}

// world runs a policy against a model of a queue, a target and the slots, on a virtual clock.
type world struct {
	settings
	concurrency int
	latency     time.Duration
	// target returns how the target fails all messages at this moment, if it does.
	target func(elapsed time.Duration) fault

	t           interface{ Fatalf(string, ...any) }
	policy      *policy
	start, now  time.Time
	all, stored []*modelMessage
	lastOfGroup map[int]*modelMessage
	slots       []modelSlot
	nextExpiry  time.Time
	calls       int
	emptyUntil  time.Time // saves the other slots from scanning an unchanged queue
}

type modelSlot struct {
	at      time.Time // of its next action
	poll    *step
	job     *job
	result  *result
	waiting bool
}

func (w *world) begin(t interface{ Fatalf(string, ...any) }) *world {
	w.retryDelay, w.maxHold, w.lastOfGroup = modelVisibility, cmp.Or(w.maxHold, MaxTimeout), map[int]*modelMessage{}
	w.t, w.policy, w.start = t, newPolicy(w.settings), time.Unix(1e9, 0)
	w.now, w.slots = w.start, slices.Repeat([]modelSlot{{at: w.start}}, w.concurrency)
	if w.target == nil {
		w.target = func(time.Duration) fault { return fault{} }
	}
	return w
}

func (w *world) elapsed() time.Duration { return w.now.Sub(w.start) }

func (w *world) send(group int, poison fault) *modelMessage {
	m := &modelMessage{id: len(w.all), group: group, poison: poison, visible: w.now, previous: w.lastOfGroup[group]}
	w.lastOfGroup[group] = m
	w.all, w.stored = append(w.all, m), append(w.stored, m)
	w.wake()
	return m
}

func (w *world) lookUp(m wire.Message) *modelMessage {
	id, _ := strconv.Atoi(m.MessageID)
	return w.all[id]
}

func (w *world) count(match func(*modelMessage) bool) (n int) {
	for _, m := range w.all {
		if match(m) {
			n++
		}
	}
	return n
}

func isDead(m *modelMessage) bool    { return m.dead }
func isHandled(m *modelMessage) bool { return !m.handled.IsZero() }
func isSettled(m *modelMessage) bool { return m.dead || isHandled(m) }
func isPoison(m *modelMessage) bool  { return m.poison != fault{} }
func isWronged(m *modelMessage) bool { return m.dead && !isPoison(m) }
func isOverdue(m *modelMessage) bool { return !isPoison(m) && !isSettled(m) }
func (w *world) isDrained() bool {
	return !slices.ContainsFunc(w.stored, func(m *modelMessage) bool { return !isSettled(m) })
}
func (w *world) hasPassedGood() bool  { return !slices.ContainsFunc(w.stored, isOverdue) }
func (w *world) wait(d time.Duration) { w.run(d, func() bool { return false }) }

// receive returns the oldest available messages, or else the time at which to look again.
func (w *world) receive(n int) (batch []wire.Message, again time.Time) {
	if w.now.Before(w.emptyUntil) {
		return nil, w.emptyUntil
	}
	for len(w.stored) > 0 && isSettled(w.stored[0]) {
		w.stored = w.stored[1:]
	}
	locked, again := make([]bool, len(w.all)+maxGroups), w.now.Add(time.Hour)
	for _, m := range w.stored {
		switch {
		case len(batch) == n:
			return batch, again
		case isSettled(m) || w.fifo && locked[m.group]:
		case m.visible.After(w.now):
			if again = earliest(again, m.visible); w.fifo {
				locked[m.group] = true
			}
		case w.maxReceives > 0 && m.receives >= w.maxReceives:
			m.dead = true
		default:
			m.receives, m.visible = m.receives+1, w.now.Add(1000*time.Hour)
			batch = append(batch, wire.Message{MessageID: strconv.Itoa(m.id), Attributes: wire.Pairs{}.
				With("ApproximateReceiveCount", strconv.Itoa(m.receives)).With("MessageGroupId", strconv.Itoa(m.group))})
		}
	}
	if batch == nil {
		w.emptyUntil = again
	}
	return batch, again
}

// call returns the target's result, and how long it takes.
func (w *world) call(batch []wire.Message) (result, time.Duration) {
	w.calls++
	whole, errs := w.target(w.elapsed()), make([]error, len(batch))
	for i, received := range batch {
		m := w.lookUp(received)
		if isSettled(m) {
			w.t.Fatalf("message %d was called after it was settled", m.id)
		}
		if m.calls = append(m.calls, w.now); m.poison == listed {
			errs[i] = errors.New("listed")
		} else if whole == (fault{}) {
			whole = m.poison
		}
	}
	if whole == (fault{}) {
		return result{outcome: judged, errs: errs, functionRan: true}, w.latency
	}
	r := result{outcome: whole.outcome, errs: slices.Repeat([]error{errors.New(whole.name)}, len(batch)), functionRan: whole.functionRan}
	if whole == hang {
		return r, modelTimeout
	}
	return r, w.latency
}

func (w *world) settle(s settlement) {
	for _, received := range s.handled {
		m := w.lookUp(received)
		if isPoison(m) || w.fifo && m.previous != nil && !isSettled(m.previous) {
			w.t.Fatalf("message %d was deleted although it is bad, or before an earlier one of its group", m.id)
		}
		m.handled = w.now
	}
	for _, f := range s.failed {
		w.lookUp(f.Message).visible = w.now.Add(modelVisibility)
	}
	for _, m := range s.untried { // as on AWS, which counts their receive
		w.lookUp(m).visible = w.now
	}
}

func (w *world) wake() {
	w.emptyUntil = w.now
	for i := range w.slots {
		if s := &w.slots[i]; s.waiting {
			s.at = earliest(s.at, w.now.Add(roundTrip))
		}
	}
}

func (w *world) act(s *modelSlot) {
	s.waiting = false
	switch {
	case s.result != nil:
		settled := w.policy.finish(w.now, s.job, *s.result)
		w.settle(settled)
		w.wake()
		s.job, s.result = settled.next, nil
	case s.job != nil:
		r, d := w.call(s.job.front())
		s.result, s.at = &r, w.now.Add(d)
	case w.target(w.elapsed()) == refused:
		if s.poll != nil {
			w.policy.admit(w.now, nil, nil)
		}
		s.poll, s.at = nil, w.now.Add(probeInterval)
	case s.poll != nil:
		if batch, again := w.receive(s.poll.receive); len(batch) == 0 && w.now.Before(s.poll.until) {
			s.at, s.waiting = earliest(again, s.poll.until), true
		} else if s.job, s.poll = w.policy.admit(w.now, batch, nil), nil; s.job != nil {
			w.wake()
		}
	default:
		switch next := w.policy.next(w.now); {
		case next.call != nil:
			s.job = next.call
		case next.receive > 0:
			next.until = latest(next.until, w.now.Add(minPoll))
			s.poll, s.at = &next, w.now.Add(roundTrip)
		default:
			s.at, s.waiting = next.until, true
		}
	}
}

// run advances the clock until done holds, and reports whether that was within the limit.
func (w *world) run(limit time.Duration, done func() bool) bool {
	for end := w.now.Add(limit); !done(); {
		first := &w.slots[0]
		for i := range w.slots {
			if w.slots[i].at.Before(first.at) {
				first = &w.slots[i]
			}
		}
		if first.at.After(end) {
			w.now = end
			return false
		}
		if w.now = first.at; !w.now.Before(w.nextExpiry) {
			w.nextExpiry = w.now.Add(time.Second)
			for _, j := range w.policy.expire(w.now) {
				for _, m := range j.messages {
					w.lookUp(m).visible = w.now
				}
				w.wake()
			}
		}
		w.act(first)
	}
	return true
}

func (w *world) String() string {
	return fmt.Sprintf("after %v and %d calls: %d of %d handled, %d dead, %d of them good, %d jobs held", w.elapsed(), w.calls,
		w.count(isHandled), len(w.all), w.count(isDead), w.count(isWronged), len(w.policy.held))
}
