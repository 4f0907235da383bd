package admin

import (
	"context"
	"errors"
	"math"
	"net/http"
	"slices"
	"strings"

	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/node/control/gather"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/wire"
)

// Backlog is the messages of a shard's topics that have not reached their queues yet.
type Backlog struct {
	Shard  topology.ShardID `json:"shard"`
	Copies uint64           `json:"copies"`
	// Stalled is the longest time for which a subscriber's shard has accepted none of them.
	Stalled float64 `json:"stalledSeconds"`
	// StalledBy lists the subscribers' shards that accept none.
	StalledBy []topology.ShardID `json:"stalledBy,omitempty"`
}

func (s *Status) addTopics(shard *replica.Status) {
	s.Topics += shard.Topics
	if shard.PendingDeliveries > 0 {
		s.Backlogs = append(s.Backlogs, Backlog{shard.Shard, shard.PendingDeliveries, shard.DeliveryStall.Seconds(), shard.StalledBy})
	}
}

// Catalog lists the topics and queues of all shards, sorted by name.
type Catalog interface {
	Topics(context.Context) ([]queue.TopicStatus, error)
	Queues(ctx context.Context, limit int, withAge bool) ([]replica.QueueStatus, error)
	NamedQueues(ctx context.Context, names []string) ([]replica.QueueStatus, error)
	Oldest(ctx context.Context, names []string) ([]wire.Time, error)
}

// HandleTopics registers the route that lists the topics, or the named one, with their counters and subscriptions. It handles unreachable
// shards as /queues does.
func (n *Node) HandleTopics(mux *http.ServeMux, catalog Catalog) {
	mux.Handle("GET /topics", n.listing(jsonHandler(func(r *http.Request) ([]copies.Topic, error) {
		all, err := catalog.Topics(r.Context())
		name := r.FormValue("name")
		all = slices.DeleteFunc(all, func(t queue.TopicStatus) bool { return name != "" && t.Name != name })
		if name != "" && len(all) > 0 {
			err = nil
		}
		if _, some := errors.AsType[*gather.PartialError](err); err != nil && (!some || r.FormValue("partial") != "true") {
			return nil, err
		}

		if target := r.FormValue("queue"); target != "" {
			sendsToIt := func(s queue.SubscriptionStatus) bool { return s.Queue == target || s.DeadLetterQueue == target }
			all = slices.DeleteFunc(all, func(t queue.TopicStatus) bool { return !slices.ContainsFunc(t.Subscriptions, sendsToIt) })
		}
		return n.describeTopics(r.Context(), catalog, all), nil
	})))
}

// Topics lists the topics of the reachable shards.
func (n *Node) Topics(ctx context.Context) ([]copies.Topic, error) {
	all, err := n.Gather.Topics(ctx)
	return n.describeTopics(ctx, n.Gather, all), unlessPartial(err)
}

// unlessPartial returns nil if an error only says that some shards are unreachable.
func unlessPartial(err error) error {
	if _, some := errors.AsType[*gather.PartialError](err); some {
		return nil
	}
	return err
}

// describeTopics compares the subscriptions of topics with the cluster's queues. It reports a queue as missing only if all shards have
// responded.
func (n *Node) describeTopics(ctx context.Context, catalog Catalog, topics []queue.TopicStatus) []copies.Topic {
	if len(topics) == 0 { // saves the listing of all queues
		return nil
	}

	queues, err := catalog.Queues(ctx, math.MaxInt, false)
	isComplete := err == nil
	rules := n.Authorizer.CopyRules(n.MaxQueueBytes())
	list := make([]copies.Topic, len(topics))
	for i, t := range topics {
		list[i] = rules.Describe(t, func(name string) (*queue.Status, bool) {
			if i, exists := FindQueue(queues, name); exists {
				return &queues[i].Status, false
			}
			return nil, isComplete
		})
		list[i].PolicyFault = n.Authorizer.PolicyWarning(wire.Topic(t.Name), t.Policy)
	}
	return list
}

// FindQueue searches a list that is sorted by name.
func FindQueue(all []replica.QueueStatus, name string) (index int, found bool) {
	return slices.BinarySearchFunc(all, name, func(q replica.QueueStatus, name string) int { return strings.Compare(q.Name, name) })
}
