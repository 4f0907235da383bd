package world

import (
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// Some rollouts give every node an empty disk, so a signal that comes too early costs a quorum permanently. A bootstrap member finds its
// first ID in its settings. A node that has joined knows no former ID. The tests that match EveryDisk run such a rollout with both signals
// on three and five nodes, bootstrapped or joined, with and without a replication factor.
//
// Blind spots: no other fault occurs meanwhile.

const probeDisksReplaced replica.Probe = "scenario: rollout replaced every disk"

// replaceTime is how long a node with an empty disk may hold a rollout. It is shorter than any timeout after which a node stops waiting.
const replaceTime = time.Minute

// replaceDisks replaces the disks in turn while every shard receives messages, and then drains those.
func (o *rolloutScenario) replaceDisks() {
	w := o.world
	var queues []*drainer
	for shard := range w.shards() {
		d := &drainer{client: newClient(w, o.client.id+1+shard), queue: unusedName(w, shard)}
		created := false
		d.mustCall(&wire.CreateQueueRequest{QueueName: d.queue}, func(*operation) { created = true })
		w.Until(w.Now()+recoveryTime, func() bool { return created })
		queues = append(queues, d)
	}

	first := len(w.clients.history)
	o.keepWriting(func(p *process) {
		n := w.clients.numbers
		o.client.sendTo(p.id, sendRequest(queues[n%len(queues)].queue, fmt.Sprint("rollout ", n)), nil)
	})

	for _, p := range w.cluster() {
		o.replaceDisk(p)
	}
	o.endWrites()

	for _, d := range queues {
		d.readCounters()
	}
	awaitEmpty(w, queues)

	checkAllReceived(w.clients.history[first:])
	w.verdicts.finish()
	w.probe(probeDisksReplaced)
}

// replaceDisk returns at the node's signal. The node cannot know which one stops next, so every group must have a voter to spare.
func (o *rolloutScenario) replaceDisk(p *process) {
	w := o.world
	o.stop(p)
	p.rebuild()
	p.learnAddresses()

	missed := w.committed()
	o.startThrottled(p, func() bool { return o.signals(p) })
	o.awaitSignal(p, replaceTime, "its start with an empty disk")

	for _, g := range w.groups() {
		voters := w.seen.Members.Of[g].Voters
		sound := slices.DeleteFunc(w.having(g), func(q *process) bool { return q.status(g).Applied < max(1, missed[g]) })
		if len(sound) <= check.Quorum(len(voters)) {
			engine.Violate(model.Live, "", "node %d lets a rollout continue, but only %d of the voters %v of %v are up and have caught up", p.id,
				len(sound), voters, model.Shard(g))
		}
	}
}

// checkAllReceived checks that a later operation has received each acknowledged message.
func checkAllReceived(history []*operation) {
	received := map[string]bool{}
	for _, op := range slices.Backward(history) {
		switch r := op.Response.(type) {
		case *wire.ReceiveMessageResponse:
			for _, m := range r.Messages {
				received[m.MessageID] = true
			}
		case *wire.SendMessageResponse:
			if !received[r.MessageID] {
				engine.Violate(model.Durable, op.Request.Resource().Key(), "a rollout lost the message of operation %d", model.OperationID(op.ID))
			}
		}
	}
}
