package sim

import (
	"math"
	"time"

	"sqsd/model"
	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
)

// readFigures lets an operator look at all nodes now and then: at the figures of queues, their sums, and the move tasks. The
// specification says at the end what they must have been.
func (w *World) readFigures() {
	w.After(w.random.readings.Spread(time.Second), func() {
		w.readAll()
		if !w.clients.stopped {
			w.readFigures()
		}
	})
}

func (w *World) readAll() {
	for _, p := range w.sound() {
		for shard := range p.members {
			w.readFiguresAt(p, shard)
		}
	}
}

func (w *World) readFiguresAt(p *process, shard int) {
	replica := p.members[shard].replica
	status := replica.Status()
	if status.Failed != nil {
		return
	}
	sum, queues := replica.Total()
	r := model.Reading{
		Node: uint64(p.id), At: model.Position{Shard: uint32(shard), Index: status.Applied, Read: true, Time: status.Time},
		Sum: figures(&sum.Status), Tasks: replica.MoveTasks(), FanOut: model.FanOutCounts(status.FanOut),
	}
	for _, q := range replica.Queues("", math.MaxInt) {
		r.Queues = append(r.Queues, model.QueueReading{
			Name: q.Name, Status: figures(&q.Status), Next: q.Next, Oldest: replica.Oldest(q.Name), Retention: q.Retention,
			DeadLetterQueue: q.DeadLetterQueue, Bytes: q.Bytes,
		})
	}
	if len(r.Queues) != queues {
		engine.Violate(model.Linearizable, "", "node %d has %d queues in shard %d but lists %d", p.id, queues, shard, len(r.Queues))
	}
	w.readings = append(w.readings, r)
}

func figures(s *queue.Status) model.Status {
	return model.Status{
		Visible: s.Visible, InFlight: s.InFlight, Delayed: s.Delayed,
		Statistics: model.Statistics{
			Sent: s.Sent, SentBytes: s.SentBytes, Duplicates: s.Duplicates, Received: s.Received, Deleted: s.Deleted, Expired: s.Expired,
			DeadLettered: s.DeadLettered, Moved: s.Moved,
		},
	}
}
