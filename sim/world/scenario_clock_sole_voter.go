package world

import (
	"fmt"
	"time"

	"sqsd/model"
	"sqsd/node/codec"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// A sole voter that reads no other clock must follow its own, so its timeouts say nothing about true time, and the history's checks do not
// apply. Its messages must still last for their retention period. Showing that takes days, so this scenario runs replicas on a timeline of
// their own: a single-node server, or a sole voter whose two peers are reachable or not.
//
// Blind spots: the scenario has one queue and no other faults.

// ntpDelay is the longest time for which the manual lets the only clock be ahead.
const ntpDelay = 9 * time.Minute

func runSoleVoterScenario(w *World) {
	const (
		upgradePercent             = 50
		restartAtCorrectionPercent = 30
		restartLaterPercent        = 50
		wrongAgainPercent          = 50
	)

	r := w.stream("sole voter")
	if !w.plan.scenarios {
		return
	}

	nodes := oneOf(r, 1, 1, 3)
	format := codec.NewestFormat
	wrong := oneOf[time.Duration](r, -1, 1) * r.Duration(time.Hour, maxWrongClock)
	downtime := oneOf(r, 0, time.Second, day, 5*day)
	if nodes == 1 && downtime > 0 && r.Chance(upgradePercent) { // the start with the wrong clock is also an upgrade
		format = codec.ServedFormat
	}

	t := newTimeline(w.scenarioLog(), r, nodes, 1, format)
	t.call(&wire.CreateQueueRequest{QueueName: "q"})
	t.checkRetryAfterRestart()
	t.now += oneOf(r, 0, day, 5*day)
	t.send()

	t.wrong = wrong
	t.cutOff = r.Chance(30)
	t.story = fmt.Sprintf("a sole voter (nodes: %d, cut off: %t) had its clock off by %v, after a downtime of %v", len(t.nodes), t.cutOff,
		wrong, downtime)

	t.now += downtime
	if downtime > 0 {
		t.nodes[0].config.Format = codec.NewestFormat
		t.nodes[0].start()
	}
	t.send()
	t.now += r.Duration(0, ntpDelay)
	t.send()

	t.wrong = 0
	if wrong > 0 && r.Chance(restartAtCorrectionPercent) { // with a clock that was behind, this would look like a downtime
		t.nodes[0].start()
	}
	t.run(time.Second)

	if r.Chance(restartLaterPercent) {
		t.nodes[0].start()
	}
	t.cutOff = false
	if wrong > 0 && r.Chance(wrongAgainPercent) {
		t.bootWrongAgain(wrong)
	}

	t.checkRetention(max(0, wrong))
}

// bootWrongAgain is the next boot of a machine whose hardware clock is always ahead.
func (t *timeline) bootWrongAgain(wrong time.Duration) {
	t.story += ", and again at a later boot"
	t.run(time.Second)
	t.now += time.Hour
	t.send()
	t.wrong = wrong
	t.nodes[0].start()
	t.checkKept()
	t.wrong = 0
}

// checkRetryAfterRestart sends the first message. In a cluster, a retry seldom reaches a leader that has restarted since its send.
func (t *timeline) checkRetryAfterRestart() {
	t.sentAt = append(t.sentAt, t.now)
	for number := range uint8(3) {
		send := sendRequest("q", "m")
		send.By().Attempt = wire.Attempt{Call: 1, Number: number + 1}
		t.call(send)
		t.nodes[0].replica.Close()
		t.nodes[0].replica = nil
		t.nodes[0].start()
	}
	if n := t.count(); n != 1 {
		engine.Violate(model.AtMostOnce, "", "a send that was retried after graceful restarts was stored %d times", n)
	}
}
