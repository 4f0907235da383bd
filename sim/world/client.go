package world

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/model/spec"
	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// Fault model of clients: a client sends requests to any node over a lossy hop. A lost request, or one sent to a node that is down,
// has no effect, but the client cannot always tell. A lost response, a node crash or a client timeout leaves the outcome unknown. A
// client may abandon a request at any time, and the node finds out late or never.
//
// Blind spots: only package timed has long delays and timeouts, and a send that reuses an invocation ID is not retried. Few queues reach
// the 2,000 messages that one step of a move task may scan.

var clientWorkload = workload{
	stream: "unusual", draw: (*Plan).drawUnusual,
	setUp: func(w *World) { w.clients = newClients(w) },
	start: func(w *World) { w.clients.start() },
}

// clients holds all clients of a run and their shared state.
type clients struct {
	world            *World
	all              []*client
	numbers          int // the number of operations so far
	history          []*operation
	heavy            []*operation            // the operations that send or request large messages
	script           []Step                  // the steps performed so far
	skipped          map[int]string          // why plan steps were skipped, by step number
	answers          map[int]wire.Response   // delivered responses that contain handles, by operation number
	inFlight         [][]*operation          // by node: the operations that its current boot has yet to respond to
	sends            map[string][]*operation // by the body of their first message
	open             int                     // the number of operations that a client is waiting for
	deliveries       []knownDelivery
	firstDeliveries  []knownDelivery        // the run's earliest deliveries, a source of stale handles
	fifoSends        []wire.NewMessage      // the latest messages sent to FIFO queues
	tasks            []string               // references to the latest move tasks
	deadLetterQueues []string               // the targets of the latest redrive policies
	subscriptions    []wire.SubscriptionRef // the latest subscriptions, with references in place of IDs
	urgent           []urgentRequest
	chains           chains
	stopped          bool // clients start no new operations
}

// client performs one operation at a time.
type client struct {
	world   *World
	id      int
	steps   []Step        // the remaining script steps
	random  engine.Random // for choices that the script does not fix
	weights []int
	think   time.Duration
	sent    int
	own     []knownDelivery
	// attempts holds the attempt IDs of the latest receives, by queue.
	attempts      map[string]string
	lastPeek      *operation // a recent peek that returned messages
	lastKept      *operation // the same for deleted messages
	readsCounters bool       // the client only reads counters
	judgesLimits  bool       // its scenario decides which of its requests a limit must reject
	latest        *operation // the latest completed operation, or nil
	otherForms    int        // percent of single-message requests converted by otherForm
}

func newClients(w *World) *clients {
	c := &clients{
		world: w, answers: map[int]wire.Response{}, sends: map[string][]*operation{}, skipped: map[int]string{},
		inFlight: make([][]*operation, w.plan.cluster.nodes+w.plan.cluster.spares),
	}
	for id := range w.plan.work.clients {
		c.all = append(c.all, newClient(w, id))
	}

	if w.plan.Script == nil {
		for range w.plan.load.clients() {
			c.all = append(c.all, newClient(w, len(c.all)))
		}
		return c
	}

	for _, s := range w.plan.Script.Steps {
		c.all[s.Client].steps = append(c.all[s.Client].steps, s)
		c.numbers = max(c.numbers, s.Number+1)
	}
	return c
}

func newClient(w *World, id int) *client {
	c := &client{
		world: w, id: id, random: engine.NewRandom(w.plan.environment(), fmt.Sprintf("client %d", id)), attempts: map[string]string{},
	}

	c.weights = slices.Clone(w.plan.work.weights)
	c.think = w.plan.work.think
	c.otherForms = oneOf(c.random, 0, 50, 100)
	if w.plan.Script != nil {
		return c
	}

	work := &w.plan.work
	c.readsCounters = id < work.clients && id >= work.clients-work.readers
	switch {
	case c.readsCounters:
		c.think = countersEvery
	case id%4 == 0: // a producer
		c.weights[actSend] *= 3
		c.weights[actSendBatch] *= 3
	case id%4 == 1: // a consumer
		c.weights[actReceive] *= 3
		c.weights[actPoll] *= 3
		c.weights[actDelete] *= 3
	}
	return c
}

// start starts all clients. The first ones create the queues.
func (c *clients) start() {
	ordinary := c.world.plan.work.clients
	if len(c.all) > ordinary {
		startBurst(c.world, c.all[ordinary:])
	}

	for _, client := range c.all[:ordinary] {
		if c.world.plan.Script != nil {
			client.playScript()
			continue
		}
		client.awaitCluster(func() {
			if names := c.world.plan.work.queues; client.id < len(names) {
				client.call(client.createRequest(names[client.id]), client.afterCall)
				return
			}
			client.nextCall()
		})
	}
}

