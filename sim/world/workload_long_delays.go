package world

import (
	"time"

	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// Clients change a queue's longest delay, and send messages with long delays, which then wait through the run's faults, splits, backups and
// repairs. The delays end in three places: under faults after an import (copyMessage), at exact instants in the timed scenario,
// and before the drain in the few runs that can afford 15 idle minutes. In the others, the drain deletes the messages.
//
// Blind spot: no delay that a client has set ends during a fault, unless a clock jumps.

var longDelayWorkload = workload{
	stream: "long delays", draw: (*Plan).drawLongDelay, check: awaitLongDelays,
	probes: rarities{probeBackupOfScheduled: {Default: 40, Moves: 40}},
}

const probeBackupOfScheduled replica.Probe = "backup: plain file of a queue that has only scheduled messages"

const awaitedDelay, monthDelay = 901, 30 * 24 * 60 * 60 // seconds

func (p *Plan) drawLongDelay(r engine.Random) {
	chance := 25
	if len(p.importSteps()) > 0 { // few runs have imports
		chance = 75
	}
	if p.Profile == Lite || p.solo.until != 0 || p.hasLoad() || !r.Chance(chance) {
		return
	}

	p.longDelay = monthDelay
	if r.Chance(3) {
		p.longDelay = awaitedDelay
	}
}

// longDelayRequest sometimes draws a change of a queue's longest delay or a send that needs one, and otherwise returns nil.
func (c *client) longDelayRequest() wire.Request {
	const requestPercent = 12
	w := c.world
	if w.plan.longDelay == 0 || c.readsCounters || !c.random.Chance(requestPercent) {
		return nil
	}

	ref := refTo(c.queueName())
	switch n := c.random.IntN(100); {
	case wire.IsFIFO(ref.Name):
		return nil
	case n < 30:
		value := oneOf(c.random, "30d", "30 days", "1y", "365d", "901", "off")
		return &wire.TagQueueRequest{QueueRef: ref, Tags: wire.Pairs{{Name: wire.MaxDelayTag, Value: value}}}
	case n < 33:
		return &wire.UntagQueueRequest{QueueRef: ref, TagKeys: wire.Names{wire.MaxDelayTag}}
	}

	delay := wire.Int(int32(w.plan.longDelay))
	if c.random.Chance(50) {
		send := &wire.SendMessageRequest{QueueRef: ref, NewMessage: c.newMessage(ref.Name)}
		send.DelaySeconds = delay
		return send
	}

	batch := c.sendBatch(ref).(*wire.SendMessageBatchRequest)
	for i := range batch.Entries {
		if c.random.Chance(60) {
			batch.Entries[i].DelaySeconds = delay
		}
	}
	return batch
}

func awaitLongDelays(w *World) {
	if w.plan.longDelay == awaitedDelay {
		w.Until(w.Now()+awaitedDelay*time.Second, nil)
	}
}

// discardScheduled deletes some of the messages for which the run does not wait, and then receives. They are the queue's only messages,
// which is unusual, so it makes a backup first.
func (d *drainer) discardScheduled() {
	w := d.client.world
	d.mustCall(&wire.PeekRequest{QueueRef: d.ref(), After: wire.FirstScheduledPosition - 1}, func(op *operation) {
		got, ok := op.Response.(*wire.PeekResponse)
		if !ok || len(got.Messages) == 0 {
			d.receive()
			return
		}

		if !d.backedUp {
			d.backedUp = true
			w.backups.run(oneOf(d.client.random, w.cluster()...), plainBackup, func(err error) {
				if err == nil {
					w.probe(probeBackupOfScheduled)
				}
				d.discardScheduled()
			})
			return
		}

		w.readings.readAll()
		discard := &wire.DiscardRequest{QueueRef: d.ref()}
		for _, m := range got.Messages {
			discard.Messages = append(discard.Messages, wire.MessageRef{Position: m.Position, ID: m.Message.MessageID})
		}
		d.mustCall(discard, func(*operation) { d.discardScheduled() })
	})
}
