package timed

import (
	"slices"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/model/spec"
	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
	"sqsd/wire/units"
)

// state is a kind of timed state.
type state struct {
	name string
	ends func(view) []end // lists the instances that are in effect
}

// end is the instant at which a state ends, and a function that sends a request whose result depends on that.
type end struct {
	at      wire.Time
	request func() *call
}

var states = []state{
	{"delay", func(v view) []end { return v.hidden(wire.Delayed, true) }},
	{"visibility timeout", func(v view) []end { return v.hidden(wire.InFlight, !v.hasBackoff()) }},
	{"retry backoff", func(v view) []end { return v.hidden(wire.InFlight, v.hasBackoff()) }},
	{"12-hour limit", view.visibilityLimits},
	{"retention period", view.expiries},
	{"pause", view.pauseEnd},
	{"long poll", view.pollEnds},
	{"move task's interval", view.taskSteps},
	{"deduplication ID", func(v view) []end { return v.records(byDeduplicationID, spec.DedupWindow) }},
	{"receive attempt", func(v view) []end { return v.records(byAttemptID, spec.AttemptWindow) }},
	{"retry window", func(v view) []end { return v.records(byInvocationID, retryWindow) }},
	{"purge window", func(v view) []end { return v.windows("PurgeQueue", v.history.Config.PurgeWindow, v.purge) }},
	{"deleted-queue window", func(v view) []end { return v.windows("DeleteQueue", v.history.Config.DeletedQueueWindow, v.create) }},
	{"timeout before a backoff", view.backoffStarts},
	{"delivery rate's interval", view.rateIntervals},
}

type instant struct {
	name   string
	offset wire.Time
}

var instants = []instant{{"just before", -1}, {"exactly at", 0}, {"just after", 1}}

func (s state) probe(i instant) replica.Probe {
	return replica.Probe("timed: " + s.name + ", " + i.name + " its end")
}

// The chances of what the client does while it aims at the end of a state.
const (
	midwayPercent         = 30 // a request before the end
	midwayRestartPercent  = 25 // a restart after that request
	longPollPercent       = 25
	omitInstantPercent    = 30
	instantRestartPercent = 4  // a restart at an instant, before its requests
	instantFeaturePercent = 20 // or else a feature
)

// aim sends requests around the end of one state. It omits some instants, because an earlier request often ends the state itself.
func (c *client) aim() {
	s, e, ok := c.look().choose()
	if !ok {
		return
	}

	r := c.random
	c.Log.Printf(0, "aims at the end of a %s at %v", s.name, model.TrueTime(elapsed(e.at)))
	if r.Chance(midwayPercent) { // a request in the middle must not move the end, or must cancel its timer
		c.sleepUntil(c.now + wire.Time(r.Int64N(int64(e.at-c.now))))
		e.request()
		if r.Chance(midwayRestartPercent) {
			c.restart()
		}
	}

	if r.Chance(longPollPercent) { // the long poll ends about when the state does, or later
		c.sleepUntil(e.at - engine.OneOf(r, second+1, second, second-1, 200, 200))
		c.receiveWithin(1)
	}

	for _, i := range instants {
		at := e.at + i.offset
		if c.now > at || r.Chance(omitInstantPercent) {
			continue
		}

		c.sleepUntil(at)
		switch {
		case r.Chance(instantRestartPercent):
			c.restart()
		case r.Chance(instantFeaturePercent):
			c.useFeature()
		}

		for range r.Between(1, 2) {
			// A read or a recognized retry has no stamp of its own.
			if o := e.request(); o != nil && o.At != nil && (o.At.Time == at || (o.At.Read && c.now == at)) {
				c.Probe(s.probe(i))
			}
		}
	}
}

// view is what the client knows of its queue. The specification checks the reads that it comes from.
type view struct {
	*client
	attributes wire.Pairs
	messages   []wire.PeekedMessage
}

func (c *client) look() view {
	v := view{client: c, messages: c.peek()}
	if got, ok := c.count().Response.(*wire.GetQueueAttributesResponse); ok {
		v.attributes = got.Attributes
	}
	return v
}

// choose draws a future end. It favors the states at which the client has aimed least, because some are seldom in effect.
func (v view) choose() (s state, e end, ok bool) {
	ends := make([][]end, len(states))
	weights := make([]int, len(states))
	for i, s := range states {
		ends[i] = slices.DeleteFunc(s.ends(v), func(e end) bool { return e.at <= v.now })
		if len(ends[i]) > 0 {
			weights[i] = 1 + 100/(1+v.aimed[i])
		}
	}

	i := v.random.Pick(weights)
	if i < 0 {
		return s, e, false
	}
	v.aimed[i]++
	return states[i], engine.OneOf(v.random, ends[i]...), true
}

func (v view) hasBackoff() bool { return inspect.Attribute(v.attributes, wire.AttrRetryBackoff) != "" }

func (v view) hidden(as wire.MessageState, applies bool) (all []end) {
	for _, m := range v.messages {
		if applies && m.State == as {
			all = append(all, end{m.Until, func() *call { return v.touch(m.Message.ReceiptHandle) }})
		}
	}
	return all
}

