package spec

import (
	"cmp"
	"slices"

	"sqsd/model"
	"sqsd/model/internal/describe"
	"sqsd/wire"
)

// Step is one event in the story of a message or queue: a command, a read, or a request that is not in the log.
type Step struct {
	// Commit and Operation are indexes into the history, or -1 if absent.
	Commit, Operation int
	// RequestText and ResponseText are the request and the server's response in one line each, even if the response never reached the client.
	RequestText, ResponseText string
	// Before and After are the specification's states around the step.
	Before, After State
	// Violation is set if the step violates the specification. The replay stops there, unless the step is read-only.
	Violation *model.Violation

	after int // index in History.Commits of the last command of its shard
}

// State is the specification's view of a message or queue at a log position. Times are replicated time.
type State struct {
	// Known is set if the replay has reached this position and the subject exists in the specification.
	Known bool
	Queue string
	// Fate is [Visible], [InFlight] or [Delayed] for a stored message, and otherwise describes how it was removed.
	Fate string
	// Until is when an in-flight or delayed message becomes visible.
	Until wire.Time
	// Since is when the message was removed.
	Since wire.Time
	// Delivery is the number of the last delivery, and Handle is its receipt handle, if observed.
	Delivery int
	Handle   string
	// Counts is set if the subject is a queue.
	Counts Counts
}

// The values of [State.Fate] for a stored message.
const (
	Visible  = "visible"
	InFlight = "held"
	Delayed  = "delayed"
)

// Story returns everything that happened to a message, or to a queue if message is empty. Steps with a log position come first, followed
// by the others in call order.
func Story(h *model.History, queue, message string) []Step {
	t := &storyBuilder{h: h, subject: newSubject(h, queue, message)}
	m := match(h)
	replay(h, m, t)
	t.addUnplaced(m)
	slices.SortStableFunc(t.steps, func(a, b Step) int { return cmp.Compare(a.after, b.after) })
	return t.steps
}

// StepOf describes a single operation as a step.
func StepOf(h *model.History, operation int) Step {
	return newStep(h, -1, operation)
}

// StepOfCommit describes a single command as a step.
func StepOfCommit(h *model.History, commit int) Step {
	return newStep(h, commit, -1)
}

// storyBuilder collects the steps of a story while shards are replayed.
type storyBuilder struct {
	h       *model.History
	subject *subject
	steps   []Step
}

// observe runs one step of a shard, and records it if it concerns or changes the subject. commit or operation may be -1.
func (t *storyBuilder) observe(r *shardReplay, commit, operation int, take func() *model.Violation) *model.Violation {
	if t == nil {
		return take()
	}

	step := newStep(t.h, commit, operation)
	at := wire.Time(0)
	if commit >= 0 {
		r.last = commit
		at = t.h.Commits[commit].At.Time
	} else {
		at = t.h.Operations[operation].At.Time
	}

	step.Before = t.subject.state(r.spec, at)
	migrates := commit >= 0 && t.subject.queue != "" && r.spec.migrates(t.h.Commits[commit].Request) == t.subject.queue

	step.Violation = take()
	if step.Violation == nil {
		step.After = t.subject.state(r.spec, at)
	}

	changed := t.subject.message != "" && step.After.Known && step.Before != step.After
	if t.isAbout(&step) || changed || migrates || (step.Violation != nil && step.Before.Known) {
		t.add(step, r.last)
	}
	return step.Violation
}

func (t *storyBuilder) add(s Step, after int) {
	s.after = after
	t.steps = append(t.steps, s)
}

func newStep(h *model.History, commit, operation int) Step {
	s := Step{Commit: commit, Operation: operation}
	if commit >= 0 {
		c := &h.Commits[commit]
		s.RequestText = describe.Request(c.Request)
		if c.Response != nil || c.Err != nil {
			s.ResponseText = describe.Result(c.Response, c.Err)
		}
		return s
	}

	o := &h.Operations[operation]
	s.RequestText = describe.Request(o.Request)
	if !o.Unknown {
		s.ResponseText = describe.Result(o.Response, o.Err)
	}
	return s
}

func (t *storyBuilder) isAbout(s *Step) bool {
	if s.Commit >= 0 {
		c := &t.h.Commits[s.Commit]
		return t.subject.isAbout(c.Request, c.Response)
	}
	o := &t.h.Operations[s.Operation]
	return t.subject.isAbout(o.Request, o.Response)
}

// addUnplaced adds the commands that the replay did not reach, and the operations without a position.
func (t *storyBuilder) addUnplaced(m *matching) {
	included := map[int]bool{} // by index of History.Commits
	placed := map[int]bool{}   // by index of History.Operations
	for _, s := range t.steps {
		included[s.Commit] = true
		placed[s.Operation] = true
	}

	for i := range t.h.Commits {
		operation, owned := m.owner[i]
		if !owned {
			operation = -1
		}
		placed[operation] = true
		if s := newStep(t.h, i, operation); !included[i] && t.isAbout(&s) {
			t.add(s, i)
		}
	}

	for i := range t.h.Operations {
		if s := newStep(t.h, -1, i); !placed[i] && t.isAbout(&s) {
			t.add(s, len(t.h.Commits))
		}
	}
}
