package sim

import (
	"math"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/inspect"
)

// readings samples what an operator sees at all nodes: the statistics of queues, their sums, and the move tasks. The specification
// checks the samples at the end of the run.
type readings struct {
	world *World
	all   []model.Reading
}

func startReadings(w *World) {
	s := &readings{world: w}
	w.on.reporting.Subscribe(func(r *Report) { r.History.Readings = s.all })
	s.schedule()
}

func (s *readings) schedule() {
	w := s.world
	w.After(w.random.readings.Spread(time.Second), func() {
		s.readAll()
		if !w.clients.stopped {
			s.schedule()
		}
	})
}

func (s *readings) readAll() {
	for _, p := range s.world.sound() {
		for shard := range p.members {
			s.read(p, shard)
		}
	}
}

func (s *readings) read(p *process, shard int) {
	replica := p.members[shard].replica
	status := replica.Status()
	if status.Failed != nil {
		return
	}
	sum, queues := replica.Total()
	r := model.Reading{
		Node: uint64(p.id),
		At:   s.world.seen.Log.Position(node.Position{Shard: status.Shard, Index: status.Applied, Read: true, Time: status.Time}),
		Sum:  figures(&sum.Status), Tasks: replica.MoveTasks(), FanOut: model.FanOutCounts(status.FanOut),
		Subscriptions: inspect.ModelSubscriptions(replica.Topics("", math.MaxInt)),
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
	s.all = append(s.all, r)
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
