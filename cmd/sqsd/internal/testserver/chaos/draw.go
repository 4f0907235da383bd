package chaos

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"sqsd/cmd/sqsd/internal/testserver/timeline"
	"sqsd/wire"
)

// call is a request under a plan.
type call struct {
	*Injector
	*run
	place
	number int
	spared []string // faults that the call never draws
}

func (in *Injector) begin(req wire.Request, spared []string) call {
	in.mu.Lock()
	defer in.mu.Unlock()
	at := placeOf(req)
	in.run.calls[at]++
	return call{in, in.run, at, in.run.calls[at], spared}
}

// target is what a fault can hit: a message, or the call as a whole.
type target struct {
	entry   int                      // the index in a batch
	key     timeline.Key             // zero if message-based schemes spare the message
	message func() *timeline.Message // nil for the whole call; returns nil if the message is unknown
}

var wholeCall = target{}

// handled is the target that a receipt handle refers to.
func (in *Injector) handled(handle string, entry int) target {
	return in.stored(in.timelines.ByHandle(handle), entry)
}

func (in *Injector) stored(m *timeline.Message, entry int) target {
	return target{entry, in.timelines.State(m).Key, func() *timeline.Message { return m }}
}

// unsent is the target of a send or a publish. It gets a timeline only if a fault hits it.
func (c call) unsent(body string, entry int) target {
	to := c.resource()
	return target{entry, c.timelines.NextKey(to, body, entry), func() *timeline.Message { return c.timelines.Unsent(to, body) }}
}

// draws reports whether the seed assigns a fault to a target.
func (c call) draws(k kind, t target) bool {
	rate := *k.rate(&c.plan.Rates)
	action := ""
	if k.perAction {
		action = c.action
	}

	var text []byte
	switch {
	case rate == 0, slices.Contains(c.spared, k.name):
		return false
	case c.plan.By == ByCall:
		text = fmt.Appendf(nil, "%d %s %s %d %s %d", c.plan.Seed, c.queue, c.action, c.number, k.name, t.entry)
	case t.message == nil:
		text = fmt.Appendf(nil, "%d call %s %d %s", c.plan.Seed, c.action, c.number, k.name)
	case t.key == timeline.Key{}:
		return false
	case c.plan.By == ByBody:
		text = fmt.Appendf(nil, "%d body %d %d %s %s", c.plan.Seed, t.key.Body, t.key.Occurrence, action, k.name)
	default:
		text = fmt.Appendf(nil, "%d order %d %s %s", c.plan.Seed, t.key.Order, action, k.name)
	}

	drawn := sha256.Sum256(text)
	return float64(binary.BigEndian.Uint64(drawn[:]))/math.MaxUint64 < rate
}

// inject draws a fault and records it. The caller must inject the fault if it returns true.
func (c call) inject(k kind, t target, detail string) bool {
	return c.draws(k, t) && c.record(k, t, detail)
}

// record logs a seeded fault and adds it to its message's timeline. It returns false instead if the fault has hit that message before, and
// the scheme does not repeat faults.
func (c call) record(k kind, t target, detail string) bool {
	var m *timeline.Message
	if t.message != nil {
		m = t.message()
	}

	if m != nil && c.plan.By != ByCall {
		if !c.timelines.AddOnce(m, fault(k.name, detail)) {
			return false
		}
	} else {
		c.note(m, c.action, k.name, detail)
	}

	c.log(m, k.name, c.place, "call", c.number, "seed", c.plan.Seed)
	return true
}

// note adds a fault to the timeline of m, or counts it for the action if m is nil.
func (in *Injector) note(m *timeline.Message, action, name, detail string) {
	if m != nil {
		in.timelines.Add(m, fault(name, detail))
		return
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.callFaults[action+" "+name]++
}

// log logs a fault. Users' scripts match the message and the order of its keys, so new keys go last.
func (in *Injector) log(m *timeline.Message, name string, at place, more ...any) {
	if id := in.timelines.State(m).ID; id != "" {
		more = append(more, "message", id)
	}
	in.logger.Info("mishap", append([]any{"kind", name, "queue", at.queue, "action", at.action}, more...)...)
}

func fault(name, detail string) timeline.Event {
	return timeline.Event{Kind: timeline.Fault, Fault: name, Detail: detail}
}

// rejection returns the injected error that rejects the request without executing it, or nil.
func (c call) rejection(t target) *wire.Error {
	for _, k := range []kind{unavailable, throttled} {
		if c.inject(k, t, c.action+" rejected") {
			return rejectionOf(k.name)
		}
	}
	return nil
}

func rejectionOf(name string) *wire.Error {
	if name == throttled.name {
		return wire.Errorf(wire.RequestThrottled, "Too many requests.")
	}
	err := wire.ReasonInjectedFault.Err()
	err.RetryImmediately = true
	return err
}

// failEntry fails an entry of a batch if it draws the fault partial and is otherwise valid. It reports whether it did.
func (c call) failEntry(err **wire.Error, t target) bool {
	if *err != nil || !c.inject(partial, t, c.action+" entry failed") {
		return false
	}
	*err = errEntry()
	return true
}

func errEntry() *wire.Error { return wire.Errorf(wire.InternalFailure, "The entry failed. Retry it.") }
func errLost() *wire.Error  { return wire.Errorf(wire.InternalFailure, "The response was lost.") }
