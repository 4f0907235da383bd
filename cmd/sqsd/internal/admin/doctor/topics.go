package doctor

import (
	"fmt"
	"time"
)

// longStall is longer than a failover of a subscriber's shard.
const longStall = 15 * time.Second

func stalledDeliveries(f *Facts) (found []string) {
	for _, b := range f.Backlogs {
		if stalled := seconds(b.Stalled); stalled >= longStall {
			found = append(found, fmt.Sprintf("shard %d: %d copies, stalled for %v", b.Shard, b.Copies, stalled.Round(time.Second)))
		}
	}
	return found
}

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
