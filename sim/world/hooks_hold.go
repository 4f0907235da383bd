package world

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"runtime"
	"slices"
	"strings"
	"time"

	"sqsd/node/control/controller"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/task/hook"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// Fault model of holds: a thread may be descheduled between a read and its use. A hold stops a task when it resumes from a wait, or just
// before it submits a call. It then provokes a conflicting operation, and ends once that has completed. The product needs no code for this.
//
// A request is held once, and so briefly that it needs no excuse. Any other task is held for longer. That is a fault of its node's control
// plane for exactly that time, which excuses a request only if it delays the node's first readiness (see meetsSlowStart).
//
// Blind spots: long polls are never held, and fault-free runs hold only requests. Runs with load have only the hooks that cost no time.

const (
	holdRequest  = "hold-request" // after routing and admission
	holdPublish  = "hold-publish" // after the evaluation of filters
	holdRecovery = "hold-recovery"

	longestTaskHold = 1500 * time.Millisecond
)

var requestHolds = []hookKind{
	{point: holdRequest, most: 1, cost: costsTicks, awaits: []*conflict{queueChange, queueChange, keyChange, queueMove}},
	{point: holdPublish, most: 2, cost: costsTicks, rarity: 60, awaits: []*conflict{topicChange}},
}

// taskHolds are named after the package of the held code.
var taskHolds = []hookKind{
	taskHold("membership", 0, registryChange, registryChange, voterChange, leaderChange),
	taskHold("daemon", 100, registryChange, voterChange, leaderChange),
	taskHold("users", 0, keyChange, keyChange, registryChange),
	taskHold("gather", 0, queueMove, messageMove, queueChange, voterChange),
	taskHold("backup", 150, queueMove, messageMove, queueChange, leaderChange),
	taskHold("recovery", 0, registryChange, voterChange, leaderChange),
}

func taskHold(pkg hook.Point, rarity int, awaits ...*conflict) hookKind {
	return hookKind{point: "hold-" + pkg, most: 1, cost: costsTicks, rarity: rarity, awaits: awaits}
}

// conflict is a kind of operation that invalidates what a task has read.
type conflict struct {
	name       string
	rarity     int                                       // the rarity of a hold that meets it
	activities []Activity                                // the activities that lead to it
	request    func(c *client, name string) wire.Request // causes it in a queue or topic; may be nil
}

var (
	leaderChange   = &conflict{name: "a change of leader", rarity: 30, activities: []Activity{leaderTransfer}}
	voterChange    = &conflict{name: "a change of members", rarity: 100, activities: []Activity{rebalance}}
	registryChange = &conflict{name: "a change of the node registry", rarity: 60, activities: []Activity{rebalance, splitCopy}}
	queueMove      = &conflict{name: "a cutover", rarity: 300, activities: []Activity{splitCopy}}
	messageMove    = &conflict{name: "a transfer", rarity: 200, activities: []Activity{moveTask, fanOut}}
	keyChange      = &conflict{name: "a change of keys", rarity: 30} // they rotate all the time
	queueChange    = &conflict{name: "a change of a queue", rarity: 30, request: (*client).conflictInQueue}
	topicChange    = &conflict{name: "a change of subscriptions", rarity: 100, request: (*client).conflictInTopic}
)

func (c *conflict) probe() replica.Probe { return replica.Probe("hook: task held across " + c.name) }

// conflictOf returns the conflict that a command completes, or nil.
func conflictOf(cmd wire.Request) *conflict {
	switch cmd.(type) {
	case *queue.CutoverCommand:
		return queueMove
	case *queue.AcceptCommand:
		return messageMove
	case *queue.PutUsersCommand:
		return keyChange
	case *wire.DeleteQueueRequest, *wire.PurgeQueueRequest, *wire.SetQueueAttributesRequest:
		return queueChange
	case *wire.SubscribeRequest, *wire.UnsubscribeRequest, *wire.SetSubscriptionAttributesRequest, *wire.DeleteTopicRequest:
		return topicChange
	}
	return nil
}

// holds is the part of hooks that holds tasks.
type holds struct {
	began      event.Feed[*hold]
	held       []*hold
	heldOps    map[*operation]bool
	sites      map[callStack]site
	timesHeld  map[site]int
	nextHold   time.Duration // the earliest time to hold a task that serves no request
	provoking  engine.Random // a scripted run does not draw from it
	activities int           // how many activities holds have started
}

type hold struct {
	awaits  *conflict // nil once it has completed
	name    string    // the queue or topic; "" for any
	release func()
}

