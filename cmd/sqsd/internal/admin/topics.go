package admin

import (
	"errors"
	"math"
	"net/http"
	"slices"
	"strings"

	"sqsd/node"
	"sqsd/node/gather"
	"sqsd/node/queue"
)

// Topic is a topic in the body of /topics.
type Topic struct {
	Name          string         `json:"name"`
	Subscriptions []Subscription `json:"subscriptions"`
	queue.FanOut
}

// Subscription is a subscription of a [Topic].
type Subscription struct {
	queue.SubscriptionStatus
	// Fault explains why the queue refuses every message, and DeadLetterFault why the dead-letter queue does.
	Fault           string `json:"fault,omitempty"`
	DeadLetterFault string `json:"deadLetterFault,omitempty"`
}

// Refusing counts the subscriptions whose queue refuses every message.
func (t Topic) Refusing() (n int) {
	for _, s := range t.Subscriptions {
		if s.Fault != "" {
			n++
		}
	}
	return n
}

// Backlog is the messages of a shard's topics that have not reached their queues yet.
type Backlog struct {
	Shard  node.ShardID `json:"shard"`
	Copies uint64       `json:"copies"`
	// Stalled is the longest time for which a subscriber's shard has accepted none of them.
	Stalled float64 `json:"stalledSeconds"`
	// StalledBy lists the subscribers' shards that accept none. Release 0.3.0 omits it.
	StalledBy []node.ShardID `json:"stalledBy,omitempty"`
}

func (s *Status) addTopics(shard *node.Status) {
	if s.Topics += shard.Topics; shard.PendingDeliveries > 0 {
		s.Backlogs = append(s.Backlogs, Backlog{shard.Shard, shard.PendingDeliveries, shard.DeliveryStall.Seconds(), shard.StalledBy})
	}
}

// listTopics lists the topics with their counters and subscriptions. It handles unreachable shards as /queues does.
func (n *Node) listTopics(r *http.Request) ([]Topic, error) {
	all, err := n.Gather.Topics(r.Context())
	if _, some := errors.AsType[*gather.PartialError](err); err != nil && (!some || r.FormValue("partial") != "true") {
		return nil, err
	}
	queues, err := n.Gather.Queues(r.Context(), math.MaxInt, false)
	return n.DescribeTopics(all, queues, err == nil), nil
}

// DescribeTopics compares the subscriptions of topics with the cluster's queues, which are sorted by name. It reports a queue as missing
// only if that list is complete.
func (n *Node) DescribeTopics(topics []queue.TopicStatus, queues []node.QueueStatus, isComplete bool) []Topic {
	fault := func(topic, name string) string {
		i, exists := FindQueue(queues, name)
		switch {
		case !exists && name != "" && isComplete:
			return "does not exist"
		case exists && !n.Authorizer.AllowsDelivery(topic, name, queues[i].Policy):
			return "has no policy that allows the topic"
		}
		return ""
	}
	list := make([]Topic, len(topics))
	for i, t := range topics {
		list[i] = Topic{Name: t.Name, FanOut: t.FanOut}
		for _, s := range t.Subscriptions {
			list[i].Subscriptions = append(list[i].Subscriptions, Subscription{s, fault(t.Name, s.Queue), fault(t.Name, s.DeadLetterQueue)})
		}
		slices.SortFunc(list[i].Subscriptions, func(a, b Subscription) int { return strings.Compare(a.Queue, b.Queue) })
	}
	return list
}

// FindQueue searches a list that is sorted by name.
func FindQueue(all []node.QueueStatus, name string) (index int, found bool) {
	return slices.BinarySearchFunc(all, name, func(q node.QueueStatus, name string) int { return strings.Compare(q.Name, name) })
}
