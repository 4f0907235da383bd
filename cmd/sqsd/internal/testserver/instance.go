package testserver

import (
	"context"
	"math"
	"sync"

	"sqsd/cmd/sqsd/internal/testserver/chaos"
	"sqsd/cmd/sqsd/internal/testserver/timeline"
	"sqsd/node/host/fanout"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/wire"
)

// instance is all state of a server from one reset to the next. As a wire.Backend it injects no faults.
type instance struct {
	fanout.Backend
	engine    *engine
	timelines *timeline.Recorder
	faults    *chaos.Injector
	ending    chan struct{} // closed when receives should no longer wait
	endPolls  func()

	invocations sync.Map // by request ID: each *Invocation whose response a route awaits
}

func startInstance(c Config) (_ *instance, err error) {
	in := &instance{ending: make(chan struct{})}
	in.Next = replicaBackend{in}
	in.endPolls = sync.OnceFunc(func() { close(in.ending) })
	in.timelines = timeline.NewRecorder(func() wire.Time { return in.engine.time() })
	in.faults = chaos.New(in, in.timelines, c.Logger)

	if in.engine, err = startEngine(c.Account, c.Region, in.timelines.Apply, c.Logger); err != nil {
		return nil, err
	}
	return in, nil
}

func (in *instance) stop() {
	in.endPolls()
	in.engine.stop()
}

// replicaBackend submits requests to the replica.
type replicaBackend struct{ *instance }

// Do implements wire.Backend.
func (in replicaBackend) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	result := make(chan replica.Result, 1)
	call := &replica.Call{Request: req, Done: func(r replica.Result) { result <- r }}
	in.engine.enter(func() { in.engine.replica.Submit(call) })

	select {
	case r := <-result: // the common case
		return r.Response, r.Err
	default:
	}

	select {
	case r := <-result:
		return r.Response, r.Err
	case <-ctx.Done():
		in.engine.enter(func() { in.engine.replica.Cancel(call) })
		return nil, wire.ReasonTestDisconnected.Err()
	case <-in.ending:
		if _, waits := req.(*wire.ReceiveMessageRequest); waits {
			return &wire.ReceiveMessageResponse{}, nil
		}
		return nil, wire.ReasonTestServerStopped.Err()
	}
}

// fireTimers brings the timelines up to date. The replica itself fires a timer only when a request could notice.
func (in *instance) fireTimers() *instance {
	in.Do(context.Background(), &queue.TickCommand{})
	return in
}

// Resources implements chaos.Node.
func (in *instance) Resources() (all []wire.Resource) {
	in.engine.enter(func() {
		for _, q := range in.engine.replica.Queues("", math.MaxInt) {
			all = append(all, wire.Queue(q.Name))
		}
		for _, t := range in.engine.replica.Topics("", math.MaxInt) {
			all = append(all, wire.Topic(t.Name))
		}
	})
	return all
}
