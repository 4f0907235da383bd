package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/wire"
)

// The availability oracle checks G10 for each queue: every request that fails or is late needs a cause in the fault record
// (check_causes.go) that concerns the shard of its queue, or the node that it was sent to.

// checkAvailability is called when a client has a response or has given up. A violation does not end the run, because what follows from
// it may be worse.
func (w *World) checkAvailability(op *operation) {
	q := op.inquiry(time.Duration(op.Call), w.Now())
	what := ""
	switch {
	case op.unavailable != nil:
		what = fmt.Sprintf("failed with %q", op.unavailable.Text)
	case op.neverArrived && op.node == nil:
		what = "found no ready node at the load balancer"
	case op.neverArrived, op.step.Timeout != 0 && op.Unknown, op.lost:
		return // the client chose a node that is down, did not wait, or has a bad connection
	case op.Unknown:
		what = "got no response"
	case q.to-q.from > longestWait(op.Request)+w.plan.failover()+w.plan.longestHold(op.Request):
		what = fmt.Sprintf("took %v", q.to-q.from)
	}
	w.causes.update()
	if w.causeOf(op, q) != "" {
		w.excused++
	} else if w.judged++; what != "" && !w.isOverloaded(op) && !w.isAtLimit(op) && !w.fanOut.excuses(op) {
		w.unavailable(op.Request.Resource().Key(), nil, "%s, operation %d, %s, although %s", op.Request.Action(), model.OperationID(op.ID), what,
			w.healthOf(op, q))
	}
}

// longestHold is how long a response may wait for dead letters or deliveries to arrive.
func (p *Plan) longestHold(req wire.Request) time.Duration {
	if _, publishes := req.(*wire.PublishRequest); publishes {
		return p.cluster.callTimeout * 3 / 5
	}
	return p.cluster.callTimeout / 5
}

// unavailable records the first violation of availability.
func (w *World) unavailable(queue string, operations []int, format string, args ...any) {
	if w.outage == nil {
		w.outage = model.NewViolation(model.ByMonitor, model.Live, queue, "", format, args...).By(operations...)
		w.record(Event{Kind: EventViolation, Violation: w.outage})
		w.Trace.Printf(0, "%v", w.outage)
	}
}

// healthOf describes why a request had no reason to fail.
func (w *World) healthOf(op *operation, q inquiry) model.Phrase {
	var shards model.Phrase
	for i, shard := range w.shardsOf(op, q) {
		next := model.NewPhrase("%v", model.Shard(shard))
		if i > 0 {
			next = model.NewPhrase("%v and %v", shards, next)
		}
		shards = next
	}
	return model.NewPhrase("%v had a healthy quorum and no fault for %v before the request", shards, w.plan.failover().Round(time.Millisecond))
}

func (op *operation) inquiry(from, to time.Duration) inquiry {
	return inquiry{from: from, to: to, entry: op.node, balanced: op.step.Node == 0, send: needsSpace(op.Request), throttled: isSend(op.Request)}
}

// needsSpace reports whether the manual lets a request fail on full disks.
func needsSpace(req wire.Request) bool {
	switch req.(type) {
	case *wire.SendMessageRequest, *wire.SendMessageBatchRequest, *wire.PublishRequest, *wire.CreateQueueRequest:
		return true
	}
	return false
}

// causeOf returns a fault that could have failed or delayed an operation, or "".
func (w *World) causeOf(op *operation, q inquiry) string {
	for _, shard := range w.shardsOf(op, q) {
		if what := w.causes.find(shard, q); what != "" {
			return what
		}
	}
	return w.observer.cutovers.causeOf(op.Request.Resource().Key(), q)
}

const (
	// settling is how long after the node registry has recorded a complete split a request may still start at the old shard.
	settling = 5 * time.Second
	// retryWindow is how long a retry of a send is recognized, and therefore starts at the old shard.
	retryWindow = 20 * time.Second
)

