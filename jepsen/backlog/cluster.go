//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"

	"sqsd/jepsen"
	"sqsd/jepsen/harness"
	"sqsd/jepsen/internal/testbed"
	"sqsd/jepsen/internal/traffic"
)

const (
	nodes       = 3
	spareNodes  = 2 // for replacements
	bodyBytes   = 250_000
	fillClients = 12
	// maxBacklog lets the audit have all messages in flight.
	maxBacklog = 100_000 * bodyBytes
)

// cluster is a [system] of sqsd nodes.
type cluster struct {
	testbed.Cluster
	backlog string         // the queue's name
	ledger  traffic.Ledger // of the backlog
}

// start starts the nodes and creates the empty backlog queue. The caller must call Close, also after an error.
func (c *cluster) start(ctx context.Context, dir string) error {
	c.Size = nodes
	c.Spares = spareNodes
	if err := c.Start(ctx, dir); err != nil {
		return err
	}

	queues, err := c.createQueues(ctx, "backlog", 12*time.Hour)
	if err == nil {
		c.backlog = queues[0]
	}
	return err
}

// addresses returns the addresses of all nodes in the order in which client i tries them.
func (c *cluster) addresses(i int) (all []string) {
	for j := range nodes {
		all = append(all, c.Layout.Clients[c.Nodes[(i+j)%nodes].ID-1])
	}
	return all
}

// recordMemory records the peak memory of all nodes since the cluster started.
func (c *cluster) recordMemory(b *bench) error {
	peak, err := c.PeakMiB()
	b.record("peak memory of a node", "%.0f MiB", peak, atMost(1024))
	return err
}

// command runs a command of the CLI against a node.
func (c *cluster) command(n *jepsen.Node, args ...string) error {
	_, err := harness.Output(*testbed.Binary, append(args, "--data-dir", c.DataDir(n))...)
	return err
}

// createQueues creates a queue in each shard. The first one is in the shard of the backlog.
func (c *cluster) createQueues(ctx context.Context, prefix string, visibility time.Duration) ([]string, error) {
	names, err := c.OneQueuePerShard(prefix)
	for _, name := range names {
		err = errors.Join(err, c.CreateQueue(ctx, name, visibility))
	}
	slices.Reverse(names) // shard 0 also stores the node registry, so it is not typical
	return names, err
}

// send adds to the backlog.
func (c *cluster) send(ctx context.Context, bytes int64) error {
	var clients [fillClients]*traffic.Client
	for i := range clients {
		clients[i] = traffic.NewClient(c.backlog, bodyBytes, &c.ledger, c.addresses(i)...)
		defer clients[i].Close()
	}
	return share(bytes/bodyBytes, fillClients, func(i int) error { return cmp.Or(testbed.Await(ctx, c.Err, clients[i].Send), ctx.Err()) })
}

// loadVisibility is shorter than the last receive of a drain, which therefore finds the messages of lost responses.
const loadVisibility = time.Second

// startLoad starts clients that begin a round at each interval. They do not start on the oldest node, which most cases stop.
func (c *cluster) startLoad(ctx context.Context, queue string, clients, size int, interval time.Duration) *traffic.Load {
	l := &traffic.Load{Queue: queue, Size: size, Interval: interval}
	for i := range clients {
		l.Add(c.addresses(1 + i%(nodes-1))...)
	}
	l.Start(ctx)
	return l
}

// The other methods of [system] act on the oldest node.

func (c *cluster) stop() error { return c.StopNode(c.Nodes[0], syscall.SIGTERM) }

func (c *cluster) erase() error { return os.RemoveAll(c.DataDir(c.Nodes[0])) }

func (c *cluster) catchUp(ctx context.Context) error { return c.StartNodes(ctx, c.Nodes[0]) }

func (c *cluster) replace(ctx context.Context) error {
	old := c.Nodes[0]
	c.Nodes = c.Nodes[1:]
	return c.StartNodes(ctx, c.AddNode(old.ID+nodes))
}

// removeReplaced removes the member that replace has made redundant.
func (c *cluster) removeReplaced() error {
	return c.command(c.Nodes[0], "members", "remove", fmt.Sprint(c.Nodes[0].ID-1), "--yes")
}
