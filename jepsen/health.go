package jepsen

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/jepsen/harness"
	"sqsd/node/topology"
)

// probes are short requests to nodes that may be dead or paused.
var probes = http.Client{Timeout: time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// leadership is the body of /health/leader.
type leadership struct {
	Shards int                `json:"shards"`
	Led    int                `json:"led"`   // by the responding node
	Leads  []topology.ShardID `json:"leads"` // the shards that it leads
}

// WaitReady waits until the node reports that it is ready.
func (n *Node) WaitReady(ctx context.Context) error {
	return harness.WaitReady(ctx, &probes, n.Endpoint)
}

// Leader waits until every shard has one leader among the reachable nodes, and returns the node that leads the most shards.
func (c *Cluster) Leader(ctx context.Context) (*Node, error) {
	var leader *Node
	err := harness.Until(ctx, func() bool {
		var most, sum, shards int
		for _, n := range c.Nodes {
			l, err := n.leadership()
			if err != nil {
				continue
			}
			sum += l.Led
			shards = l.Shards
			if l.Led > most {
				leader, most = n, l.Led
			}
		}
		return shards > 0 && sum == shards
	})
	if err != nil {
		return nil, fmt.Errorf("some shards have no leader, or two: %w", err)
	}
	return leader, nil
}

// LeaderOf waits until exactly one reachable node leads a queue's shard, and returns that node.
func (c *Cluster) LeaderOf(ctx context.Context, queue string) (*Node, error) {
	var leader *Node
	err := harness.Until(ctx, func() bool {
		leaders := 0
		for _, n := range c.Nodes {
			l, err := n.leadership()
			if err == nil && slices.Contains(l.Leads, topology.ShardOf(queue, l.Shards)) {
				leader = n
				leaders++
			}
		}
		return leaders == 1
	})
	if err != nil {
		return nil, fmt.Errorf("the shard of queue %s has no leader, or two: %w", queue, err)
	}
	return leader, nil
}

// OneQueuePerShard returns a queue name with the prefix for each shard, in shard order, so that the failure of any leader affects a queue.
func (c *Cluster) OneQueuePerShard(prefix string) ([]string, error) {
	l, err := c.Nodes[0].leadership()
	if err != nil {
		return nil, err
	}

	names := make([]string, l.Shards)
	for i, found := 0, 0; found < len(names); i++ {
		name := fmt.Sprintf("%s-%d", prefix, i)
		if g := topology.ShardOf(name, l.Shards); names[g] == "" {
			names[g] = name
			found++
		}
	}
	return names, nil
}

func (n *Node) leadership() (l leadership, err error) {
	body, err := n.probe("/health/leader")
	if err == nil {
		err = json.Unmarshal(body, &l)
	}
	return l, err
}

func (n *Node) probe(path string) ([]byte, error) { return harness.Get(&probes, n.Endpoint+path) }
