package gather

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"sqsd/node/admission/quota"
	"sqsd/node/codec"
	"sqsd/node/host"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/task"
	"sqsd/node/topology"
	"sqsd/wire"
)

type (
	tasks     = []wire.MoveTaskResult
	nameTimes = map[string]wire.Time
)

var (
	totals = query[host.Total]{"/totals", totalsOf}
	queues = query[[]replica.QueueStatus]{"/queues",
		func(h *host.Host, shards []topology.ShardID, a *arguments) ([][]replica.QueueStatus, error) {
			if len(a.Names) > 0 {
				return host.Inspect(h, shards, func(r *replica.Replica) []replica.QueueStatus { return r.NamedQueues(a.Names) })
			}
			return h.Queues(shards, a.Most, a.Aged)
		}}
	oldest = query[nameTimes]{"/oldest", func(h *host.Host, shards []topology.ShardID, a *arguments) ([]nameTimes, error) {
		return h.Oldest(shards, a.Names)
	}}
	moveTasks = query[tasks]{"/tasks", func(h *host.Host, shards []topology.ShardID, _ *arguments) ([]tasks, error) {
		return h.MoveTasks(shards)
	}}
	topics = query[[]queue.TopicStatus]{"/topics", func(h *host.Host, shards []topology.ShardID, _ *arguments) ([][]queue.TopicStatus, error) {
		return h.Topics(shards)
	}}
	sizes = query[quota.Report]{"/sizes", func(h *host.Host, shards []topology.ShardID, a *arguments) ([]quota.Report, error) {
		all, err := host.Inspect(h, shards, (*replica.Replica).Sizes)
		for i := range all {
			all[i].OmitKnown(a.Known)
		}
		return all, err
	}}
	blockedNames = query[nameTimes]{"/blocked", func(h *host.Host, shards []topology.ShardID, _ *arguments) ([]nameTimes, error) {
		return host.Inspect(h, shards, (*replica.Replica).BlockedNames)
	}}
)

func totalsOf(h *host.Host, shards []topology.ShardID, a *arguments) ([]host.Total, error) {
	all, err := h.Totals(shards)
	if err != nil || !a.Lineage {
		return all, err
	}

	lineages, err := host.Inspect(h, shards, (*replica.Replica).Lineage)
	if err != nil {
		return nil, err
	}
	for i, l := range lineages {
		all[i].Lineage = codec.Append(nil, l)
	}
	return all, nil
}

// leadersOfMoves prefers the leader of a shard that has learners, copies a queue or delivers from topics, because only the leader knows the
// progress.
var leadersOfMoves = source{
	func(s replica.Status) bool {
		if len(s.Members.Learners) > 0 || s.Copying || s.PendingDeliveries != 0 {
			return host.IsLeader(s)
		}
		return host.IsLeader(s) || host.IsActiveVoter(s)
	}, anyMember.leaderWait,
}

// Totals returns the totals of all shards, in shard order.
func (s *Gatherer) Totals(ctx context.Context) (all []host.Total, err error) {
	return withoutSources(totals.ask(ctx, s, arguments{}, leadersOfMoves))
}

// Lineages is like Totals, but adds the lineages. It omits the shards that do not respond.
func (s *Gatherer) Lineages(ctx context.Context) []host.Total {
	all, _ := withoutSources(totals.ask(ctx, s, arguments{Lineage: true}, leaders))
	return all
}

// LeaderTotals is like Totals, but linearizable: the totals reflect every command that completed before the call.
func (s *Gatherer) LeaderTotals(ctx context.Context) ([]host.Total, error) {
	return withoutSources(s.currentTotals(ctx, false))
}

func withoutSources(results []shardResult[host.Total], err error) (all []host.Total, _ error) {
	for _, a := range results {
		all = append(all, a.Is)
	}
	return all, err
}

// currentTotals implements LeaderTotals. If partial is set, it omits unavailable shards instead of failing. A deposed leader or a lagging
// follower may respond to a query, so each response is compared with a read index.
func (s *Gatherer) currentTotals(ctx context.Context, partial bool) ([]shardResult[host.Total], error) {
	shards := s.host.ShardIDs()
	reading := task.NewGroup(s.rt)
	indexes := make([]uint64, len(shards))
	failures := make([]*wire.Error, len(shards))
	for _, shard := range shards {
		reading.Go(func() { indexes[shard], failures[shard] = s.host.ReadIndex(ctx, shard) })
	}
	reading.Wait()

	if added := s.host.ShardIDs()[len(shards):]; len(added) > 0 {
		return nil, wire.ReasonSurveyFailed.Err(added[0])
	}

	lagged := map[topology.ShardID]bool{}
	all, err := totals.askCurrent(ctx, s, arguments{}, leaders, func(a shardResult[host.Total]) bool {
		isStale := int(a.Shard) >= len(shards) || a.Is.Applied < indexes[a.Shard]
		lagged[a.Shard] = lagged[a.Shard] || isStale
		return isStale
	})

	missing, isPartial := errors.AsType[*PartialError](err)
	if err != nil && (!isPartial || !partial) {
		return all, err
	}
	if isPartial && slices.ContainsFunc(missing.Shards, func(shard topology.ShardID) bool { return lagged[shard] }) {
		return all, err // that shard's quorum has just served the read, so it is not unavailable
	}
	if failed := cmp.Or(failures...); failed != nil && !partial {
		return all, failed
	}

	return slices.DeleteFunc(all, func(a shardResult[host.Total]) bool { return failures[a.Shard] != nil }), nil
}