func (h *hooks) startHolds() {
	w := h.world
	h.heldOps = map[*operation]bool{}
	h.sites = map[callStack]site{}
	h.timesHeld = map[site]int{}
	h.provoking = w.stream("conflicts")
	h.nextHold = engine.Forever
	if !w.plan.faultFree && slices.ContainsFunc(taskHolds, func(k hookKind) bool { return h.enabled[k.point] != nil }) {
		h.nextHold = time.Second
	}

	h.began.Subscribe(h.provoke)
	w.on.Committed.Subscribe(func(e event.Command) {
		if c := conflictOf(e.Request); c != nil && e.Result.Err == nil {
			h.complete(c, e.Request.Resource().Name)
		}
	})
	w.on.LeaderChanged.Subscribe(func(e event.Progress) {
		if e.Status.Leading {
			h.complete(leaderChange, "")
		}
	})
	w.on.MembersChanged.Subscribe(func(event.Members) { h.complete(voterChange, "") })
	w.on.RegistryChanged.Subscribe(func(*controller.Registry) { h.complete(registryChange, "") })

	w.on.Healed.Subscribe(func(topology.NodeID) {
		for _, held := range h.held {
			held.release()
		}
	})
}

// complete ends the holds that wait for a conflict, once its outcome has had time to reach their nodes.
func (h *hooks) complete(c *conflict, name string) {
	for _, held := range h.held {
		if held.awaits == c && (held.name == name || held.name == "" || name == "") {
			held.awaits = nil
			h.world.probe(c.probe())
			h.world.After(h.world.plan.promptness()/4, held.release)
		}
	}
}

// beforeSubmit may hold the running task before it hands a call to a replica.
func (h *hooks) beforeSubmit(p *process, shard topology.ShardID) {
	w := h.world
	if w.task == nil || w.task.op == nil {
		h.holdTask(p)
		return
	}

	op := w.task.op
	s := h.enabled[holdRequest]
	if _, publishes := op.Request.(*wire.PublishRequest); publishes {
		s = h.enabled[holdPublish]
	}
	// A long poll has no time to spare (G9).
	if s == nil || longestWait(op.Request) > 0 || h.heldOps[op] {
		return
	}

	name := op.Request.Resource().Key()
	isMoving := name != "" && slices.Contains(w.splits.cutovers.copying, name) // too brief a window for the hook's rate
	if (isMoving && !w.faults.stopped && s.random.Chance(50)) || h.fires(s, p.replica(int(shard))) {
		h.heldOps[op] = true
		h.hold(p, s, fmt.Sprintf("operation %d", op.ID), op.Request.Resource().Name, 2*w.plan.cluster.tick)
	}
}

// holdTask may hold the running task, unless it serves a request. It prefers the sites that it has held least often.
func (h *hooks) holdTask(p *process) {
	const oddsPerHold = 20
	w := h.world
	if w.Now() < h.nextHold || !h.mayDisturbTask(p) {
		return
	}

	at := h.currentSite(holdSiteDepth)
	s := h.enabled[at.point]
	if s == nil || s.random.IntN(1+oddsPerHold*h.timesHeld[at]) > 0 || !h.fires(s, p.replica(0)) {
		return
	}

	h.timesHeld[at]++
	h.nextHold = w.Now() + s.random.Duration(0, longestTaskHold)
	cause := w.causes.add(cause{what: holdCause, hold: at.point, at: p, from: w.Now(), to: w.Now() + longestTaskHold})
	h.hold(p, s, "a task at "+at.lines, "", longestTaskHold)
	cause.to = w.Now()
}

// mayDisturbTask reports whether the running task is a background task or an admin command, and faults have not ended.
func (h *hooks) mayDisturbTask(p *process) bool {
	w := h.world
	return !w.faults.stopped && w.task != nil && w.task.op == nil && !w.task.checksHealth && p.open
}

// commandHolds are the holds that can fail an admin command, because it waits for the held package with a timeout of a few seconds.
var commandHolds = map[string][]hook.Point{
	"sqsd backup": {"hold-gather"},
	"sqsd import": {"hold-gather"},
	"sqsd shards": {"hold-membership"},
}

// isHarmlessHold reports whether a cause is a held task that can at most delay an admin command.
func (f *cause) isHarmlessHold(command string) bool {
	return f.what == holdCause && !slices.Contains(commandHolds[command], f.hold)
}