// wait calls then after d. Clients that act at the same instant run in a fixed order, whether or not they follow a script.
func (c *client) wait(d time.Duration, then func()) { c.world.First(c.world.Now()+d, 1+c.id, then) }

func (c *client) nextCall() {
	if c.world.clients.stopped {
		return
	}

	idle := c.world.plan.idle
	solo := c.world.plan.solo
	switch {
	case c.isSolo():
		c.goOnSolo()
		return
	case c.world.Now() >= idle.from && c.world.Now() < idle.until:
		end := idle.until
		if solo.until > 0 && c.id == solo.client {
			end = solo.from
		}
		c.wait(end-c.world.Now()+c.random.Spread(c.think), c.nextCall)
		return
	case c.world.isRecreating() && !c.readsCounters:
		c.recreateStep()
		return
	case c.exercise(), c.shortenDelay(), c.crossShards():
		return
	}

	req := c.nextRequest()
	if req == nil || c.world.disturbsSolo(req) || c.skipsPoll(req) {
		c.pause()
		return
	}

	if c.unusually(20) {
		c.vary(req)
	}
	c.call(req, c.afterCall)
}

func (c *client) pause() {
	const hurryPercent, noPausePercent = 90, 30
	think := c.random.Spread(c.think)
	beat := c.world.plan.work.beat
	switch {
	case c.latest != nil && c.latest.neverArrived && c.latest.node == nil: // it backs off while the load balancer has no node
		think += c.random.Duration(0, checkEvery)
	case c.isBusy() && c.random.Chance(hurryPercent):
		think /= 5
	case c.readsCounters:
	case c.world.isPiling() && c.world.isBeforeIdle(), c.world.plan.idle.expiring && (c.world.isBeforeIdle() || c.world.isAfterIdle()):
		think /= 4
	case c.random.Chance(c.world.plan.work.together):
		think = beat - c.world.Now()%beat
	case c.random.Chance(noPausePercent):
		think = 0
	}
	c.wait(think, c.nextCall)
}

// playScript performs the next feasible script step, at its scheduled time or as soon as the client is idle.
func (c *client) playScript() {
	if len(c.steps) == 0 {
		return
	}

	step := c.steps[0]
	c.steps = c.steps[1:]
	c.wait(max(0, step.At-c.world.Now()), func() {
		if !c.world.clients.stopped && c.perform(step, c.playScript) == nil {
			c.world.clients.skipped[step.Number] = c.world.clients.skipReason(step)
			c.playScript()
		}
	})
}

// call sends a request to a random node. It draws the client's timeout and the network losses.
func (c *client) call(req wire.Request, then func()) *operation {
	if c.random.Chance(c.otherForms) {
		req = otherForm(req)
	}
	c.drawVisibilityMode(req)
	return c.begin(Step{Request: req}, then)
}

// begin completes a step and performs it. It prefers the step's node, if that is set and in the cluster.
func (c *client) begin(s Step, then func()) *operation {
	w := c.world
	p := c.chooseNode()
	s.Number = w.clients.numbers
	s.Client = c.id

	switch {
	case s.Node != 0 && slices.Contains(w.cluster(), w.machine(s.Node)):
		p = w.machine(s.Node)
	case s.Replay, c.random.Chance(w.plan.work.balanced) && w.Now() > balancerStarts:
		s.Node = 0 // the load balancer chooses
	default:
		s.Node = p.id
	}
	w.clients.numbers++

	if !p.healed && !w.clients.stopped {
		if c.random.PerMille(w.plan.work.impatient) {
			// The timeout is often so short that the call is still in flight.
			s.Timeout = c.random.Duration(time.Millisecond, oneOf(c.random, 10*time.Millisecond, 1500*time.Millisecond))
		}
		if s.Attempt == 0 && c.straddlesSplit(s.Request) && c.random.Chance(30) {
			s.Loses |= LoseResponse
		}
		for _, way := range []Loss{LoseRequest, LoseResponse, LoseHangUp} {
			if c.random.PerMille(w.plan.work.loss) {
				s.Loses |= way
			}
		}
	}

	return c.perform(s, then)
}

// balancerStarts is when the load balancer has checked the nodes of a new cluster.
const balancerStarts = 3 * time.Second

