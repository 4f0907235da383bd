package world

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"time"

	"sqsd/model"
	"sqsd/node/backup"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/task"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/follow"
	"sqsd/wire"
)

// This scenario imports one server's backup into another, after wrong clocks may have left either's queue time ahead. It uses the timeline
// of scenario_timeline.go.

// importPausedDeadLetter imports a paused queue in the middle of a chain of dead-letter queues. The pause must end by the clock, and the
// queue must then deliver its dead letter, although that has no receives left.
func importPausedDeadLetter(log *follow.Log, r engine.Random, sourceLead, targetLead time.Duration) {
	source := newServerWithLead(log, r, sourceLead)
	target := newServerWithLead(log, r, targetLead)
	middle := refTo("middle")
	var redrive wire.Pairs
	for _, name := range []string{"last", middle.Name, "q"} {
		source.call(&wire.CreateQueueRequest{QueueName: name, Attributes: redrive})
		redrive = wire.Pairs{}.With(wire.AttrRedrivePolicy, redriveAtOnce(name))
	}

	source.send()
	for range 2 {
		source.call(&wire.ReceiveMessageRequest{QueueRef: refTo("q"), VisibilityTimeout: wire.Int(0)})
	}
	source.call(setAttribute(middle.Name, wire.AttrPaused, "1h"))

	target.now = source.now
	target.importFrom(source)

	for _, after := range []time.Duration{59 * time.Minute, time.Hour} {
		target.now = source.now + after
		got := target.call(&wire.GetQueueAttributesRequest{QueueRef: middle}).Response.(*wire.GetQueueAttributesResponse)
		until, isPaused := got.Attributes.Get(wire.AttrPaused)
		target.violateIf(isPaused != (after < time.Hour), model.MonotonicTime, "after %v, a pause of one hour is %q", after, until)
	}

	got := target.call(&wire.ReceiveMessageRequest{QueueRef: middle}).Response.(*wire.ReceiveMessageResponse)
	target.violateIf(len(got.Messages) == 0, model.AtomicMoves, "an imported dead letter is not delivered from its queue")
}

// importDeduplicationID imports a FIFO message when it has the given age, and repeats its send. That is a duplicate for five minutes by
// the clock.
func importDeduplicationID(log *follow.Log, r engine.Random, sourceLead, targetLead, age time.Duration) {
	source := newServerWithLead(log, r, sourceLead)
	target := newServerWithLead(log, r, targetLead)
	order := wire.NewMessage{MessageBody: "order", MessageGroupID: "g", MessageDeduplicationID: "d"}
	send := func(server *timeline) (id string) {
		result := server.call(&wire.SendMessageRequest{QueueRef: refTo("q.fifo"), NewMessage: order})
		return result.Response.(*wire.SendMessageResponse).MessageID
	}

	source.call(&wire.CreateQueueRequest{QueueName: "q.fifo", Attributes: wire.Pairs{}.With(wire.AttrFIFOQueue, "true")})
	first := send(source)

	target.now = source.now + age
	target.importFrom(source)
	isDuplicate := send(target) == first
	target.violateIf(isDuplicate != (age < dedup), model.AtMostOnce,
		"a send that is repeated after %v counts as a duplicate: %t", age, isDuplicate)
}

