package world

import (
	"cmp"
	"strings"
	"time"

	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// Most runs draw each optional feature independently, because one feature can hide the bugs of another (swarm testing). Two rare features
// would then hardly ever meet, so a dense run has most of them at once, on few queues.

func drawDense(r engine.Random, profile Profile) bool {
	switch profile {
	case Lite, Corruption:
		return false
	case Recovery: // few runs have this profile
		return r.Chance(50)
	}
	return r.Chance(30)
}

// byDensity returns the chance or the amount of a feature in this run.
func (p *Plan) byDensity(ordinary, dense int) int {
	if p.dense {
		return dense
	}
	return ordinary
}

// drawDenseQueues gives each queue another one of its type, which can take its dead letters.
func (p *Plan) drawDenseQueues(r engine.Random) {
	if !p.dense {
		return
	}
	p.work.queues = strings.Fields(oneOf(r, "q0 q00", "q0.fifo q00.fifo", "q0 q0.fifo q00 q00.fifo", "q0.fifo q0 q00.fifo q00"))
	p.work.redriven = 60
	p.work.grouped = oneOf(r, 20, 60)
	p.work.repeated = 10
}

// partnerOf returns another queue of the same type, if there is one.
func (p *Plan) partnerOf(queue string) string {
	for _, other := range p.work.queues {
		if other != queue && wire.IsFIFO(other) == wire.IsFIFO(queue) {
			return other
		}
	}
	return queue
}

// drawDenseWork turns on the features that no other part of the plan depends on.
func (p *Plan) drawDenseWork(r engine.Random) {
	if !p.dense {
		return
	}

	w := &p.work
	w.weights = drawWeights(r)
	w.weights[actDelete] = 10 // far fewer than receives, so that messages are received until they move
	w.weights[actDeleteBatch] = 3
	w.weights[actReceive] = 50
	w.weights[actSetAttributes] = 10
	w.weights[actStartTask] = 20
	w.weights[actPeek] = 12
	w.weights[actCreate] = 8
	w.weights[actDeleteQueue] = oneOf(r, 0, 0, 0, 1)
	w.weights[actPurge] = oneOf(r, 0, 1, 1)
	w.weights[actPoll] = min(w.weights[actPoll], 15) // a client that waits does nothing else

	p.backups = cmp.Or(p.backups, 4*time.Second)
	p.keys = cmp.Or(p.keys, 2*time.Second)
	w.weights[actSend] = max(w.weights[actSend], 60)
	if !p.faultFree {
		w.loss = max(w.loss, 10)
	}
}

// drawUnusual decides whether clients send unusual requests (client_unusual.go), which could disturb solo and expiring periods. The topics
// of such a run may have the names of its queues.
func (p *Plan) drawUnusual(r engine.Random) {
	const sharedNamePercent = 50
	w := &p.work
	w.unusual = p.Profile != Lite && p.solo.until == 0 && !p.idle.expiring && r.Chance(p.byDensity(35, 90))
	if !w.unusual {
		return
	}

	w.weights[actPeek] = max(w.weights[actPeek], 2)
	for i, topic := range w.topics.names {
		if i < len(w.queues) && wire.IsFIFO(topic) == wire.IsFIFO(w.queues[i]) && r.Chance(sharedNamePercent) {
			w.topics.names[i] = w.queues[i]
		}
	}
}
