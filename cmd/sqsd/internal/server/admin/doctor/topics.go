package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/node/control/health"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// longStall is longer than a failover of a subscriber's shard.
const longStall = 15 * time.Second

func stalledCopies(f *Facts) (found []string) {
	for _, b := range f.Backlogs {
		if stalled := seconds(b.Stalled); stalled >= longStall {
			found = append(found, fmt.Sprintf("%s from shard %d %s waited %v", english.Plural(int(b.Copies), "copy", ""), b.Shard,
				english.PluralWord(int(b.Copies), "has", "have"), stalled.Round(time.Second))+
				when(len(b.StalledBy) > 0, " for %s", Named("shard", b.StalledBy)))
		}
	}
	return found
}

func unavailableTopics(f *Facts) (found []string) {
	for _, t := range f.TopicList {
		if shard := f.shardOfTopic(t.Name); f.cannotServe(shard) {
			found = append(found, fmt.Sprintf("%s: shard %d", t.Name, shard))
		}
	}
	return found
}

// cannotServe reports whether a shard has no leader, or one that cannot store writes.
func (f *Facts) cannotServe(shard topology.ShardID) bool {
	return slices.Contains(f.Leaderless, shard) || (f.Health != nil && slices.Contains(f.Health.Shards(health.Blocked), shard))
}

func (f *Facts) shardOfTopic(name string) topology.ShardID {
	return topology.ShardOf(wire.Topic(name).Key(), max(1, f.InitialShards))
}

// droppedCopies names the subscriptions with recent drops. It names only the shard and its topics if no subscription accounts for a drop,
// as after an Unsubscribe.
func droppedCopies(f *Facts) []string {
	explained := map[topology.ShardID]bool{}
	found := subscriptions(f, func(t *copies.Topic, s *copies.Subscription) []string {
		if len(s.Refusals) == 0 || time.Since(time.UnixMilli(int64(s.DroppedAt))) >= health.RecentDrop {
			return nil
		}
		explained[f.shardOfTopic(t.Name)] = true
		return []string{fmt.Sprintf("%s for %s in total, most recently because %v",
			english.Plural(int(s.Dropped), "copy", ""), s.Queue, s.Refusals[len(s.Refusals)-1])}
	})

	return append(found, present(health.DroppedCopies, func(f *Facts, p health.Problem) string {
		rest := slices.DeleteFunc(slices.Clone(p.Shards), func(id topology.ShardID) bool { return explained[id] })
		if len(rest) == 0 && len(explained) > 0 {
			return ""
		}
		p.Shards = rest
		suspects := topics(func(t *copies.Topic) string {
			return when(t.Dropped > 0 && slices.Contains(rest, f.shardOfTopic(t.Name)), "%d in total", t.Dropped)
		})(f)
		return describe(f, p) + firstOf(suspects)
	})(f)...)
}

// refusals returns the check for the subscriptions whose queue or dead-letter queue refuses copies under a condition.
func refusals(condition copies.When) func(*Facts) []string {
	return func(f *Facts) []string {
		if len(f.AwaitingImport()) > 0 { // the import may restore the queues
			return nil
		}
		return subscriptions(f, func(t *copies.Topic, s *copies.Subscription) (found []string) {
			for _, p := range s.Problems {
				found = append(found, when(p.When == condition && !isOverflow(t, p), "%v", p))
			}
			return found
		})
	}
}

// isOverflow reports whether a problem only diverts copies to a dead-letter queue that keeps them.
func isOverflow(t *copies.Topic, p copies.Problem) bool {
	return p.Cause == queue.Full && p.When == copies.Always && t.KeepsOverflow()
}

func overflows(f *Facts) []string {
	return subscriptions(f, func(t *copies.Topic, s *copies.Subscription) (found []string) {
		for _, p := range s.Problems {
			found = append(found, when(isOverflow(t, p), "%v", p))
		}
		return found
	})
}

// deadLetters finds the dead-letter queues of queues and subscriptions that have messages.
func deadLetters(f *Facts) []string {
	causes := map[string][]string{} // by dead-letter queue
	for _, t := range f.TopicList {
		for _, s := range t.Subscriptions {
			if s.DeadLettered > 0 && len(s.Refusals) > 0 {
				causes[s.DeadLetterQueue] = append(causes[s.DeadLetterQueue], fmt.Sprintf("topic %s: %s", t.Name, s.Refusals[0].Text))
			}
		}
	}

	return queues(func(f *Facts, q *admin.Queue) string {
		return when(f.targets[q.Name] && q.Visible > 0, "%s%s", english.Plural(q.Visible, "message", ""), firstOf(causes[q.Name]))
	})(f)
}

// firstOf abbreviates a list to a parenthesis.
func firstOf(all []string) string {
	const shown = 3
	if len(all) > shown {
		all = append(all[:shown:shown], fmt.Sprintf("and %d more", len(all)-shown))
	}
	return when(len(all) > 0, " (%s)", strings.Join(all, ", "))
}

// topics is like queues, for topics.
func topics(wrong func(*copies.Topic) string) func(*Facts) []string {
	return func(f *Facts) (found []string) {
		for i := range f.TopicList {
			if text := wrong(&f.TopicList[i]); text != "" {
				found = append(found, "topic "+f.TopicList[i].Name+": "+text)
			}
		}
		return found
	}
}

// subscriptions collects the texts that a function returns for each subscription, except empty ones.
func subscriptions(f *Facts, wrong func(*copies.Topic, *copies.Subscription) []string) (found []string) {
	for _, t := range f.TopicList {
		for i := range t.Subscriptions {
			for _, text := range wrong(&t, &t.Subscriptions[i]) {
				if text != "" {
					found = append(found, "topic "+t.Name+": "+text)
				}
			}
		}
	}
	return found
}
