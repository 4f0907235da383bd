package world

import (
	"fmt"
	"time"

	"sqsd/node/codec"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/follow"
	"sqsd/wire"
)

// In these scenarios, three voters start at different times. They use the replicas of scenario_timeline.go.

// holdOlderData starts a cluster with --hold-expiry on overdue messages of the previous release. The shard must serve them for the whole
// hold, although one node is late.
func holdOlderData(log *follow.Log, r engine.Random) {
	const hold = time.Hour
	t := newTimelineWithMessage(log, r, oneOf(r, 3, 4), 3, codec.ServedFormat)
	t.story = "the cluster started with --hold-expiry on data of the previous release, and one node was late"

	for _, n := range t.nodes {
		n.config.Format = codec.NewestFormat
		n.config.HoldExpiry = hold
	}
	late := t.nodes[2]
	late.muted = true
	late.config.Format = codec.ServedFormat

	t.now += oneOf(r, defaultRetention-hold/2, 7*day)
	t.restartAll()
	late.muted = r.Chance(50)
	t.run(4 * time.Second)

	late.muted = false
	late.config.Format = codec.NewestFormat
	late.start()
	t.awaitLeader()
	t.now += hold - 2*time.Minute
	t.checkHeld()
}

var upgradeOrders = [][]int{{0, 1, 2}, {2, 1, 0}, {1, 0, 2}}

// upgradeWithHold adds --hold-expiry in a rolling upgrade. The shard must serve throughout.
func upgradeWithHold(log *follow.Log, r engine.Random, order []int) {
	const hold = time.Hour
	t := newTimelineWithMessage(log, r, 3, 3, codec.ServedFormat)
	t.now += defaultRetention - hold/2

	for _, i := range order {
		n := t.nodes[i]
		t.story = fmt.Sprintf("a rolling upgrade with --hold-expiry has reached node %d", n.config.Node)
		n.replica.PrepareStop(func() {})
		t.run(2 * time.Second)
		n.config.Format = codec.NewestFormat
		n.config.HoldExpiry = hold
		n.start()
		t.run(10 * time.Second)
		t.checkKept()
	}
	t.now += hold - 5*time.Minute
	t.checkHeld()
}

// bootSecondsOff restarts the preferred leader with a clock that is off by less than the ten seconds within which two clocks agree. Its
// peer still has the confirmed time, so timeouts must run by that.
func bootSecondsOff(log *follow.Log, r engine.Random) {
	t := newTimeline(log, r, 3, 3, codec.NewestFormat)
	t.call(&wire.CreateQueueRequest{QueueName: "q"})
	t.nodes[2].muted = true
	t.run(12 * time.Second) // queue time must not bound the error

	t.quorum = 1
	t.wrong = oneOf[time.Duration](r, -1, -1, 1) * r.Duration(6*time.Second, 9*time.Second)
	t.story = fmt.Sprintf("a node started with its clock off by %v, while another was down", t.wrong)
	t.nodes[0].start()
	t.run(8 * time.Second)
	t.send()
}
