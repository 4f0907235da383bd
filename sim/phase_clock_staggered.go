package sim

import (
	"fmt"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/codec"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// In these trials, three voters start at different times. They use the timeline of phase_sole_voter.go.

// holdOlderData starts a cluster with --hold-expiry on overdue messages, in a format that cannot record the hold. The shard may wait for
// the late node, but must then serve the messages for the whole hold.
func holdOlderData(r engine.Random) {
	const otherRegionPercent = 50
	const hold = time.Hour
	format := node.Format(r.Between(int(codec.OldestFormat), int(codec.FormatReprieve-1)))
	t := newClockTrial(r, oneOf(r, 3, 4), 3, format)
	t.story = fmt.Sprintf("the cluster started with --hold-expiry on data of format %d, and one node was late", format)
	t.call(&wire.CreateQueueRequest{QueueName: "q"})
	t.send()

	newRegion := oneOf(r, region, "eu-north-1") // a change takes a log entry
	for _, n := range t.nodes {
		n.config.Format = node.NewestFormat
		n.config.HoldExpiry = hold
		n.config.Region = newRegion
		n.config.ClusterFormat = func() node.Format { return format } // this shard stores the node registry
	}
	late := t.nodes[2]
	late.muted = true
	late.config.Format = codec.FormatReprieve - 1
	if format < codec.FormatNamespace && r.Chance(otherRegionPercent) { // its settings hold back the upgrade, instead of its release
		late.config.Format = node.NewestFormat
		late.config.Region = "eu-south-1"
	}

	t.now += oneOf(r, defaultRetention-hold/2, 7*day)
	t.restartAll()
	late.muted = r.Chance(50) // else it may allow an upgrade that is still too old
	t.run(3 * time.Second)
	t.now += oneOf(r, 0, 2*hold)
	t.run(time.Second)

	late.muted = false
	late.config.Format = node.NewestFormat
	late.config.Region = newRegion
	late.start()
	t.awaitLeader()
	t.now += hold - 2*time.Minute
	if t.count() == 0 {
		engine.Violate(model.Durable, "", "a message expired during the hold: %s", t.story)
	}
}

var upgradeOrders = [][]int{{0, 1, 2}, {2, 1, 0}, {1, 0, 2}}

// upgradeWithHold adds --hold-expiry in a rolling upgrade from a format that cannot record the hold. The shard must serve throughout.
func upgradeWithHold(r engine.Random, order []int) {
	const hold = time.Hour
	t := newClockTrial(r, 3, 3, codec.FormatReprieve-1)
	t.call(&wire.CreateQueueRequest{QueueName: "q"})
	t.send()
	t.now += defaultRetention - hold/2

	for _, i := range order {
		n := t.nodes[i]
		t.story = fmt.Sprintf("a rolling upgrade with --hold-expiry has reached node %d", n.config.Node)
		n.replica.PrepareStop(func() {})
		t.run(2 * time.Second)
		n.config.Format = node.NewestFormat
		n.config.HoldExpiry = hold
		n.start()
		t.run(10 * time.Second)
		t.checkKept()
	}
	t.now += hold - 5*time.Minute
	if t.count() == 0 {
		engine.Violate(model.Durable, "", "a message expired during the hold: %s", t.story)
	}
}

// bootSecondsOff restarts the preferred leader with a clock that is off by less than the ten seconds within which two clocks agree. Its
// peer still has the confirmed time, so timeouts must run by that.
func bootSecondsOff(r engine.Random) {
	t := newClockTrial(r, 3, 3, node.NewestFormat)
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
