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
	To     Selector
	Count  int
}

// aim is a fault that waits for its calls.
type aim struct {
	Calls
	effect effect
	name   string // of the fault
	fired  bool   // at least once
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
	return in.addAim(aim{Calls: calls, effect: failCall, name: name})
}

// Lose executes the next calls, and responds with an internal error. Calls that fail anyway and empty receives do not count.
func (in *Injector) Lose(calls Calls) error {
	return in.addAim(aim{Calls: calls, effect: loseResponse, name: lost.name})
}

// StoreTwice stores each of the next messages to a standard queue or topic a second time, under a new message ID. calls has no action.
// A name that both a queue and a topic have selects the queue.
func (in *Injector) StoreTwice(calls Calls) error {
	if slices.Contains(in.node.Resources(), wire.Queue(calls.To.Name)) {
		calls.To = calls.To.Or(wire.QueueKind)
	}
	if wire.IsFIFO(calls.To.Name) {
		return fmt.Errorf("%q is a FIFO %s, which never stores a send twice", calls.To.Name, calls.To.noun())
	}
	return in.addAim(aim{Calls: calls, effect: storeTwice, name: resent.name})
}

func isAction(kind wire.Kind, name string) bool {
	_, found := wire.LookUpAction(kind, name)
	return found
}

func (in *Injector) addAim(a aim) error {
	switch {
	case a.effect == storeTwice:
	case isAction(wire.QueueKind, a.Action): // also if SNS has an action of this name
		a.To = a.To.Or(wire.QueueKind)
	case isAction(wire.TopicKind, a.Action):
		a.To = a.To.Or(wire.TopicKind)
	default:
		return fmt.Errorf("unknown action %q: the actions are %s, and for topics %s", a.Action,
			strings.Join(wire.Actions(), ", "), strings.Join(wire.TopicActions(), ", "))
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
	return a.effect == e && (a.Action == "" || a.Action == at.action) && a.To.Matches(at.resource())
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
	a.fired = true
	a.Count--
	if a.Count == 0 {
		in.aims = slices.Delete(in.aims, i, i+1)
	}
	return a
}

func (in *Injector) failIfAimed(req wire.Request) *wire.Error {
	at := placeOf(req)
	a := in.takeAim(failCall, at)
	if a == nil {
		return nil
	}

	messages := in.handledBy(req)
	for _, body := range bodiesOf(req) {
		messages = append(messages, in.timelines.Unsent(at.resource(), body))
	}
	in.recordAimedCall(messages, a.name, at, at.action+" rejected")
	return rejectionOf(a.name)
}

// loseIfAimed calls do, and replaces its response if that is aimed at. It decides afterwards, so that it also hits a long poll that was
// already waiting.
func (in *Injector) loseIfAimed(req wire.Request, do func() (wire.Response, *wire.Error)) (wire.Response, *wire.Error) {
	at := placeOf(req)
	messages := in.handledBy(req)

	in.mu.Lock()
	if slices.ContainsFunc(in.aims, func(a *aim) bool { return a.matches(loseResponse, at) }) {
		req.By().Attempt = wire.Attempt{} // sqsd would recognize the SDK's retry of a send, but SQS stores it again
	}
	in.mu.Unlock()

	resp, err := do()
	if got, ok := resp.(*wire.ReceiveMessageResponse); err != nil || (ok && len(got.Messages) == 0) || in.takeAim(loseResponse, at) == nil {
		return resp, err
	}

	for _, id := range idsIn(resp) {
		messages = append(messages, in.timelines.ByID(id))
	}
	in.recordAimedCall(messages, lost.name, at, "response to "+at.action)
	return nil, errLost()
}

// DeliverTwice makes a message of a standard queue be delivered once more than it otherwise would. For a published message, it affects
// every copy in a standard queue.
func (in *Injector) DeliverTwice(ctx context.Context, id string) error {
	messages, err := in.find(id, func(s timeline.State) bool { return !wire.IsFIFO(s.Queue) },
		"is in a FIFO queue, which never delivers a message twice: expire its visibility timeout instead")
	if err != nil {
		return err
	}

	for _, m := range messages {
		state := in.timelines.State(m)
		in.recordAimed(m, twice.name, place{queue: state.Queue, action: "ReceiveMessage"}, twiceDetail)
		if state.InFlight {
			in.owe(m, 1)
			in.release(ctx, state.Handle)
		} else {
			in.owe(m, 2)
		}
	}

	in.mu.Lock()
	defer in.mu.Unlock()
	in.duplicated[id] = messages
	return nil
}

// Expire ends the visibility timeout of a message that is in flight, or of every such copy of a published message. Any retry backoff
// follows, as after a real timeout.
func (in *Injector) Expire(ctx context.Context, id string) error {
	messages, err := in.find(id, func(s timeline.State) bool { return s.InFlight },
		"is not in flight, so it has no visibility timeout to expire")
	for _, m := range messages {
		state := in.timelines.State(m)
		in.recordAimed(m, expired, place{queue: state.Queue, action: "ReceiveMessage"}, "visibility timeout cut short")
		in.hide(ctx, state.Handle, 0)
	}
	return err
}

// find returns the stored messages that an ID stands for and that suit a fault. unsuited completes the error if none does.
func (in *Injector) find(id string, suits func(timeline.State) bool, unsuited string) ([]*timeline.Message, error) {
	t, found := in.timelines.Timeline(id)
	if !found {
		return nil, fmt.Errorf("no message has the MessageId %q", id)
	}

	messages := slices.DeleteFunc(in.timelines.InQueues(id), func(m *timeline.Message) bool { return in.timelines.State(m).Queue == "" })
	switch {
	case len(messages) > 0:
	case t.Topic != "":
		return nil, fmt.Errorf("no queue holds a copy of message %s: %v", id, &t)
	default:
		return nil, fmt.Errorf("message %s is no longer in a queue: %s", id, t.Summary())
	}

	messages = slices.DeleteFunc(messages, func(m *timeline.Message) bool { return !suits(in.timelines.State(m)) })
	if len(messages) == 0 {
		return nil, fmt.Errorf("message %s %s", id, unsuited)
	}
	return messages, nil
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
	case *wire.PublishRequest:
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
	case *wire.PublishResponse:
		for _, m := range r.Messages {
			if m.MessageID != "" {
				ids = append(ids, m.MessageID)
			}
		}
	}
	return ids
}
