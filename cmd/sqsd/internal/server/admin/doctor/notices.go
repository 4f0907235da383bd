package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/cmd/sqsd/internal/server/admin"
)

// notices are the checks for conditions that the operator may have chosen. They do not affect the exit code.
var notices = []check{
	{"the format upgrade is not complete, so newer features are off",
		"it follows as soon as all nodes are up and run this version; remove any --max-format once you no longer need a rollback", false,
		upgrading},
	{"a node's settings name no other member, so on an empty disk it could form a second cluster",
		"add --join with the other nodes' addresses to its settings, and restart it: see \"Starting small\" in docs/operate/cluster.md", false,
		soleBootstrapMembers},
	{"a zone is far from the others, so its nodes avoid leadership",
		"that is intended for a distant site, and --leader-zone chooses the zones that lead; otherwise check its network", false, distantNodes},
	{"shards have no voter in a leader zone, so other zones lead them",
		"add a zone to --leader-zone, or use no more zones than --replicas", false, shardsOutsideLeaderZones},
	{"a queue is paused, so receives return nothing", "run sqsd queue resume when its consumers should continue", false, pausedQueues(false)},
	{"a queue has messages that it is not delivering",
		"apply its remedy, unless the wait is intended: see \"Why a queue is not delivering\" in docs/operate/monitoring.md",
		false, queues(heldBack)},
	{"a tenant of a fair queue waits while others are served",
		"that is intended for slow jobs, but not for messages that consumers abandon or keep for later: see docs/use/fair-queues.md", false,
		queues(tenantWait)},
	{"a queue has erased deleted messages before the end of their period, so they cannot be restored",
		"the log names the cause: raise the quota, add disk space, or shorten --keep-deleted", false, queues(recentEviction)},
	{"dead-letter queues form a cycle, so a failing message keeps returning", "remove the redrive policy of one of these queues", false,
		redriveCycles},
	{"a dead-letter queue has a shorter retention period than its source, so it can delete messages sooner",
		"raise its MessageRetentionPeriod above the source's with sqsd queue set", false, shortDeadLetterRetention},
	{copies.ChangedFilter, copies.ChangedFilterAdvice, false, changedFilters},
	{"a queue gets a topic's messages even above its MaximumMessageSize",
		"if its consumers rely on that limit, lower the topic's MaximumMessageSize with sqsd topic set", false, exceededSizes},
	{"some access keys work only on some nodes",
		"unless they are meant to be node-local, add them to all --credentials files or remove them from all", false, partialProfiles},
}

// evictionNoticeTime covers a queue that needs the space only at its daily peak.
const evictionNoticeTime = 24 * time.Hour

func recentEviction(_ *Facts, q *admin.Queue) string {
	age := seconds(q.Kept.EvictedAge).Round(time.Second)
	return when(q.Kept.Evicted > 0 && age < evictionNoticeTime, "%d so far, the latest %v ago", q.Kept.Evicted, age)
}

func soleBootstrapMembers(f *Facts) []string {
	return nodes(func(r *admin.Report) string {
		return when(r.BootstrapsAlone && f.NodeCount() > 1, "it is the only node in its --peers")
	})(f)
}

func changedFilters(f *Facts) []string {
	return subscriptions(f, func(_ *copies.Topic, s *copies.Subscription) []string {
		return []string{when(s.FilterChange != "", "queue %s: %s", s.Queue, s.FilterChange)}
	})
}

func exceededSizes(f *Facts) []string {
	return subscriptions(f, func(t *copies.Topic, s *copies.Subscription) []string {
		return []string{when(s.ExceededSize > 0, "queue %s: %d bytes, but the topic allows %d", s.Queue, s.ExceededSize, t.MaximumSize)}
	})
}

// redriveCycles lists each cycle of redrive policies once. A policy that names its own queue has no effect.
func redriveCycles(f *Facts) (found []string) {
	unvisited := map[string]string{}
	for _, q := range f.QueueList {
		if q.DeadLetterQueue != q.Name {
			unvisited[q.Name] = q.DeadLetterQueue
		}
	}

	for _, q := range f.QueueList {
		var path []string
		name := q.Name
		for next := unvisited[name]; next != ""; next = unvisited[name] {
			delete(unvisited, name)
			path = append(path, name)
			name = next
		}
		if start := slices.Index(path, name); start >= 0 {
			found = append(found, strings.Join(append(path[start:], name), " -> "))
		}
	}
	return found
}

func shortDeadLetterRetention(f *Facts) (found []string) {
	retention := map[string]float64{}
	for _, q := range f.QueueList {
		retention[q.Name] = q.Retention
	}

	for _, q := range f.QueueList {
		if kept := retention[q.DeadLetterQueue]; kept > 0 && kept < q.Retention {
			found = append(found, fmt.Sprintf("queue %s: %v, but %s has %v", q.DeadLetterQueue, seconds(kept), q.Name, seconds(q.Retention)))
		}
	}
	return found
}
