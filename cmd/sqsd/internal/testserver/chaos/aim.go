package chaos

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"sqsd/cmd/sqsd/internal/testserver/timeline"
	"sqsd/wire"
)

// Calls selects the next calls that an aimed fault hits.
type Calls struct {
	Action string
	Queue  string // or topic; empty for any
	Count  int
}

// aim is a fault that waits for its calls.
type aim struct {
	Calls
	effect effect
	name   string // of the fault
}

type effect int

const (
	failCall effect = iota
	loseResponse
	storeTwice
)

// expired names the fault of [Injector.Expire], which no seed draws.
const expired = "expired"

// Fail rejects the next calls without executing them. name is "unavailable" or "throttled".
func (in *Injector) Fail(calls Calls, name string) error {
	if name != unavailable.name && name != throttled.name {
		return fmt.Errorf("unknown error %q: the errors are %s and %s", name, unavailable.name, throttled.name)
	}
	return in.addAim(aim{calls, failCall, name})
}

// Lose executes the next calls, and responds with an internal error. Calls that fail anyway and empty receives do not count.
func (in *Injector) Lose(calls Calls) error { return in.addAim(aim{calls, loseResponse, lost.name}) }

// StoreTwice stores each of the next count messages a second time, under a new message ID. queue is a standard queue, or empty for any.
func (in *Injector) StoreTwice(queue string, count int) error {
	if wire.IsFIFO(queue) {
		return fmt.Errorf("queue %q is a FIFO queue, which never stores a send twice", queue)
	}
	return in.addAim(aim{Calls{Queue: queue, Count: count}, storeTwice, resent.name})
}