// shardsOf returns the shards that an operation depends on: that of its queue, and the earlier ones of a recent split. Listings need
// all shards, and so do requests that check other queues.
func (w *World) shardsOf(op *operation, q inquiry) (shards []int) {
	name, grace := op.Request.Resource().Key(), settling
	if op.Request.Resource().Name == "" || namesOtherQueues(op.Request) {
		return w.allShards(q.to)
	}
	if op.step.Attempt > 1 {
		grace += retryWindow
	}
	learned := q.from - grace
	if q.entry != nil && !w.plan.faultFree && w.plan.cluster.later > 0 { // a node hears of it when it has recovered from its own faults
		for _, f := range w.causes.all {
			if (f.at == q.entry || f.peer == q.entry) && f.kind == absent && f.overlaps(learned, q.to) && f.to != forever {
				learned = min(learned, f.from-grace)
			}
		}
	}
	sharding, s := w.plan.sharding(), w.splits
	for shard := sharding.First(name); ; {
		next := sharding.Next(name, shard)
		if uint64(next) >= uint64(len(s.added)) || s.added[next] > q.to {
			return append(shards, int(shard))
		}
		if s.settled[next] > learned {
			shards = append(shards, int(shard))
		}
		shard = next
	}
}

func (w *World) allShards(at time.Duration) (shards []int) {
	for shard, added := range w.splits.added {
		if added <= at {
			shards = append(shards, shard)
		}
	}
	return shards
}

func namesOtherQueues(req wire.Request) bool {
	switch r := req.(type) {
	case *wire.ListDeadLetterSourceQueuesRequest, *wire.StartMessageMoveTaskRequest:
		return true
	case *wire.CreateQueueRequest:
		return redriveTarget(r.Attributes) != ""
	case *wire.SetQueueAttributesRequest:
		return redriveTarget(r.Attributes) != ""
	}
	return false
}

// longestWait is how long a receive may wait for messages. The queue's own wait time counts if the request has none.
func longestWait(req wire.Request) time.Duration {
	if r, ok := req.(*wire.ReceiveMessageRequest); ok {
		return time.Duration(r.WaitTimeSeconds.Or(longestQueueWait)) * time.Second
	}
	return 0
}

// isOverloaded reports whether a request was rejected for lack of memory while clients had sent its shard more than the plan allows.
func (w *World) isOverloaded(op *operation) bool {
	if op.unavailable == nil || !strings.Contains(op.unavailable.Text, "too many requests") {
		return false
	}
	c := &w.plan.cluster
	bytes := 0
	if c.shards > 1 { // a transfer or a part of a split may be pending, too
		bytes = max(c.maxEntry, c.chunk)
	}
	bytes += w.fanOut.pendingBytes(time.Duration(op.Call))
	bytes += w.importedBytes(time.Duration(op.Call))
	for _, other := range slices.Backward(w.clients.history) {
		if other.Call < op.Call-int64(time.Minute) {
			break
		}
		if !other.settled && !other.neverArrived || other.settledAt >= time.Duration(op.Call) || other.Unknown && other.Call > op.Call-int64(c.callTimeout) {
			bytes += len(text(other.Request)) + 100
		}
	}
	return bytes > c.maxPending
}

// isDisturbed implements model.History.Disturbed, which times long polls. Besides faults, a change of leader or a cutover may delay one.
func (w *World) isDisturbed(byID map[int]*operation) func(o *model.Operation, from, to int64) bool {
	return func(o *model.Operation, from, to int64) bool {
		op := byID[o.ID]
		if op == nil {
			return true
		}
		q := op.inquiry(time.Duration(from), time.Duration(to))
		q.delay, q.balanced = true, false
		if op.movedDeadLetters && to >= op.Return || op.ended && op.node != nil && op.endedByShutdown {
			return true
		}
		for _, shard := range w.shardsOf(op, q) {
			changes := func(l leadership) bool { return q.from-w.plan.handover() <= l.from && l.from <= q.to+w.plan.handover() }
			replays := func(c cause) bool { return c.at == op.node && c.shard == shard && c.overlaps(q.from, q.to) }
			if slices.ContainsFunc(w.causes.shards[shard].leaders, changes) || slices.ContainsFunc(w.causes.replays, replays) {
				return true
			}
		}
		return w.causeOf(op, q) != ""
	}
}

// handover is how long a leadership transfer may delay a request: up to a tick until it is tried again.
func (p *Plan) handover() time.Duration { return 2*p.cluster.tick + p.promptness() }

