package world

import (
	"time"

	"sqsd/model"
	"sqsd/node/queue"
	"sqsd/node/replica/clocks"
	"sqsd/node/topology"
	"sqsd/wire"
)

// A guard against a wrong clock must postpone only what is in doubt, and must end. These scenarios use the five nodes of
// scenario_clock_minority.go.

// bootWithDueTimers starts a minority with the right time. Its queue needs several steps to catch up.
func (t *timeline) bootWithDueTimers() {
	t.story = "two nodes of five started first, with many due timers"
	for _, n := range t.nodes {
		n.config.Limits.DueBatch = 1
	}
	delayed := wire.NewMessage{MessageBody: "m", DelaySeconds: wire.Int(60)}
	for range 3 {
		t.call(&wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: "q"}, NewMessage: delayed})
	}

	t.now += day
	t.cutOff = true
	t.restartAll()
	t.run(3 * time.Second)
	t.cutOff = false
	t.run(3 * time.Second)

	t.nodes[0].checkExpired("q", defaultRetention-day)
}

// leapAhead steps all clocks ahead by a week, as a suspend does. Node 5 leads shard 1, and is outside shard 0.
func (t *timeline) leapAhead() {
	t.story = "all clocks stepped ahead by a week"
	t.restartWithSharedTime()
	n := t.addShard(1, 5)[4]
	t.now += time.Hour
	t.run(3 * time.Second)

	t.quorum = 5
	t.wrong = 7 * day
	t.run(3 * time.Second)
	rt := inlineRuntime{node: n}
	behind := rt.Now().Sub(n.config.Time.Now(rt))
	t.violateIf(behind > agreement, model.MonotonicTime, "keys expire %v late", behind)

	t.now += 10 * time.Minute
	t.run(3 * time.Second)
	at := n.call(&wire.CreateQueueRequest{QueueName: "r"}).At
	behind = time.Duration(n.Now()-at.Time) * time.Millisecond
	t.violateIf(behind > agreement, model.MonotonicTime, "queue time is still %v behind after ten minutes", behind)
}

// splitAfterWrongBoot splits a shard whose queue time is ahead. The time of the new shard was never in doubt.
func (t *timeline) splitAfterWrongBoot() {
	t.story = "a shard was added after two clocks of five had been ahead"
	t.wrong = maxWrongClock
	t.cutOff = true
	t.restartWithSharedTime()
	t.send()
	t.wrong = 0
	t.cutOff = false
	t.run(3 * time.Second)

	n := t.addShard(2, 1)[0]
	own, moved := nameInAddedShard("own"), nameInAddedShard("moved")
	n.storeBacklog(own)
	n.checkExpired(own, defaultRetention)

	n.storeBacklog(own)
	t.nodes[0].storeBacklog(moved)
	n.call(&queue.SplitCommand{Shards: 3})
	t.call(&queue.SplitCommand{Shards: 3, Migrate: true})

	t.run(3 * time.Second)
	t.violateIf(t.nodes[0].replica.QueuesToMove() > 0, model.Live, "a queue stays frozen in its cutover")
	t.violateIf(n.count(own) != backlogMessages || n.count(moved) != backlogMessages, model.Durable, "new messages expired in a split")
}

func nameInAddedShard(name string) string {
	for topology.OwnerOf(name, 2, 3) != 2 {
		name += "-"
	}
	return name
}

// checkExpired lets the rest of a queue's retention period pass.
func (n *timelineNode) checkExpired(name string, rest time.Duration) {
	n.timeline.now += rest
	n.timeline.run(3 * time.Second)
	n.timeline.violateIf(n.count(name) > 0, model.MonotonicTime, "a message outlasts its retention period")
}

// restartWithSharedTime gives each node one time for all shards that it opens from now on.
func (t *timeline) restartWithSharedTime() {
	for _, n := range t.nodes {
		n.config.Time = &clocks.SharedTime{}
	}
	t.restartAll()
}
