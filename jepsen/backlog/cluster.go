//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"sqsd/jepsen"
	"sqsd/jepsen/harness"
	"sqsd/jepsen/internal/traffic"
	"sqsd/wire"
)

const (
	nodes       = 3
	spareNodes  = 2 // for replacements
	bodyBytes   = 250_000
	fillClients = 12
	// maxBacklog lets the audit have all messages in flight.
	maxBacklog = 100_000 * bodyBytes
)

var web = &http.Client{Timeout: 10 * time.Second}

// cluster is the nodes under test, oldest first.
type cluster struct {
	jepsen.Cluster
	layout   harness.Cluster
	settings []string       // of nodes that start from now on
	backlog  string         // the queue's name
	ledger   traffic.Ledger // of the backlog
	peak     int64          // the highest memory of any node so far, in bytes
}

// start starts the nodes and creates the empty backlog queue. The caller must call close, also after an error.
func (c *cluster) start(ctx context.Context, dir string) error {
	layout, err := harness.NewCluster(dir, nodes+spareNodes)
	if err != nil {
		return err
	}
	c.layout = *layout
	for id := 1; id <= nodes; id++ {
		c.addNode(id)
	}
	if err := c.startNodes(ctx, c.Nodes...); err != nil {
		return err
	}
	queues, err := c.createQueues(ctx, "backlog", 12*time.Hour)
	if err == nil {
		c.backlog = queues[0]
	}
	return err
}

func (c *cluster) close() error {
	err := errors.Join(c.Err(), c.Close())
	for _, dir := range c.layout.Dirs {
		err = errors.Join(err, os.RemoveAll(dir))
	}
	return err
}

func (c *cluster) addNode(id int) *jepsen.Node {
	n := &jepsen.Node{ID: id, Endpoint: "http://" + c.layout.Clients[id-1]}
	n.Process = harness.NewProcess(*binary, nil, c.dataDir(n)+".log")
	c.Nodes = append(c.Nodes, n)
	return n
}

func (c *cluster) dataDir(n *jepsen.Node) string { return c.layout.Dirs[n.ID-1] }

// addresses returns the addresses of all nodes in the order in which client i tries them.
func (c *cluster) addresses(i int) (all []string) {
	for j := range nodes {
		all = append(all, c.layout.Clients[c.Nodes[(i+j)%nodes].ID-1])
	}
	return all
}

// startNodes starts nodes and waits until they are ready.
func (c *cluster) startNodes(ctx context.Context, stopped ...*jepsen.Node) error {
	for _, n := range stopped {
		args := c.layout.BootstrapArgs(n.ID, nodes)
		if n.ID > nodes {
			args = c.layout.JoinArgs(n.ID, n.ID-1)
		}
		n.SetCommand(*binary, slices.Concat(args, []string{"--admin-listen", "127.0.0.1:0"}, c.settings))
		if err := n.Start(); err != nil {
			return err
		}
	}
	for _, n := range stopped {
		if err := await(ctx, c.Err, func() error {
			_, err := harness.Get(web, n.Endpoint+"/health/ready")
			return err
		}); err != nil {
			return fmt.Errorf("node %d is not ready: %w", n.ID, err)
		}
	}
	return nil
}

// await polls until a check passes. It gives up when a process has crashed.
func await(ctx context.Context, crash, check func() error) (err error) {
	ended := harness.Until(ctx, func() bool {
		err = check()
		return err == nil || crash() != nil
	})
	return errors.Join(ended, crash(), err)
}

func (c *cluster) stopNode(n *jepsen.Node) error {
	if err := c.notePeak(n); err != nil {
		return err
	}
	_, err := n.Stop(syscall.SIGTERM)
	return err
}

func (c *cluster) notePeak(running ...*jepsen.Node) error {
	for _, n := range running {
		peak, err := n.PeakMemory()
		if err != nil {
			return err
		}
		c.peak = max(c.peak, peak)
	}
	return nil
}

// recordMemory records the peak memory of all nodes since the cluster started.
func (c *cluster) recordMemory(b *bench) error {
	err := c.notePeak(c.Nodes...)
	b.record("peak memory of a node", "%.0f MiB", float64(c.peak)/(1<<20), atMost(1024))
	return err
}

// command runs a command of the CLI against a node.
func (c *cluster) command(n *jepsen.Node, args ...string) error {
	_, err := harness.Output(*binary, append(args, "--data-dir", c.dataDir(n))...)
	return err
}

// call sends a request, and retries it until a node responds.
func (c *cluster) call(ctx context.Context, request wire.Request) error {
	client := jepsen.NewClient(0, c.Nodes, 0, jepsen.NewHistory())
	defer client.Close()
	_, err := client.Call(ctx, request)
	return err
}

// createQueues creates a queue in each shard. The first one is in the shard of the backlog.
func (c *cluster) createQueues(ctx context.Context, prefix string, visibility time.Duration) ([]string, error) {
	names, err := c.OneQueuePerShard(prefix)
	attributes := wire.Pairs{{Name: "VisibilityTimeout", Value: fmt.Sprint(visibility.Seconds())}}
	for _, name := range names {
		err = errors.Join(err, c.call(ctx, &wire.CreateQueueRequest{QueueName: name, Attributes: attributes}))
	}
	slices.Reverse(names) // shard 0 also stores the node registry, so it is not typical
	return names, err
}

// send adds to the backlog.
func (c *cluster) send(ctx context.Context, bytes int64) error {
	var claimed atomic.Int64
	var all sync.WaitGroup
	failures := make([]error, fillClients)
	for i := range fillClients {
		all.Go(func() {
			client := traffic.NewClient(c.backlog, bodyBytes, &c.ledger, c.addresses(i)...)
			defer client.Close()
			for failures[i] == nil && claimed.Add(bodyBytes) <= bytes {
				failures[i] = cmp.Or(await(ctx, c.Err, client.Send), ctx.Err())
			}
		})
	}
	all.Wait()
	return cmp.Or(failures...)
}

// The other methods of [system] act on the oldest node.

func (c *cluster) stop() error { return c.stopNode(c.Nodes[0]) }

func (c *cluster) erase() error { return os.RemoveAll(c.dataDir(c.Nodes[0])) }

func (c *cluster) catchUp(ctx context.Context) error {
	if err := c.startNodes(ctx, c.Nodes[0]); err != nil {
		return err
	}
	// Releases up to 0.4.0 are ready before they have caught up.
	return await(ctx, c.Err, func() error { return c.command(c.Nodes[1], "safe-to-stop") })
}

func (c *cluster) replace(ctx context.Context) error {
	old := c.Nodes[0]
	c.Nodes = c.Nodes[1:]
	return c.startNodes(ctx, c.addNode(old.ID+nodes))
}

// removeReplaced removes the member that replace has made redundant.
func (c *cluster) removeReplaced() error {
	return c.command(c.Nodes[0], "members", "remove", fmt.Sprint(c.Nodes[0].ID-1), "--yes")
}