func (in *Injector) addAim(a aim) error {
	if actions := append(wire.Actions(), "Publish", "PublishBatch"); a.effect != storeTwice && !slices.Contains(actions, a.Action) {
		return fmt.Errorf("unknown action %q: the actions are %s", a.Action, strings.Join(actions, ", "))
	}
	if a.Count < 1 {
		return fmt.Errorf("the count is %d: it must be at least 1", a.Count)
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.aims = append(in.aims, &a)
	return nil
}

func (a *aim) matches(e effect, at place) bool {
	return a.effect == e && (a.Action == "" || a.Action == at.action) && (a.Queue == "" || a.Queue == at.queue)
}

// takeAim uses up one count of the oldest matching aim, and returns that aim or nil.
func (in *Injector) takeAim(e effect, at place) *aim {
	in.mu.Lock()
	defer in.mu.Unlock()
	i := slices.IndexFunc(in.aims, func(a *aim) bool { return a.matches(e, at) })
	if i < 0 {
		return nil
	}
	a := in.aims[i]
	if a.Count--; a.Count == 0 {
		in.aims = slices.Delete(in.aims, i, i+1)
	}
	return a
}

func (in *Injector) failIfAimed(req wire.Request) *wire.Error {
	at := place{req.Resource().Name, req.Action()}
	a := in.takeAim(failCall, at)
	if a == nil {
		return nil
	}
	messages := in.handledBy(req)
	for _, body := range bodiesOf(req) {
		messages = append(messages, in.timelines.Unsent(at.queue, body))
	}
	in.recordAimedCall(messages, a.name, at, at.action+" rejected")
	return rejectionOf(a.name)
}

// loseIfAimed calls do, and replaces its response if that is aimed at. It decides afterwards, so that it also hits a long poll that was
// already waiting.
func (in *Injector) loseIfAimed(req wire.Request, do func() (wire.Response, *wire.Error)) (wire.Response, *wire.Error) {
	at, messages := place{req.Resource().Name, req.Action()}, in.handledBy(req)
	in.mu.Lock()
	if slices.ContainsFunc(in.aims, func(a *aim) bool { return a.matches(loseResponse, at) }) {
		req.By().Attempt = wire.Attempt{} // sqsd would recognize the SDK's retry of a send, but SQS stores it again
	}
	in.mu.Unlock()
	resp, err := do()
	if got, ok := resp.(*wire.ReceiveMessageResponse); err != nil || ok && len(got.Messages) == 0 || in.takeAim(loseResponse, at) == nil {
		return resp, err
	}
	for _, id := range idsIn(resp) {
		messages = append(messages, in.timelines.ByID(id))
	}
	in.recordAimedCall(messages, lost.name, at, "response to "+at.action)
	return nil, errLost()
}

// DeliverTwice makes a message of a standard queue be delivered once more than it otherwise would.
func (in *Injector) DeliverTwice(ctx context.Context, id string) error {
	m, state, err := in.find(id)
	if err != nil {
		return err
	}
	if wire.IsFIFO(state.Queue) {
		return fmt.Errorf("message %s is in a FIFO queue, which never delivers a message twice: expire its visibility timeout instead", id)
	}
	in.recordAimed(m, twice.name, place{state.Queue, "ReceiveMessage"}, twiceDetail)
	if !state.InFlight {
		in.owe(m, 2)
		return nil
	}
	in.owe(m, 1)
	in.release(ctx, state.Handle)
	return nil
}

// Expire ends the visibility timeout of a message that is in flight.
func (in *Injector) Expire(ctx context.Context, id string) error {
	m, state, err := in.find(id)
	if err != nil {
		return err
	}
	if !state.InFlight {
		return fmt.Errorf("message %s is not in flight, so it has no visibility timeout to expire", id)
	}
	in.recordAimed(m, expired, place{state.Queue, "ReceiveMessage"}, "visibility timeout cut short")
	in.release(ctx, state.Handle)
	return nil
}

func (in *Injector) find(id string) (*timeline.Message, timeline.State, error) {
	m := in.timelines.ByID(id)
	state := in.timelines.State(m)
	if state.Queue != "" {
		return m, state, nil
	}
	if t, found := in.timelines.Timeline(id); found {
		return nil, state, fmt.Errorf("message %s is no longer in a queue: %s", id, t.Summary())
	}
	return nil, state, fmt.Errorf("no message has the MessageId %q", id)
}

func (in *Injector) recordAimed(m *timeline.Message, name string, at place, detail string) {
	in.note(m, at.action, name, detail)
	in.log(m, name, at, "aimed", true)
}

// recordAimedCall records a fault for each message of a call, or for the call if it has none.
func (in *Injector) recordAimedCall(messages []*timeline.Message, name string, at place, detail string) {
	if len(messages) == 0 {
		in.recordAimed(nil, name, at, detail)
	}
	for _, m := range messages {
		in.recordAimed(m, name, at, detail)
	}
}

// handledBy returns the messages whose receipt handles are in a request. An element is nil if its handle is outdated.
func (in *Injector) handledBy(req wire.Request) (messages []*timeline.Message) {
	add := func(handle string) { messages = append(messages, in.timelines.ByHandle(handle)) }
	switch r := req.(type) {
	case *wire.DeleteMessageRequest:
		add(r.ReceiptHandle)
	case *wire.ChangeMessageVisibilityRequest:
		add(r.ReceiptHandle)
	case *wire.DeleteMessageBatchRequest:
		for _, e := range r.Entries {
			add(e.ReceiptHandle)
		}
	case *wire.ChangeMessageVisibilityBatchRequest:
		for _, e := range r.Entries {
			add(e.ReceiptHandle)
		}
	}
	return messages
}

// bodiesOf returns the bodies that a request sends.
func bodiesOf(req wire.Request) (bodies []string) {
	switch r := req.(type) {
	case *wire.SendMessageRequest:
		bodies = append(bodies, r.MessageBody)
	case *wire.SendMessageBatchRequest:
		for _, e := range r.Entries {
			bodies = append(bodies, e.MessageBody)
		}
	}
	return bodies
}

// idsIn returns the message IDs in a response.
func idsIn(resp wire.Response) (ids []string) {
	switch r := resp.(type) {
	case *wire.SendMessageResponse:
		ids = append(ids, r.MessageID)
	case *wire.SendMessageBatchResponse:
		for _, e := range r.Successful {
			ids = append(ids, e.MessageID)
		}
	case *wire.ReceiveMessageResponse:
		for _, m := range r.Messages {
			ids = append(ids, m.MessageID)
		}
	}
	return ids
}
