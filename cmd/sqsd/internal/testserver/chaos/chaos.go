package chaos

import (
	"context"
	"log/slog"
	"sync"

	"sqsd/cmd/sqsd/internal/testserver/timeline"
	"sqsd/wire"
)

// Node is the backend behind an [Injector].
type Node interface {
	wire.Backend
	// Resources returns all queues and topics.
	Resources() []wire.Resource
}

// Injector is a wire.Backend that injects faults into the requests to another backend. It injects none until it is told to.
type Injector struct {
	node      Node
	timelines *timeline.Recorder
	logger    *slog.Logger

	mu         sync.Mutex
	run        *run
	seeded     *Plan                     // the latest plan, which the report names even after Stop
	aims       []*aim                    // oldest first
	owed       map[*timeline.Message]int // deliveries that must happen before a message can be deleted
	held       map[string][]wire.Message // by queue: received messages that a later receive returns
	callFaults map[string]int            // faults that concern no single message, by action and name

	// For Unfired:
	succeeded  map[place]bool                 // where calls have succeeded
	duplicated map[string][]*timeline.Message // what DeliverTwice was aimed at, by its argument
}

// run is the state of one plan.
type run struct {
	plan   Plan
	calls  map[place]int
	counts map[string]wire.Pairs // by queue: the attributes that GetQueueAttributes found last

	// For ByCall:
	first    map[string]bool            // handles of first deliveries, until they are deleted
	released map[*timeline.Message]call // made visible by the fault twice, and not received again yet
}

// place is where calls are counted.
type place struct {
	kind   wire.Kind
	queue  string // or topic
	action string
}

func placeOf(req wire.Request) place {
	return place{req.Resource().Kind, req.Resource().Name, req.Action()}
}

func (p place) resource() wire.Resource { return wire.Resource{Kind: p.kind, Name: p.queue} }

func newRun(plan Plan) *run {
	return &run{plan, map[place]int{}, map[string]wire.Pairs{}, map[string]bool{}, map[*timeline.Message]call{}}
}

// New wraps node, whose events timelines must receive.
func New(node Node, timelines *timeline.Recorder, logger *slog.Logger) *Injector {
	return &Injector{
		node: node, timelines: timelines, logger: logger, run: newRun(Plan{}),
		owed: map[*timeline.Message]int{}, held: map[string][]wire.Message{}, callFaults: map[string]int{},
		succeeded: map[place]bool{}, duplicated: map[string][]*timeline.Message{},
	}
}

// Start starts injecting a plan's faults, in place of any earlier plan. Calls are counted from zero again.
func (in *Injector) Start(plan Plan) {
	in.logger.Info("fault injection is on", "seed", plan.Seed, "rates", plan.Rates, "by", plan.By.String())
	in.mu.Lock()
	defer in.mu.Unlock()
	in.run = newRun(plan)
	in.seeded = &plan
}

// Stop ends the plan. Aimed faults are not affected.
func (in *Injector) Stop() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.run = newRun(Plan{})
}

// Do implements wire.Backend.
func (in *Injector) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	return in.doWithout(ctx, req)
}

// DoAsTrigger is Do for the requests of Lambda's SQS trigger. It omits the seeded faults that the trigger's polling and retries hide from a
// handler, so an empty receive means that no message is available.
func (in *Injector) DoAsTrigger(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	return in.doWithout(ctx, req, empty.name, lost.name, partial.name, unavailable.name, throttled.name)
}

func (in *Injector) doWithout(ctx context.Context, req wire.Request, spared ...string) (wire.Response, *wire.Error) {
	if err := in.failIfAimed(req); err != nil {
		return nil, err
	}

	resp, err := in.loseIfAimed(req, func() (wire.Response, *wire.Error) { return in.begin(req, spared).do(ctx, req) })
	if err != nil {
		return nil, err
	}

	in.mu.Lock()
	in.succeeded[placeOf(req)] = true
	in.mu.Unlock()

	if got, ok := resp.(*wire.ReceiveMessageResponse); ok {
		in.countDeliveries(ctx, got.Messages)
	}
	return resp, nil
}

func (c call) do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	switch r := req.(type) {
	case *wire.SendMessageRequest:
		return c.send(ctx, r)
	case *wire.SendMessageBatchRequest:
		return c.sendBatch(ctx, r)
	case *wire.PublishRequest:
		return c.publish(ctx, r)
	case *wire.ReceiveMessageRequest:
		return c.receive(ctx, r)
	case *wire.DeleteMessageRequest:
		return c.delete(ctx, r)
	case *wire.DeleteMessageBatchRequest:
		return c.deleteBatch(ctx, r)
	case *wire.ChangeMessageVisibilityRequest:
		return c.changeVisibility(ctx, r)
	case *wire.ChangeMessageVisibilityBatchRequest:
		return c.changeVisibilityBatch(ctx, r)
	case *wire.GetQueueAttributesRequest:
		return c.count(ctx, r)
	}
	return c.node.Do(ctx, req)
}

// counters are the attributes that lag.
var counters = []string{wire.AttrMessages, wire.AttrMessagesNotVisible, wire.AttrMessagesDelayed, wire.AttrMessagesInBackoff}

func (c call) count(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	if err := c.rejection(wholeCall); err != nil {
		return nil, err
	}

	resp, err := c.node.Do(ctx, req)
	if err != nil {
		return nil, err
	}

	now := resp.(*wire.GetQueueAttributesResponse).Attributes
	c.mu.Lock()
	before := c.counts[c.queue]
	c.counts[c.queue] = now
	c.mu.Unlock()

	if !c.inject(lagging, wholeCall, "") {
		return resp, nil
	}
	for _, name := range counters {
		switch was, known := before.Get(name); {
		case known:
			now = now.With(name, was)
		case wire.IsExtension(name): // absent instead of 0
			now = now.Without(name)
		default:
			now = now.With(name, "0")
		}
	}
	return &wire.GetQueueAttributesResponse{Attributes: now}, nil
}
