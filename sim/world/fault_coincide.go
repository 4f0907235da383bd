package world

import (
	"slices"
	"time"

	"sqsd/model/lists"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// Fault model of coincidences: some runs draw a group of activities. When one of them begins in a shard, the others are started there at
// once, by ordinary steps and faults. The script records those, so a run of the script needs no group.

const (
	// Each activity triggers the others at most mostTriggers times, triggerPause apart, and not while the cluster starts.
	mostTriggers = 2
	triggerPause = 1500 * time.Millisecond
)

// coincidences records how often and when each activity has triggered the others.
type coincidences struct {
	triggered [Activities]int
	latest    [Activities]time.Duration
}

// drawCoincidence draws the group. It favors the activities that few plans allow.
func (p *Plan) drawCoincidence(r engine.Random) {
	const runPercent, favoredPercent, othersPercent = 8, 85, 45
	if p.cluster.slowTransfer > 0 { // cutovers and backups must meet messages in transfer
		for _, a := range []Activity{splitCopy, moveTask, backingUp} {
			p.coinciding.set(a, true)
		}
	}
	if p.solo.until != 0 || !p.drawFavoringSplits(r, runPercent) {
		return
	}
	for _, a := range []Activity{splitCopy, rebalance, moveTask, formatUpgrade} {
		p.coinciding.set(a, p.allows(a) && r.Chance(favoredPercent))
	}
	for _, a := range []Activity{snapshot, bulkExpiry, purging, backingUp, importing, fullDisk, leaderTransfer, sleep} {
		p.coinciding.set(a, r.Chance(othersPercent))
	}
	p.coinciding.set(fanOut, p.allows(fanOut) && r.Chance(favoredPercent))
}

// drawFavoringSplits returns true with the given probability. A run with splits has a second chance.
func (p *Plan) drawFavoringSplits(r engine.Random, percent int) bool {
	const secondChancePercent = 12
	return r.Chance(percent) || (p.cluster.later > 0 && r.Chance(secondChancePercent))
}

// allows reports whether the plan has what an activity needs.
func (p *Plan) allows(a Activity) bool {
	c := &p.cluster
	lacks := [Activities]bool{
		splitCopy: c.later == 0, rebalance: c.spares == 0, moveTask: p.work.redriven == 0, formatUpgrade: len(c.old) == 0,
		fanOut: len(p.work.topics.names) == 0,
	}
	return !lacks[a]
}

// seeActivity is called when an activity begins in a shard.
func (f *faults) seeActivity(begun Activity, shard int) {
	w := f.world
	c := &f.coincidences
	switch {
	case w.plan.Script != nil, !w.plan.coinciding.has(begun):
		return
	case f.stopped, w.isFaultFree(), w.Now() < f.exclusiveUntil: // faults are suppressed
		return
	case c.triggered[begun] == mostTriggers, w.Now() < c.latest[begun]+triggerPause: // too often or too soon
		return
	}

	c.triggered[begun]++
	c.latest[begun] = w.Now()

	for a := range Activities {
		if w.plan.coinciding.has(a) && !w.activities.shards[shard].current.has(a) {
			f.startActivity(a, shard)
		}
	}
}

// startActivity takes the quickest action that leads to an activity in a shard. No action can force a shard to sleep.
func (f *faults) startActivity(a Activity, shard int) {
	w := f.world
	r := f.triggers.random
	leader := w.seen.Leaders.Latest[shard]
	anyNode := oneOf(r, w.cluster()...).id
	lasts := r.Duration(200*time.Millisecond, time.Second)

	switch a {
	case splitCopy:
		if w.splits.wanted < w.plan.cluster.shards {
			f.begin(FaultEvent{Kind: faultAddShards, Node: anyNode, Count: w.splits.wanted + 1})
		}
	case rebalance:
		if spare := w.operator.spare(); spare != 0 {
			f.begin(FaultEvent{Kind: faultJoin, Node: spare})
		} else if w.operator.isIdle() {
			f.begin(FaultEvent{Kind: faultRejoin, Node: anyNode})
		}
	case snapshot: // if the leader truncates its log meanwhile
		if anyNode != leader {
			f.begin(FaultEvent{Kind: faultIsolate, Node: anyNode, Duration: lasts / 2})
		}
	case moveTask, purging, fanOut:
		w.clients.urgent = append(w.clients.urgent, urgentRequest{activity: a, shard: shard})
	case bulkExpiry:
		f.begin(FaultEvent{Kind: faultImport, Node: anyNode, Count: 6 * manyExpired, Delay: w.plan.promptness()/2 + lasts/2})
	case backingUp: // only one of two can lock the repository, so the other writes a plain file
		f.begin(FaultEvent{Kind: faultBackup, Node: anyNode})
		f.begin(FaultEvent{Kind: faultBackup, Node: anyNode})
	case importing:
		f.begin(drawImport(r, anyNode))
	case formatUpgrade:
		f.upgradeAll()
	case fullDisk:
		f.begin(FaultEvent{Kind: faultLowSpace, Node: oneOf(r, leader, anyNode), Duration: lasts, Full: r.Chance(50)})
	case leaderTransfer:
		f.begin(FaultEvent{Kind: faultDrain, Node: leader, Duration: lasts})
	}
}

// begin injects a fault at once, if the plan allows its kind.
func (f *faults) begin(e FaultEvent) {
	p := &f.world.plan
	switch {
	case p.faultFree && !e.IsAdmin():
	case e.Kind.betweenNodes && p.cluster.nodes == 1:
	case e.Kind == faultImport && len(f.world.imports.jobs) == mostImports:
	default:
		f.injectAfter(0, e)
	}
}

// upgradeAll replaces the old binaries. A fault-free run has its rolling upgrade instead.
func (f *faults) upgradeAll() {
	for _, p := range f.world.cluster() {
		if p.isOld() {
			f.begin(FaultEvent{Kind: faultUpgrade, Node: p.id, Duration: 10 * time.Millisecond})
		}
	}
}

// urgentRequest asks the next free client to start a purge, a move task or a Publish.
type urgentRequest struct {
	activity Activity
	shard    int
	draw     func(*client) wire.Request // if not nil, it supplies the request instead
}

// nextRequest returns an urgent request if there is one, and otherwise draws one.
func (c *client) nextRequest() wire.Request {
	all := c.world.clients
	topics := &c.world.plan.work.topics
	if req := c.longDelayRequest(); req != nil {
		return req
	}
	if req := c.backoffRequest(); req != nil {
		return req
	}

	if len(all.urgent) == 0 && len(topics.names) > 0 && c.random.Chance(topics.share) && !c.readsCounters {
		return c.topicRequest()
	}
	if len(all.urgent) == 0 {
		return c.drawRequest(c.drawAction())
	}

	u := all.urgent[0]
	all.urgent = all.urgent[1:]
	if u.draw != nil {
		return u.draw(c)
	}
	if u.activity == fanOut {
		return c.publish(topicRef(oneOf(c.random, c.world.plan.work.topics.names...)), c.world.plan.work.batch)
	}
	if u.activity == purging {
		name := c.queueIn(u.shard, c.world.plan.work.queues)
		return &wire.PurgeQueueRequest{QueueRef: refTo(name)}
	}

	r := c.taskFrom(c.queueIn(u.shard, all.deadLetterQueues))
	r.MaxNumberOfMessagesPerSecond = wire.Int(oneOf[int32](c.random, 1, 3, 20)) // so that it lasts
	return r
}

// queueIn draws one of names, preferring a queue that the shard is copying or owns.
func (c *client) queueIn(shard int, names []string) string {
	w := c.world
	if copied := w.splits.cutovers.copiedQueue(shard); slices.Contains(names, copied) {
		return copied
	}

	here := lists.Filter(names, func(name string) bool { return w.ownerOf(name) == shard })
	if len(here) == 0 {
		return c.queueName()
	}
	return oneOf(c.random, here...)
}
