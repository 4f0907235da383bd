package world

import (
	"bytes"
	"time"

	"sqsd/model"
	"sqsd/node/codec"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/follow"
	"sqsd/wire"
)

// These scenarios check whom the first upgrade of a shard waits for. A new shard is in format 1, and so takes the path of older data. They
// use the replicas of scenario_timeline.go.
//
// Blind spots: the shard is empty, and a peer of an older release only announces its format: it does not lead or serve like one.

func runFirstUpgradeScenarios(w *World) {
	const scenarioPercent = 15
	if r := w.stream("first upgrade"); w.plan.scenarios && r.Chance(scenarioPercent) {
		checkFirstUpgrades(w.scenarioLog(), r)
	}
}

func checkFirstUpgrades(log *follow.Log, r engine.Random) {
	upgradeWithoutMember(log, r)
	startBesideOlderRelease(log, r, 1)
	startBesideOlderRelease(log, r, 3)
	holdAfterLateUpgrade(log, r)
}

// upgradeWithoutMember: a quorum suffices for the format that serves, but the newest one waits for all nodes.
func upgradeWithoutMember(log *follow.Log, r engine.Random) {
	t := openTimeline(log, r, 3, 3, codec.NewestFormat)
	t.story = "a shard started without one of its voters"
	late := t.nodes[r.Between(1, 2)]
	late.muted = true
	t.expectFormat(check.ServedFormat)
	t.call(&wire.CreateQueueRequest{QueueName: "q"})

	t.story += ", which then arrived"
	late.muted = false
	t.expectFormat(codec.NewestFormat)
}

// startBesideOlderRelease: to each node the others seem to run an older release, so it must leave the shard as that release can open it.
func startBesideOlderRelease(log *follow.Log, r engine.Random, voters int) {
	t := openTimeline(log, r, 3, voters, codec.NewestFormat)
	t.story = "most nodes ran an older release"
	t.isBesideOlder = true
	t.expectFormat(1)

	t.story += ", and were then upgraded"
	t.isBesideOlder = false
	t.expectFormat(codec.NewestFormat)
	t.call(&wire.CreateQueueRequest{QueueName: "q"})
}

// holdAfterLateUpgrade: the hold of --hold-expiry begins with the upgrade, however long the shard has waited for that.
func holdAfterLateUpgrade(log *follow.Log, r engine.Random) {
	const hold = time.Hour
	t := openTimeline(log, r, 3, 1, codec.NewestFormat)
	t.story = "the first upgrade had waited for longer than the hold"
	t.isBesideOlder = true
	t.nodes[0].config.HoldExpiry = hold
	t.nodes[0].start()
	t.expectFormat(1)
	t.now += 2 * hold
	t.expectFormat(1)

	t.isBesideOlder = false
	t.call(&wire.CreateQueueRequest{QueueName: "q", Attributes: wire.Pairs{{Name: wire.AttrMessageRetentionPeriod, Value: "60"}}})
	t.send()
	t.now += hold / 2
	t.checkHeld()
}

// expectFormat leaves time for an election and an upgrade, and then checks the format at the first voter.
func (t *timeline) expectFormat(want codec.Format) {
	t.run(8 * time.Second)
	got := t.nodes[0].replica.Status().Format
	t.violateIf(got != want, model.Live, "the shard has format %d, want %d", got, want)
}

// clusterFormat is what the node registry would say about the nodes outside the shard.
func (t *timeline) clusterFormat() codec.Format {
	if t.isBesideOlder {
		return check.ServedFormat - 1
	}
	return codec.NewestFormat
}

// announceOlder replaces the format in a heartbeat response, which is protobuf field 1000, with the last one that does not serve.
func announceOlder(frame []byte) []byte {
	return bytes.Replace(frame, []byte{0xc0, 0x3e, byte(codec.NewestFormat)}, []byte{0xc0, 0x3e, byte(check.ServedFormat - 1)}, 1)
}
