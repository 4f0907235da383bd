package console

import (
	"cmp"
	"net/http"
	"slices"

	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/node/control/health"
	"sqsd/node/queue"
	"sqsd/wire"
)

// topics returns the topics that the caller may see, sorted by name. A change and the page that confirms it read from the leaders: a
// stale list could revoke a grant that a new subscription needs, or lack the topic that was just created.
func (v *visit) topics() ([]queue.TopicStatus, error) {
	list := v.watch.topics.get
	if v.Method == http.MethodPost || v.Form.Has("done") {
		list = v.cfg.Catalog.LeaderTopics
	}
	all, err := list(v.Context())
	return slices.DeleteFunc(slices.Clone(all), func(t queue.TopicStatus) bool { return !v.maySeeTopic(&t) }), err
}

// inspector compares subscriptions with the queues that the caller may see.
type inspector struct {
	rules copies.Rules
	find  copies.Lookup
}

func (v *visit) inspector() inspector {
	queues, err := v.watch.queues.get(v.Context())
	cluster, _ := v.statusCache.get(v.Context())
	isComplete := err == nil && len(queues) < maxQueues && len(cluster.Unknown) == 0 && len(cluster.AwaitingImport()) == 0
	return inspector{v.cfg.Authorizer.CopyRules(v.cfg.MaxQueueBytes()), func(name string) (*queue.Status, bool) {
		i, exists := admin.FindQueue(queues, name)
		if exists && v.maySee(&queues[i]) {
			return &queues[i].Status, false
		}
		return nil, !exists && isComplete && v.rightsFor(wire.Queue(name), "")("GetQueueAttributes", name)
	}}
}

func (in inspector) describe(t queue.TopicStatus) copies.Topic {
	return in.rules.Describe(t, in.find)
}

// Unchecked reports whether a queue's problems are unknown, because the caller may not see it or its shard is unreachable.
func (in inspector) Unchecked(name string) bool {
	q, isMissing := in.find(name)
	return q == nil && !isMissing
}

// topicList is the page that lists the topics.
type topicList struct {
	pager
	Rows         []topicRow
	MayCreate    bool
	IsRestricted bool // policies may hide topics from the caller
}

type topicRow struct {
	copies.Topic
	Rate float64 // messages published per second
}

func showTopics(v *visit) page {
	all, err := v.topics()
	matches, pages := search(v, all, func(t *queue.TopicStatus) string { return t.Name })
	l := &topicList{pager: pages, MayCreate: v.mayCreate(wire.TopicKind, "CreateTopic"), IsRestricted: v.isRestricted()}
	in := v.inspector()
	for _, t := range matches[l.First:l.Last] {
		l.Rows = append(l.Rows, topicRow{in.describe(*t), topicPublished.latestRate(v.watch.trend(wire.Topic(t.Name)))})
	}
	return page{template: "topics", title: "Topics", incomplete: err, data: l}
}

// topicLink leads from a queue to a subscription that uses it.
type topicLink struct{ Topic, Queue string }

// linkTopics finds the subscriptions that use a queue.
func (v *visit) linkTopics(h *queueHead) {
	all, _ := v.watch.topics.get(v.Context()) // the layout reports unreachable shards
	for i, t := range all {
		for _, s := range t.Subscriptions {
			if s.Raw && (s.Queue == h.Name || s.DeadLetterQueue == h.Name || slices.Contains(h.Sources, s.Queue)) {
				h.getsRawCopies = true
			}
			if s.Queue == h.Name && v.maySeeTopic(&all[i]) {
				h.Subscriptions = append(h.Subscriptions, topicLink{t.Name, s.Queue})
			}
			if s.DeadLetterQueue == h.Name {
				h.IsDeadLetterQueue = true
				if v.maySeeTopic(&all[i]) {
					h.TopicSources = append(h.TopicSources, topicLink{t.Name, s.Queue})
				}
			}
		}
	}
}

// maxDrops limits the subscriptions that the overview names.
const maxDrops = 5

// drop is a subscription that has dropped copies.
type drop struct {
	topicLink
	queue.Copies
	Causes []copies.Problem
}

// drops returns the subscriptions that have dropped a copy recently or would drop the next one too, latest first.
func (v *visit) drops(topics []queue.TopicStatus) (all []drop) {
	in := v.inspector()
	for _, t := range topics {
		if t.Dropped == 0 {
			continue
		}

		for _, s := range in.describe(t).Subscriptions {
			d := drop{topicLink: topicLink{t.Name, s.Queue}, Copies: s.Copies}
			if s.QueueRefuses() && (s.DeadLetterQueue == "" || s.DeadLetterQueueRefuses()) {
				d.Causes = slices.DeleteFunc(s.Problems, func(p copies.Problem) bool { return p.When != copies.Always })
			} else if s.DroppedAt != 0 && -v.timeUntil(s.DroppedAt) < health.RecentDrop {
				current := slices.DeleteFunc(slices.Clone(s.Problems), func(p copies.Problem) bool {
					return !slices.ContainsFunc(s.Refusals, p.SameCause)
				})
				d.Causes = append(current, s.PastCauses()...)
			}
			if len(d.Causes) > 0 {
				all = append(all, d)
			}
		}
	}

	slices.SortStableFunc(all, func(a, b drop) int { return cmp.Compare(b.DroppedAt, a.DroppedAt) })
	return all
}
