package world

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

var readingWorkload = workload{
	setUp: func(w *World) { w.readings = newReadings(w) },
	start: func(w *World) { w.readings.schedule() },
}

// readings samples what an operator sees at all nodes: the statistics of queues, their sums, and the move tasks. The specification
// checks the samples at the end of the run.
type readings struct {
	world  *World
	random engine.Random
	all    []model.Reading
}

func newReadings(w *World) *readings {
	s := &readings{world: w, random: w.stream("readings")}
	w.on.reporting.Subscribe(func(r *Report) { r.History.Readings = s.all })
	return s
}

func (s *readings) schedule() {
	w := s.world
	w.After(s.random.Spread(time.Second), func() {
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
	running := p.members[shard].replica
	status := running.Status()
	if status.Failed != nil {
		return
	}

	sum, queues := running.Total()
	r := model.Reading{
		Node: uint64(p.id),
		At:   s.world.seen.Log.Position(replica.Position{Shard: status.Shard, Index: status.Applied, Read: true, Time: status.Time}),
		Sum:  figures(&sum.Status), Tasks: running.MoveTasks(), FanOut: model.FanOutCounts(status.FanOut),
		Subscriptions: inspect.ModelSubscriptions(running.Topics("", math.MaxInt)),
	}

	for _, q := range running.Queues("", math.MaxInt) {
		r.Queues = append(r.Queues, model.QueueReading{
			Name: q.Name, Status: figures(&q.Status), Next: q.Next, Oldest: running.Oldest(q.Name), Retention: q.Retention,
			DeadLetterQueue: q.DeadLetterQueue, Bytes: q.Bytes, MaxReceives: q.MaxReceives,
			Rate: q.Rate, MaxInFlight: q.MaxInFlight, Throttled: q.Throttled,
		})
	}

	if len(r.Queues) != queues {
		engine.Violate(model.Linearizable, "", "node %d has %d queues in shard %d but lists %d", p.id, queues, shard, len(r.Queues))
	}
	s.all = append(s.all, r)
}

func figures(s *queue.Status) model.Status {
	return model.Status{
		Visible: s.Visible, InFlight: s.InFlight, Delayed: s.Delayed, InBackoff: s.InBackoff,
		Statistics: model.Statistics{
			Sent: s.Sent, SentBytes: s.SentBytes, Duplicates: s.Duplicates, Received: s.Received, Deleted: s.Deleted, Expired: s.Expired,
			DeadLettered: s.DeadLettered, Moved: s.Moved,
		},
	}
}

// overview is what the CLI and the console show of a cluster, as one line for each item.
type overview struct{ queues, topics, tasks []string }

func (o *overview) add(queues []replica.QueueStatus, topics []queue.TopicStatus, tasks []wire.MoveTaskResult) {
	for _, q := range queues {
		o.queues = append(o.queues, fmt.Sprintf("%s in shard %d: %+v, oldest %d", q.Name, q.Shard, figures(&q.Status), q.Oldest))
	}
	for _, t := range topics {
		o.topics = append(o.topics, fmt.Sprintf("%s with %d subscriptions", t.Name, len(t.Subscriptions)))
	}
	for _, t := range tasks {
		o.tasks = append(o.tasks, t.SourceARN+" "+string(t.Status))
	}
	slices.Sort(o.tasks)
}

// checkGathered checks that any node of a converged cluster gathers the statistics of all leaders, which the specification checks.
func checkGathered(w *World) {
	if !w.plan.work.unusual {
		return
	}

	want, applied := leadersOverview(w)
	most := oneOf(w.readings.random, 1, 2, 1000, 1000)
	want.queues = want.queues[:min(most, len(want.queues))]

	done := false
	w.operator.try("queue list", commandTimeout, func(ctx context.Context, at *process) error {
		since := w.Now()
		got, err := gatherOverview(ctx, at, most)
		if w.faults.nodesWithLoss() == 0 {
			w.on.commandEnded.Publish(commandOutcome{name: "sqsd queue list", at: at, since: since, err: err})
		}
		if _, now := leadersOverview(w); err == nil && applied != nil && slices.Equal(now, applied) && fmt.Sprint(got) != fmt.Sprint(want) {
			engine.Violate(model.Linearizable, "", "node %d gathered %q, but the leaders have %q", at.id, got, want)
		}
		return err
	}, func(error) { done = true })
	w.Until(w.Now()+commandTimeout, func() bool { return done })
}

func gatherOverview(ctx context.Context, at *process, most int) (o overview, err error) {
	g := at.daemon.Gather
	aged := at.id%2 == 0
	queues, queuesErr := g.Queues(ctx, most, aged)
	if !aged {
		names := lists.Map(queues, func(q replica.QueueStatus) string { return q.Name })
		var oldest []wire.Time
		oldest, err = g.Oldest(ctx, names)
		for i := range oldest {
			queues[i].Oldest = oldest[i]
		}
	}

	topics, topicsErr := g.Topics(ctx)
	tasks, tasksErr := g.MoveTasks(ctx)
	o.add(queues, topics, tasks)
	return o, errors.Join(err, queuesErr, topicsErr, tasksErr)
}

// leadersOverview also returns each shard's applied index, or nil if a shard has no leader or is not converged. A timer may
// have just added an entry, and a follower that has yet to apply it may serve the statistics.
func leadersOverview(w *World) (o overview, applied []uint64) {
	for shard := range w.shards() {
		at := w.leaderOf(shard)
		if at == nil {
			return o, nil
		}

		leader := at.members[shard].replica
		isBehind := func(p *process) bool { return p.status(shard).Applied < leader.Status().Applied }
		if slices.ContainsFunc(w.having(shard), isBehind) {
			return o, nil
		}

		queues := leader.Queues("", math.MaxInt)
		for i := range queues {
			queues[i].Shard = topology.ShardID(shard)
			queues[i].Oldest = leader.Oldest(queues[i].Name)
		}
		o.add(queues, leader.Topics("", math.MaxInt), leader.MoveTasks())
		applied = append(applied, leader.Status().Applied)
	}

	slices.Sort(o.queues)
	slices.Sort(o.topics)
	return o, applied
}
