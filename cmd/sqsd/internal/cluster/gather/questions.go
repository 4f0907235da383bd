package gather

import (
	"context"

	"sqsd/cmd/sqsd/internal/host"
	"sqsd/node"
	"sqsd/node/controller"
	"sqsd/wire"
)

type tasks = []wire.MoveTaskResult

var (
	totals = question[host.Total]{"/totals", func(h *host.Host, shards []node.ShardID, _ *asked) ([]host.Total, error) {
		return h.Totals(shards)
	}}
	queues = question[[]node.QueueStatus]{"/queues", func(h *host.Host, shards []node.ShardID, a *asked) ([][]node.QueueStatus, error) {
		return h.Queues(shards, a.Most, a.Aged)
	}}
	oldest = question[map[string]wire.Time]{"/oldest", func(h *host.Host, shards []node.ShardID, a *asked) ([]map[string]wire.Time, error) {
		return h.Oldest(shards, a.Names)
	}}
	moveTasks = question[tasks]{"/tasks", func(h *host.Host, shards []node.ShardID, _ *asked) ([]tasks, error) { return h.MoveTasks(shards) }}
)

// anyoneWhoKnowsMoves is the leader of a shard that another node gets: nobody else knows how far that is.
var anyoneWhoKnowsMoves = source{
	func(s node.Status) bool { return host.Led(s) || host.Heard(s) && len(s.Members.Learners) == 0 }, anyone.prompt,
}

// Totals reports on all shards, in their order.
func (s *Survey) Totals(ctx context.Context) (all []host.Total, err error) {
	answers, err := totals.ask(ctx, s, asked{}, anyoneWhoKnowsMoves)
	for _, a := range answers {
		all = append(all, a.Is)
	}
	return all, err
}

// Members says who has which shard, as the leaders know it, or else somebody.
func (s *Survey) Members(ctx context.Context) (all []controller.View) {
	answers, _ := totals.ask(ctx, s, asked{}, leaders)
	for _, a := range answers {
		all = append(all, controller.ViewOf(a.Is.Status, a.Is.Bytes, a.from))
	}
	return all
}

// Queues reports on the queues of the cluster, in order of name, and on at most so many. Only where it matters the age of their messages is
// found out, which costs much more.
func (s *Survey) Queues(ctx context.Context, most int, aged bool) ([]node.QueueStatus, error) {
	answers, err := queues.ask(ctx, s, asked{Most: most, Aged: aged}, anyone)
	var byShard [][]node.QueueStatus
	for _, a := range answers {
		byShard = append(byShard, a.Is)
	}
	return host.InOrder(byShard, most), err
}

// Oldest is when the oldest message of each queue was sent; 0 if there is none.
func (s *Survey) Oldest(ctx context.Context, names []string) ([]wire.Time, error) {
	answers, err := oldest.ask(ctx, s, asked{Names: names}, anyone)
	sent := make([]wire.Time, len(names))
	for i, name := range names {
		for _, a := range answers { // one of them has the queue
			sent[i] = max(sent[i], a.Is[name])
		}
	}
	return sent, err
}

// MoveTasks are the latest move tasks from all queues.
func (s *Survey) MoveTasks(ctx context.Context) (all []wire.MoveTaskResult, err error) {
	answers, err := moveTasks.ask(ctx, s, asked{}, anyone)
	for _, a := range answers {
		all = append(all, a.Is...)
	}
	return all, err
}