// backoffStarts returns the ends of the timeouts that receives have set, which free a slot under an in-flight limit. A peek omits them.
func (v view) backoffStarts() (all []end) {
	for _, m := range v.messages {
		if receive := v.issuer(m.Message.ReceiptHandle); receive != nil && v.hasLimits && v.hasBackoff() && !m.InBackoff {
			timeout := wire.Time(receive.Request.(*wire.ReceiveMessageRequest).VisibilityTimeout.Value) * second
			all = append(all, end{receive.At.Time + timeout, func() *call { return v.touch(m.Message.ReceiptHandle) }})
		}
	}
	return all
}

// rateIntervals returns, for each of the latest deliveries, when one interval of the rate limit has passed since.
func (v view) rateIntervals() (all []end) {
	rate, _ := units.ParseRate(inspect.Attribute(v.attributes, wire.AttrDeliveryRate))
	for _, d := range last(v.deliveries, rate.Burst) {
		interval := wire.Time(rate.Period.Milliseconds()-1)/wire.Time(rate.Count) + 1
		all = append(all, end{d.by.At.Time + interval, v.receive})
	}
	return all
}

func (v view) expiries() (all []end) {
	period := inspect.Seconds(v.attributes, wire.AttrMessageRetentionPeriod)
	for _, m := range v.messages {
		start := max(inspect.Number(m.Message.Attributes, "SentTimestamp"), inspect.Number(m.Message.Attributes, wire.AttrRetentionStart))
		all = append(all, end{wire.Time(start) + period, func() *call { return v.touch(m.Message.ReceiptHandle) }})
	}
	return all
}

// visibilityLimits returns the last instants at which a message's visibility timeout may be set to some value.
func (v view) visibilityLimits() (all []end) {
	for _, m := range v.messages {
		if receive := v.issuer(m.Message.ReceiptHandle); receive != nil {
			held := min((v.now-receive.At.Time)/second+1, wire.MaxVisibilityTimeout)
			change := func() *call { return v.changeTo(m.Message.ReceiptHandle, wire.MaxVisibilityTimeout-int32(held)) }
			all = append(all, end{receive.At.Time + held*second, change})
		}
	}
	return all
}

func (v view) pauseEnd() []end {
	at, _ := wire.PauseEnd(inspect.Attribute(v.attributes, wire.AttrPaused), 0) // the specification checks the value
	if at == wire.Forever {
		return nil
	}
	return []end{{at, func() *call { return v.touch("") }}}
}

func (v view) pollEnds() []end {
	return lists.Map(v.open, func(o *call) end { return end{o.sentAt + o.wait(), v.send} })
}

func (v view) taskSteps() (all []end) {
	const cancelPercent = 25
	for _, o := range v.recent(3 * taskInterval) {
		if task, ok := o.Response.(*wire.StartMessageMoveTaskResponse); ok {
			source := o.Request.(*wire.StartMessageMoveTaskRequest).SourceARN
			all = append(all, end{v.now + taskInterval - (v.now-o.At.Time)%taskInterval, func() *call {
				if v.random.Chance(cancelPercent) {
					return v.do(&wire.CancelMessageMoveTaskRequest{TaskHandle: task.TaskHandle})
				}
				return v.do(&wire.ListMessageMoveTasksRequest{SourceARN: source})
			}})
		}
	}
	return all
}

// records returns the ends of the periods in which calls can be retried.
func (v view) records(kind retryKind, period wire.Time) (all []end) {
	for _, o := range v.firstAttempts(kind, period) {
		all = append(all, end{o.At.Time + period, func() *call { return v.retry(o) }})
	}
	return all
}

// windows returns the ends of the periods in which an action blocks a request.
func (v view) windows(action string, period int64, blocked func() *call) (all []end) {
	for _, o := range v.recent(wire.Time(period)) {
		if o.Request.Action() == action && o.Request.Resource().Name == v.queue {
			all = append(all, end{o.At.Time + wire.Time(period), blocked})
		}
	}
	return all
}

// recent returns the calls that were stored within a period before now.
func (c *client) recent(period wire.Time) []*call {
	return lists.Filter(c.calls, func(o *call) bool { return o.isStored() && o.At.Time+period >= c.now })
}

// touch sends a request whose result depends on whether a message is hidden, visible or gone. The message may have no receipt handle.
func (c *client) touch(handle string) *call {
	const deletePercent, changePercent, retryPercent = 12, 18, 20 // of the requests for a message that has a handle
	n := c.random.IntN(100)
	receive := c.issuer(handle)
	switch {
	case receive != nil && n < deletePercent:
		return c.delete(handle)
	case receive != nil && n < deletePercent+changePercent:
		return c.changeTo(handle, c.timeout())
	case receive != nil && n < deletePercent+changePercent+retryPercent && c.isFIFO:
		return c.retry(receive)
	}
	return engine.OneOf(c.random, c.receive, c.receive, c.count, c.browse)()
}

// issuer returns the receive that first returned a receipt handle, or nil.
func (c *client) issuer(handle string) *call {
	if i := slices.IndexFunc(c.deliveries, func(d delivery) bool { return d.handle == handle }); i >= 0 {
		return c.deliveries[i].by
	}
	return nil
}
