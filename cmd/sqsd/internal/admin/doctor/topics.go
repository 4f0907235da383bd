package doctor

import (
	"fmt"
	"slices"
	"time"

	"sqsd/node"
	"sqsd/node/health"
	"sqsd/wire"
)

// longStall is longer than a failover of a subscriber's shard.
const longStall = 15 * time.Second

func stalledDeliveries(f *Facts) (found []string) {
	for _, b := range f.Backlogs {
		if stalled := seconds(b.Stalled); stalled >= longStall {
			found = append(found, fmt.Sprintf("%d copies from shard %d have waited %v", b.Copies, b.Shard, stalled.Round(time.Second))+
				when(len(b.StalledBy) > 0, " for %s", Named("shard", b.StalledBy)))
		}
	}
	return found
}

func unavailableTopics(f *Facts) (found []string) {
	for _, t := range f.TopicList {
		if shard := f.shardOfTopic(t.Name); slices.Contains(f.Leaderless, shard) {
			found = append(found, fmt.Sprintf("%s: shard %d", t.Name, shard))
		}
	}
	return found
}

func (f *Facts) shardOfTopic(name string) node.ShardID {
	return node.ShardOf(wire.Topic(name).Key(), max(1, f.InitialShards))
}

var droppedCopies = present(health.DroppedCopies, func(f *Facts, p health.Problem) string {
	for _, t := range f.TopicList {
		p.Detail += when(t.Dropped > 0 && slices.Contains(p.Shards, f.shardOfTopic(t.Name)), ", topic %s (%d in total)", t.Name, t.Dropped)
	}
	return describe(f, p)
})

func refusingQueues(f *Facts) (found []string) {
	if len(f.AwaitingImport()) > 0 { // the import may restore the queues
		return nil
	}
	for _, t := range f.TopicList {
		for _, s := range t.Subscriptions {
			if s.Fault != "" {
				found = append(found, fmt.Sprintf("topic %s: queue %s %s", t.Name, s.Queue, s.Fault))
			}
			if s.DeadLetterFault != "" {
				found = append(found, fmt.Sprintf("topic %s: dead-letter queue %s %s", t.Name, s.DeadLetterQueue, s.DeadLetterFault))
			}
		}
	}
	return found
}