// TotalsAt returns the totals of all replicas on one node, including those of shards that this node has not heard of yet.
func (s *Gatherer) TotalsAt(ctx context.Context, id topology.NodeID) (all []host.Total, err error) {
	if id == s.self {
		return s.host.TotalsWhere(host.IsMember)
	}

	var a arguments
	for shard := range topology.ShardID(topology.MaxShards) {
		a.Shards = append(a.Shards, shard)
	}

	results, err := totals.at(ctx, s, id, &a)
	for _, r := range results {
		if r.Is.Member != 0 && r.Is.Member.Node() != id {
			return nil, fmt.Errorf("node %d is at the address of node %d", r.Is.Member.Node(), id)
		}
		all = append(all, r.Is)
	}
	return all, err
}

// Queues returns up to most of the cluster's queues, sorted by name. With aged it also finds each queue's oldest message, which is much
// more expensive.
func (s *Gatherer) Queues(ctx context.Context, most int, aged bool) ([]replica.QueueStatus, error) {
	return s.mergedQueues(ctx, arguments{Most: most, Aged: aged})
}

// NamedQueues is like Queues without ages, for one name or a few. Its cost does not depend on the other queues.
func (s *Gatherer) NamedQueues(ctx context.Context, names []string) ([]replica.QueueStatus, error) {
	// A peer of release 0.8.0 ignores the names, and lists Most queues.
	all, err := s.mergedQueues(ctx, arguments{Names: slices.Compact(slices.Sorted(slices.Values(names))), Most: math.MaxInt})
	return slices.DeleteFunc(all, func(q replica.QueueStatus) bool { return !slices.Contains(names, q.Name) }), err
}

func (s *Gatherer) mergedQueues(ctx context.Context, asked arguments) ([]replica.QueueStatus, error) {
	results, err := queues.ask(ctx, s, asked, anyMember)
	var byShard [][]replica.QueueStatus
	for _, a := range results {
		for i := range a.Is {
			a.Is[i].Shard = a.Shard
		}
		byShard = append(byShard, a.Is)
	}
	return host.MergeQueues(byShard, asked.Most), err
}

// QueueNames returns the names of the queues in each shard that has a reachable replica.
func (s *Gatherer) QueueNames(ctx context.Context) map[topology.ShardID][]string {
	results, _ := queues.ask(ctx, s, arguments{Most: math.MaxInt}, anyMember)
	names := map[topology.ShardID][]string{}
	for _, a := range results {
		names[a.Shard] = make([]string, len(a.Is))
		for i, q := range a.Is {
			names[a.Shard][i] = q.Name
		}
	}
	return names
}

// Sizes implements quota.Source.
func (s *Gatherer) Sizes(ctx context.Context, known []uint64) (all []quota.Report, err error) {
	results, err := sizes.ask(ctx, s, arguments{Known: known}, anyMember)
	for _, a := range results {
		all = append(all, a.Is)
	}
	return all, err
}

// Oldest returns the send time of the oldest message in each named queue, or 0 for an empty queue.
func (s *Gatherer) Oldest(ctx context.Context, names []string) ([]wire.Time, error) {
	results, err := oldest.ask(ctx, s, arguments{Names: names}, anyMember)
	sent := make([]wire.Time, len(names))
	for i, name := range names {
		for _, a := range results { // one of them has the queue
			sent[i] = max(sent[i], a.Is[name])
		}
	}
	return sent, err
}

// MoveTasks returns the latest move tasks of all queues.
func (s *Gatherer) MoveTasks(ctx context.Context) (all []wire.MoveTaskResult, err error) {
	results, err := moveTasks.ask(ctx, s, arguments{}, anyMember)
	for _, a := range results {
		all = append(all, a.Is...)
	}
	return all, err
}

// Topics returns the cluster's topics, sorted by name.
func (s *Gatherer) Topics(ctx context.Context) ([]queue.TopicStatus, error) {
	return s.topicsFrom(ctx, anyMember)
}

// LeaderTopics is like Topics, but prefers each shard's leader to a local replica, which may lag.
func (s *Gatherer) LeaderTopics(ctx context.Context) ([]queue.TopicStatus, error) {
	return s.topicsFrom(ctx, leaders)
}

func (s *Gatherer) topicsFrom(ctx context.Context, from source) ([]queue.TopicStatus, error) {
	results, err := topics.ask(ctx, s, arguments{}, from)
	var byShard [][]queue.TopicStatus
	for _, a := range results {
		byShard = append(byShard, a.Is)
	}
	return host.MergeTopics(byShard), err
}

// BlockedNames returns when the names of recently deleted queues become available. It omits the shards that do not respond.
func (s *Gatherer) BlockedNames(ctx context.Context) map[string]wire.Time {
	results, _ := blockedNames.ask(ctx, s, arguments{}, leaders)
	all := map[string]wire.Time{}
	for _, a := range results {
		maps.Copy(all, a.Is)
	}
	return all
}
