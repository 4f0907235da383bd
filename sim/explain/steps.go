package explain

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/model/spec"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// step is a step of the story, which is the history of one message or queue, with its time and its operation, if it has one.
type step struct {
	spec.Step
	at        time.Duration
	operation *model.Operation
	commit    *model.Commit
}

// addSteps takes the story from the model and gives every step its time.
func (f *failure) addSteps() {
	for _, s := range f.story() {
		each := step{Step: s}
		if s.Operation >= 0 {
			each.operation = &f.history.Operations[s.Operation]
		}
		switch {
		case s.Commit >= 0:
			each.commit = &f.history.Commits[s.Commit]
			each.at = f.committedAt(s.Commit)
		default:
			each.at = seen(each.operation)
		}

		f.steps = append(f.steps, each)
		if f.homeQueue == "" && s.After.Known {
			f.homeQueue = s.After.Queue
		}
	}
	f.homeQueue = cmp.Or(f.homeQueue, f.violation.Queue)

	// A read's response arrives late. The read took effect before the next step, but not before its call.
	for i := len(f.steps) - 2; i >= 0; i-- {
		if s, next := &f.steps[i], &f.steps[i+1]; s.commit == nil && s.operation.At != nil && next.position() != nil {
			s.at = max(time.Duration(s.operation.Call), min(s.at, next.at))
		}
	}

	f.addEvidence()
	f.dropUnrelatedSteps()
	slices.SortStableFunc(f.steps, func(a, b step) int { return int(a.at - b.at) })
}

// story returns the story of the message or queue, with the command that the violation names, the message's path through a topic, and the
// rollbacks of the shards involved.
func (f *failure) story() []spec.Step {
	v := f.violation
	story := spec.Story(f.history, v.Queue, v.Message)
	told := map[int]bool{}
	shards := map[uint32]bool{}
	for _, s := range story {
		told[s.Commit] = true
	}

	for i := range f.history.Commits {
		c := &f.history.Commits[i]
		_, rollsBack := c.Request.(*model.Rollback)
		named := v.Location != nil && c.At.Location() == *v.Location
		if !told[i] && (named || f.topicTexts[i] != "" || (rollsBack && shards[c.At.Shard])) {
			story = append(story, spec.StepOfCommit(f.history, i))
			told[i] = true
			story[len(story)-1].Operation = slices.IndexFunc(f.history.Operations, func(o model.Operation) bool {
				return o.At != nil && *o.At == c.At
			})
		}
		shards[c.At.Shard] = shards[c.At.Shard] || told[i]
	}
	return story
}

// seen returns when a client received its response or, if there was none, when it sent the request.
func seen(o *model.Operation) time.Duration {
	if o.Unknown {
		return time.Duration(o.Call)
	}
	return time.Duration(o.Return)
}

// position returns the step's log position, or nil if it has none.
func (s *step) position() *model.Position {
	if s.commit != nil {
		return &s.commit.At
	}
	return s.operation.At
}

// addEvidence adds the operations that the violation names and that are not part of the story.
func (f *failure) addEvidence() {
	told := lists.Map(f.steps, func(s step) int { return s.Operation })
	if f.violation.Check == model.BySearch || f.violation.Queue == "" { // porcupine names all operations of its partition
		return
	}
	for _, id := range f.violation.Operations {
		if i, ok := f.byID[id]; ok && !slices.Contains(told, i) {
			o := &f.history.Operations[i]
			f.steps = append(f.steps, step{Step: spec.StepOf(f.history, i), at: seen(o), operation: o})
		}
	}
}

// dropUnrelatedSteps removes the steps that cannot explain a wrong attribute: for a counter, those that change no counter; for other
// attributes, those that set none.
func (f *failure) dropUnrelatedSteps() {
	if f.violation.Attribute == "" {
		return
	}
	f.steps = slices.DeleteFunc(f.steps, func(s step) bool {
		if s.Violation != nil || (s.operation != nil && f.isEvidence(s.operation)) {
			return false
		}
		switch s.request().(type) {
		case *wire.CreateQueueRequest, *wire.DeleteQueueRequest, *wire.SetQueueAttributesRequest, *wire.PurgeQueueRequest:
			return false
		}
		return !strings.HasPrefix(f.violation.Attribute, wire.AttrMessages) || s.Before.Counts == s.After.Counts
	})
}

// numberDeliveries numbers the message's deliveries in story order.
func (f *failure) numberDeliveries() {
	for _, s := range f.steps {
		for _, m := range s.received() {
			if m.MessageID != f.violation.Message {
				continue
			}
			if _, known := f.words.deliveries[m.ReceiptHandle]; !known {
				f.words.deliveries[m.ReceiptHandle] = delivery{len(f.words.deliveries) + 1, f.who(&s)}
			}
		}
	}
}

// received returns the messages that a step delivered.
func (s *step) received() []wire.Message {
	resp, _ := s.response()
	return inspect.Received(resp)
}

// response returns the server's response, as far as it is known.
func (s *step) response() (wire.Response, *wire.Error) {
	if s.commit != nil {
		return s.commit.Response, s.commit.Err
	}
	return s.operation.Response, s.operation.Err
}

func (s *step) request() wire.Request {
	if s.operation != nil {
		return s.operation.Request
	}
	return s.commit.Request
}