// importDelays imports a short and a long delay when they have the given age. Each must end when it would have, by the clock.
func importDelays(log *follow.Log, r engine.Random, sourceLead, targetLead, age time.Duration) {
	source := newServerWithLead(log, r, sourceLead)
	target := newServerWithLead(log, r, targetLead)
	source.call(&wire.CreateQueueRequest{QueueName: "q", Tags: wire.Pairs{}.With(wire.MaxDelayTag, "7d")})

	delays := []time.Duration{10 * time.Minute, 3 * day}
	for _, delay := range delays {
		message := wire.NewMessage{MessageBody: "m", DelaySeconds: wire.Int(int32(delay.Seconds()))}
		source.call(&wire.SendMessageRequest{QueueRef: refTo("q"), NewMessage: message})
	}

	target.now = source.now + age
	target.importFrom(source)

	const margin = time.Minute
	for _, delay := range delays {
		for _, after := range []time.Duration{delay - margin, delay + margin} {
			if after < age && after < delay {
				continue
			}
			target.now = max(target.now, source.now+after)
			receive := &wire.ReceiveMessageRequest{QueueRef: refTo("q")}
			got := target.call(receive).Response.(*wire.ReceiveMessageResponse).Messages
			isDelivered := len(got) > 0
			target.violateIf(isDelivered != (after > delay), model.MonotonicTime,
				"after %v, a message with a delay of %v is delivered: %t", after, delay, isDelivered)
			for _, m := range got {
				target.call(&wire.DeleteMessageRequest{QueueRef: refTo("q"), ReceiptHandle: m.ReceiptHandle})
			}
		}
	}
}

func (t *timeline) importFrom(source *timeline) {
	t.story = fmt.Sprintf("%s imports a backup of %s", t.story, source.story)
	check := func(err error) { t.violateIf(err != nil, model.Durable, "the import failed with %q", err) }

	view, err := source.nodes[0].replica.View()
	check(err)
	defer view.Close()
	m, err := view.Machine()
	check(err)

	var file bytes.Buffer
	header := backup.Header{ID: "trial", Account: account, Region: region}
	_, err = backup.Write(&file, header, []backup.Part{backup.Local([]*queue.Machine{m}, nil)}, backup.Options{Leads: true})
	check(err)
	_, err = backup.Restore(context.Background(), t.nodes[0].importTarget(), backup.Selection{}, &file)
	check(err)
}

func (n *timelineNode) importTarget() backup.Cluster {
	execute := func(_ context.Context, req wire.Request) replica.Result {
		result := replica.Result{Err: wire.Errorf(wire.InternalFailure, "The shard did not respond.")}
		n.submit(req, func(r replica.Result) { result = r })
		n.timeline.run(time.Second)
		return result
	}
	return backup.Cluster{
		Runtime: inlineRuntime{engine.NewByteStream(1, "import"), n},
		Shards:  1, Settled: 1, Account: account, Region: region, Execute: execute,
		Survey:       func(context.Context) ([]replica.Status, error) { return []replica.Status{n.replica.Status()}, nil },
		Topics:       func(context.Context) ([]queue.TopicStatus, error) { return nil, nil },
		BlockedNames: func(context.Context) map[string]wire.Time { return nil },
		DoIn: func(ctx context.Context, _ topology.ShardID, req wire.Request) (wire.Response, *wire.Error) {
			result := execute(ctx, req)
			return result.Response, result.Err
		},
	}
}

// inlineRuntime runs each task to its end at once, on a scenario's clock. No task therefore ever has to wait for another.
type inlineRuntime struct {
	io.Reader
	node *timelineNode
}

func (inlineRuntime) Go(f func())              { f() }
func (inlineRuntime) NewSignal() task.Signal   { return unusedSignal{} }
func (r inlineRuntime) Now() time.Time         { return time.UnixMilli(int64(r.node.Now())) }
func (r inlineRuntime) Elapsed() time.Duration { return r.node.Elapsed() }

func (inlineRuntime) WithCancel(ctx context.Context) (context.Context, context.CancelCauseFunc) {
	return ctx, func(error) {}
}

func (r inlineRuntime) WithTimeout(ctx context.Context, _ time.Duration, _ error) (context.Context, context.CancelFunc) {
	engine.Violate(model.Live, "", "an import into a healthy server has to retry: %s", r.node.timeline.story)
	return ctx, nil
}

type unusedSignal struct{}

func (unusedSignal) Notify()                        {}
func (unusedSignal) Wait(_, _ context.Context) bool { panic("a task of an inlineRuntime waits") }