// hold blocks the running task until a conflict has completed, or for the longest time.
func (h *hooks) hold(p *process, s *hookState, what, name string, longest time.Duration) {
	w := h.world
	released := &signal{rt: &p.tasks}
	held := &hold{awaits: oneOf(s.random, s.awaits...), name: name, release: released.Notify}
	if name != "" && slices.Contains(w.splits.cutovers.copying, name) {
		held.awaits = queueMove
	}

	text := fmt.Sprintf("hook %s: %s waits for %s", s.point, what, held.awaits.name)
	p.printf("%s", text)
	w.record(Event{Kind: EventHold, Node: p.id, Text: text})

	h.held = append(h.held, held)
	defer func() { h.held = slices.DeleteFunc(h.held, func(other *hold) bool { return other == held }) }() // also after a crash
	h.began.Publish(held)

	w.After(longest, held.release)
	released.wait(context.Background(), context.Background())
	p.printf("hook %s: %s continues", s.point, what)
}

// mostProvoked limits the activities that the holds of a run start.
const mostProvoked = 3

// provoke starts a conflict with ordinary steps, which the script records.
func (h *hooks) provoke(held *hold) {
	w := h.world
	r := h.provoking
	c := held.awaits
	name := held.name
	switch {
	case w.plan.Script != nil || w.isFaultFree():
	case c.request != nil:
		w.clients.urgent = append(w.clients.urgent, urgentRequest{draw: func(by *client) wire.Request { return c.request(by, name) }})
	case w.isCalm() && !w.plan.faultFree:
	case len(c.activities) > 0 && h.activities < mostProvoked && w.plan.Profile != Recovery && w.Now() >= w.faults.exclusiveUntil:
		if a, shard := oneOf(r, c.activities...), r.IntN(w.shards()); w.plan.allows(a) && w.seen.Leaders.Latest[shard] != 0 {
			h.activities++
			w.faults.startActivity(a, shard)
		}
	}
}

// checkedQueue returns the other queue that a machine's latest request of that kind names, or "".
func (h *hooks) checkedQueue(machine topology.NodeID) string {
	for _, op := range slices.Backward(h.world.clients.inFlight[machine-1]) {
		switch r := op.Request.(type) {
		case *wire.CreateQueueRequest, *wire.SetQueueAttributesRequest:
			return redriveTargetOf(r)
		case *wire.StartMessageMoveTaskRequest:
			return r.Destination
		}
	}
	return ""
}

// conflictInQueue keeps to the actions of the run, so that queues still grow in runs without purges. It may return nil.
func (c *client) conflictInQueue(name string) wire.Request {
	if !slices.Contains(c.world.plan.work.queues, name) {
		name = c.queueName()
	}

	a := oneOf(c.random, actDeleteQueue, actPurge, actSetAttributes)
	if c.weights[a] == 0 {
		return nil
	}
	return c.requestFor(a, name)
}

// conflictInTopic changes a filter policy of a topic, or else adds a subscription.
func (c *client) conflictInTopic(name string) wire.Request {
	for _, ref := range slices.Backward(c.world.clients.subscriptions) {
		if ref.Name == name && c.random.Chance(60) {
			policy := wire.Pairs{{Name: wire.AttrFilterPolicy, Value: oneOf(c.random, filterPolicies...)}}
			return &wire.SetSubscriptionAttributesRequest{SubscriptionRef: ref, SubscriptionChange: wire.SubscriptionChange{Attributes: policy}}
		}
	}
	return c.subscribe(topicRef(name))
}

type callStack [24]uintptr

// site is where a task is: its innermost calls in the packages that decide. Runs only compare sites, so their hashes depend neither
// on line numbers nor on inlining.
type site struct {
	point hook.Point
	lines string
}

// These are the numbers of calls in a site. A call to a shard passes through helpers that retry it.
const holdSiteDepth, callSiteDepth = 3, 6

func (h *hooks) currentSite(depth int) site {
	var stack callStack
	n := runtime.Callers(3, stack[:])
	at, known := h.sites[stack]
	if !known {
		at = siteOf(runtime.CallersFrames(slices.Clone(stack[:n])), depth)
		h.sites[stack] = at
	}
	return at
}

// waitsForCaller names the packages that only wait on behalf of their callers, and so are no part of a site.
var waitsForCaller = []string{"task", "host", "replica", "survey", "verdict", "repository"}

func siteOf(frames *runtime.Frames, depth int) (at site) {
	var lines []string
	for more := true; more && len(lines) < depth; {
		var f runtime.Frame
		f, more = frames.Next()

		pkg := path.Base(path.Dir(f.File))
		if !strings.HasPrefix(f.Function, "sqsd/node") || slices.Contains(waitsForCaller, pkg) {
			continue
		}
		lines = append(lines, fmt.Sprintf("%s/%s:%d", pkg, path.Base(f.File), f.Line))
		at.point = cmp.Or(at.point, hook.Point("hold-"+pkg))
	}
	at.lines = strings.Join(lines, " < ")
	return at
}