// checkCommand checks an admin command that needs all groups, and that is possible from an instant on.
func (w *World) checkCommand(at *process, name string, since time.Duration, err error, possible time.Duration) {
	if err == nil || since < possible+settling || since < at.startedAt+settling {
		return
	}
	if w.causes.update(); w.causes.hindersCommands(since) {
		return
	}
	for _, shard := range w.groups() {
		if w.causes.find(shard, inquiry{from: since, to: w.Now(), entry: at, delay: true}) != "" {
			return
		}
	}
	w.unavailable("", nil, "%s failed at node %d, although all shards had a healthy quorum and no fault: %v", name, at.id, err)
}

// cutovers are the periods in which queues were frozen by a split.
type cutovers struct {
	world   *World
	copying []string  // by shard: the queue that is leaving
	done    []uint64  // by shard: the number of the latest cutover
	copies  []cutover // from the start of each copy to its cutover
	frozen  []cutover
}

type cutover struct {
	queue    string
	shard    node.ShardID
	from, to time.Duration
	parts    int // that were copied while it was frozen
}

// note is called when the first replica applies a command.
func (c *cutovers) note(shard node.ShardID, cmd wire.Request, result queue.Result) {
	last := func(shard node.ShardID) *cutover {
		for i := range slices.Backward(c.frozen) {
			if f := &c.frozen[i]; f.shard == shard && f.to == forever {
				return f
			}
		}
		return &cutover{}
	}
	switch cmd := cmd.(type) {
	case *queue.CopyCommand:
		if c.copying[shard] == "" {
			c.copying[shard] = cmd.QueueName
			c.world.faults.seeCopy(shard, cmd.QueueName)
			c.copies = append(c.copies, cutover{queue: cmd.QueueName, shard: shard, from: c.world.Now(), to: forever})
		}
	case *queue.FreezeCommand:
		if result.Err == nil {
			c.frozen = append(c.frozen, cutover{queue: c.copying[shard], shard: shard, from: c.world.Now(), to: forever})
			c.world.splits.seeFreeze(shard)
		}
	case *queue.IngestCommand:
		last(node.ShardID(c.world.plan.sharding().Parent(uint32(shard)))).parts++
	case *queue.CutoverCommand:
		if cmd.Number > c.done[shard] {
			last(shard).to, c.copying[shard], c.done[shard] = c.world.Now(), "", cmd.Number
			c.world.splits.noteCutover()
			for i := range c.copies {
				if copied := &c.copies[i]; copied.shard == shard {
					copied.to = min(copied.to, c.world.Now())
				}
			}
		} else if c.copying[shard] != "" {
			c.world.probe(staleCutover)
		}
	}
}

// causeOf returns a cutover that explains a delay. Only one for which writes had outpaced the copy explains a failure. A long copy
// explains both for a send.
func (c *cutovers) causeOf(queue string, q inquiry) string {
	for _, f := range c.frozen {
		if (f.queue == queue || queue == "") && f.from <= q.to && q.from <= f.to && (q.delay || f.parts > manyParts) {
			return "the cutover of " + f.queue
		}
	}
	for _, f := range c.copies {
		if q.throttled && f.queue == queue && f.from+c.world.plan.cluster.callTimeout <= q.to && q.from <= f.to {
			return "the long copy of " + f.queue
		}
	}
	return ""
}

// manyParts is how many parts a cutover copies at most, unless the copy was outpaced.
const manyParts = 3

// checkElections checks that a fault-free run has few elections besides those that the operator causes, if its clocks are good enough.
func (w *World) checkElections() *model.Violation {
	const first, perChange = 3, 8 // leaders of each shard: the first, the preferred one and one for luck; and while a node comes or goes
	keepsLeaders := func(e FaultEvent) bool { return e.Kind == faultBackup || e.Kind == faultImport }
	changes := len(slices.DeleteFunc(slices.Clone(w.faults.script), keepsLeaders))
	upgrades := 2 * len(w.plan.cluster.old) // the run ends with a graceful restart of each old node, which gives up and regains its shards
	n, shards := len(w.observer.elections), len(w.plan.groups())
	skewed := slices.ContainsFunc(w.causes.all, func(c *cause) bool { return c.kind == slow })
	if !w.plan.faultFree || skewed || n <= (first+perChange*changes+upgrades)*shards {
		return nil
	}
	return model.NewViolation(model.ByFinalCheck, model.Live, "", "", "%d leaders were elected in %d shards during a fault-free run", n, shards)
}