// chooseNode draws a node to call. If only the core is healthy, it favors the core. It also favors a suspended leader, whose state may be
// stale, and a replica that has diverged.
func (c *client) chooseNode() *process {
	w := c.world
	if w.faults.onlyCoreHealed && c.random.Chance(80) {
		return w.processes[oneOf(c.random, w.plan.core...)-1]
	}
	if p := c.coldNode(); p != nil {
		return p
	}
	if p := w.faults.outdated(); p != nil && c.random.Chance(30) {
		return p
	}
	if d := w.faults.divergence; d != nil && !d.over && d.at.inCluster() && c.random.Chance(30) {
		return d.at
	}
	return oneOf(c.random, w.cluster()...)
}

// isSDK reports whether the client announces that it has attempts left, so that a node may retry for it.
func (c *client) isSDK() bool { return c.id%3 != 0 }

// labelsSends reports whether the client's sends have an invocation ID, which some older SDKs lack.
func (c *client) labelsSends() bool { return !c.world.plan.work.unusual || c.id != 3 }

// identity is the usual access key of the client; the first one does not sign its requests.
func (c *client) identity() string {
	if c.id == 0 {
		return ""
	}
	return fmt.Sprint(clientPrefix, c.id)
}

const clientPrefix = "client-"

// perform sends the request of a step. It calls then when the client has a response or has given up, and returns nil if the request refers
// to something unknown.
func (c *client) perform(s Step, then func()) *operation {
	w := c.world
	s, req, ok := w.clients.resolve(s)
	if !ok {
		return nil
	}

	s.At = w.Now()
	req = s.withAttempt(req)
	if !c.labelsSends() {
		req.By().Attempt = wire.Attempt{}
	}
	req.By().Retries = c.isSDK() && s.Attempt < mostAttempts
	req.By().LastAttempt = s.Attempt == mostAttempts
	req.By().Proxied = s.Node == 0
	req.By().Identity = cmp.Or(w.keys.signer(s.Number), c.identity())
	req.By().Access = w.plan.accessOf(req.By().Identity)
	namesDeleter := w.plan.work.keeps && inspect.DeletedHandles(req) != nil // a kept message shows who deleted it
	if c.identity() != "" && (namesDeleter || (wire.IsSend(req) && req.Resource().Kind == wire.QueueKind)) {
		req.By().UserID = fmt.Sprint("user-", c.id)
	}
	if namesDeleter {
		req.By().Address = netip.AddrFrom4([4]byte{10, 0, 0, byte(c.id)})
	}
	if r, ok := req.(*wire.SubscribeRequest); ok {
		r.Principal = fmt.Sprintf("arn:aws:iam::%s:user/client-%d", account, c.id)
	}

	if !w.clients.stopped {
		w.clients.script = append(w.clients.script, s)
	}

	op := &operation{
		Operation: model.Operation{
			Client: c.id, ID: s.Number, Call: int64(w.Now()), Return: model.Never, Request: req, Unknown: true,
		},
		step: s, hops: w.drawHops(s.Number), client: c, then: then,
	}
	if s.Node != 0 {
		op.node = w.machine(s.Node)
	}
	if r, ok := req.(*wire.ReceiveMessageRequest); ok {
		c.attempts[r.Name] = r.ReceiveRequestAttemptID
	}

	w.clients.history = append(w.clients.history, op)
	if op.demand() > 0 {
		w.clients.heavy = append(w.clients.heavy, op)
	}
	if body := firstBody(req); body != "" {
		w.clients.sends[body] = append(w.clients.sends[body], op)
	}
	w.clients.open++

	w.on.Sent.Publish(&op.Operation)
	w.Trace.Hash(engine.KindCall, uint64(s.Node), uint64(op.ID))
	if w.Trace.Writing() {
		w.Trace.Printf(0, "client %d sends to %s, operation %d: %s", c.id, entryText(s.Node), op.ID, inspect.Call(req, nil, nil))
	}
	w.record(Event{Kind: EventRequest, Node: s.Node, Operation: op.ID, Request: &op.Operation})

	w.After(cmp.Or(s.Timeout, w.plan.clientTimeout(&s)), op.giveUp)
	if !op.loses(LoseRequest) {
		w.After(op.hops.request, op.arrive)
	}
	return op
}

// crashed breaks the connections to a node that went down.
func (c *clients) crashed(p *process) {
	calls := c.inFlight[p.id-1]
	c.inFlight[p.id-1] = nil
	for _, op := range calls {
		op.settled, op.settledAt = true, c.world.Now()
		c.world.After(op.hops.answer, op.end)
	}
}

// disconnect closes the load balancer's connections to a node that it has marked down.
func (c *clients) disconnect(p *process, why error) {
	for _, op := range slices.Clone(c.inFlight[p.id-1]) {
		if op.step.Node == 0 {
			op.follow(replica.StepFailure, "is disconnected by the load balancer, because its node is not ready: "+why.Error())
			op.cancel()
			c.world.After(op.hops.answer, op.end)
		}
	}
}

// remember records the parts of a response that later requests need.
func (c *client) remember(op *operation) {
	const (
		mostOwn    = 20
		mostShared = 60
		mostFirst  = 30
	)
	all := c.world.clients
	switch r := op.step.Request.(type) {
	case *wire.ReceiveMessageRequest:
		if op.Err != nil {
			return
		}
		all.answers[op.ID] = op.Response
		if c.world.plan.load.has(r.Name) { // ordinary clients leave its queues alone
			return
		}
		for i, m := range op.Response.(*wire.ReceiveMessageResponse).Messages {
			d := knownDelivery{queue: r.Name, handle: messageReference(op.ID, i+1), message: m.MessageID, at: c.world.Now()}
			c.own = appendBounded(c.own, d, mostOwn)
			all.deliveries = appendBounded(all.deliveries, d, mostShared)
			if len(all.firstDeliveries) < mostFirst {
				all.firstDeliveries = append(all.firstDeliveries, d)
			}
		}
	case *wire.PeekRequest:
		all.answers[op.ID] = op.Response
	case *wire.SetQueueAttributesRequest:
		if target := spec.DeadLetterQueue(r.Attributes); target != "" && op.Err == nil {
			all.deadLetterQueues = appendBounded(all.deadLetterQueues, target, 5)
		}
	case *wire.StartMessageMoveTaskRequest:
		if op.Err == nil {
			all.answers[op.ID] = op.Response
			all.tasks = appendBounded(all.tasks, taskReference(op.ID), 10)
		}
	case *wire.SubscribeRequest:
		if op.Err == nil && r.Name != c.world.plan.load.topic {
			all.answers[op.ID] = op.Response
			all.subscriptions = appendBounded(all.subscriptions, wire.SubscriptionRef{TopicRef: r.TopicRef, ID: subscriptionReference(op.ID)}, 10)
			all.rememberDeadLetterQueue(r.Attributes)
		}
	case *wire.SetSubscriptionAttributesRequest:
		all.rememberDeadLetterQueue(r.Attributes)
	case *wire.DeleteMessageRequest, *wire.DeleteMessageBatchRequest:
		// Most clients do not delete twice.
		if gone := inspect.DeletedHandles(r); c.random.Chance(80) {
			c.own = slices.DeleteFunc(c.own, func(d knownDelivery) bool { return slices.Contains(gone, d.handle) })
		}
	}
}

// appendBounded appends to a list of bounded length.
func appendBounded[T any](list []T, d T, most int) []T {
	return append(slices.Delete(list, 0, max(0, len(list)+1-most)), d)
}

// operations returns the history for package model.
func (c *clients) operations() []model.Operation {
	var ops []model.Operation
	for _, op := range c.history {
		if !op.neverArrived && !op.barred {
			by := op.Request.By()
			// The log has none of these fields.
			by.Retries, by.LastAttempt = false, false
			by.Proxied, by.Resubmitted = false, false
			by.Waited = 0
			ops = append(ops, op.Operation)
			ops[len(ops)-1].Call = cmp.Or(op.began, op.Call)
		}
	}
	return ops
}

// awaitResponses waits, for at most recoveryTime, until every client has a response or has given up.
func (c *clients) awaitResponses() {
	c.world.Until(c.world.Now()+recoveryTime, func() bool { return c.open == 0 })
}

// finish waits until every client has a response or has given up, and no node has an open call.
func (c *clients) finish() {
	w := c.world
	longest := lists.Max(c.history, func(op *operation) time.Duration { return w.plan.clientTimeout(&op.step) })

	done := func() bool {
		return c.open == 0 && !slices.ContainsFunc(c.inFlight, func(calls []*operation) bool { return len(calls) > 0 })
	}
	if !w.Until(w.Now()+longest+recoveryTime, done) {
		for _, calls := range c.inFlight {
			for _, op := range calls {
				engine.Violate(model.Live, op.Request.Resource().Key(), "operation %d on node %d has no response %v after all faults ended: %s",
					model.OperationID(op.ID), op.node.id, longest+recoveryTime, inspect.Request(op.step.Request))
			}
		}
	}

	w.Until(w.Now()+time.Second, nil) // let the last responses reach their clients
}
