//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"sqsd/jepsen"
	"sqsd/jepsen/harness"
	"sqsd/wire"
)

const (
	nodes = 3
	// maxConnections allows for a node's rule that one address gets at most half of them.
	maxConnections = 2*overloadFactor*maxRampClients/nodes + 100
	// balanceTime is how long a new cluster takes to elect its leaders and then move them to their preferred nodes.
	balanceTime = 6 * time.Second
)

// cluster is the nodes under test. They are connected directly unless their bandwidth is limited.
type cluster struct {
	jepsen.Cluster
	layout harness.Cluster
	links  []*jepsen.Link
	queues int
}

// start starts the nodes and waits for their lasting leaders. The caller must call stop, also after an error.
func (c *cluster) start(ctx context.Context, binary, dir string, bitsPerSecond int64) error {
	layout, err := harness.NewCluster(dir, nodes)
	if err != nil {
		return err
	}
	c.layout = *layout
	if bitsPerSecond > 0 {
		for _, peer := range c.layout.Peers {
			link, err := jepsen.NewLink(peer)
			if err != nil {
				return err
			}
			c.links, c.layout.Proxies = append(c.links, link), append(c.layout.Proxies, link.Addr())
		}
		jepsen.LimitBandwidth(c.links, bitsPerSecond)
	}
	for i, address := range c.layout.Clients {
		args := c.layout.BootstrapArgs(i+1, nodes, "--admin-listen", "127.0.0.1:0", "--max-connections", fmt.Sprint(maxConnections))
		process := harness.NewProcess(binary, args, filepath.Join(dir, fmt.Sprintf("node%d.log", i+1)))
		c.Nodes = append(c.Nodes, &jepsen.Node{Process: process, ID: i + 1, Endpoint: "http://" + address})
	}
	balanced := time.After(balanceTime)
	if err := c.Start(ctx); err != nil {
		return err
	}
	<-balanced
	return nil
}

// stop kills the nodes and deletes their data. It reports nodes that crashed earlier.
func (c *cluster) stop() error {
	err := errors.Join(c.Err(), c.Close())
	for _, link := range c.links {
		link.Close()
		err = errors.Join(err, link.Err())
	}
	for _, dir := range c.layout.Dirs {
		err = errors.Join(err, os.RemoveAll(dir))
	}
	return err
}

// newQueue creates a queue, always in the same shard. Its visibility timeout outlasts the run, so a lost response strands its messages.
func (c *cluster) newQueue(ctx context.Context, prefix string) (name string, err error) {
	ctx, cancel := context.WithTimeout(ctx, harness.WaitLimit)
	defer cancel()
	c.queues++
	names, err := c.OneQueuePerShard(fmt.Sprint(prefix, c.queues))
	if err != nil {
		return "", err
	}
	name = names[len(names)-1]
	client := jepsen.NewClient(0, c.Nodes, 0, jepsen.NewHistory())
	defer client.Close()
	_, err = client.Call(ctx, &wire.CreateQueueRequest{QueueName: name, Attributes: wire.Pairs{{Name: "VisibilityTimeout", Value: "43200"}}})
	return name, err
}

var leaderLine = regexp.MustCompile(`is the leader for term (\d+).* ((?:shard|group)=\S+)`)

// terms counts the terms of all shards that have had a leader. Only the nodes' logs reveal them.
func (c *cluster) terms() (int, error) {
	terms := map[[2]string]bool{}
	for _, n := range c.Nodes {
		log, err := os.ReadFile(n.LogPath())
		if err != nil {
			return 0, err
		}
		for _, match := range leaderLine.FindAllStringSubmatch(string(log), -1) {
			terms[[2]string(match[1:])] = true
		}
	}
	if len(terms) == 0 {
		return 0, fmt.Errorf("cannot count elections: no log line matches %s", leaderLine)
	}
	return len(terms), nil
}

// peakMemory returns the highest peak resident memory of a node.
func (c *cluster) peakMemory() (mib int, err error) {
	for _, n := range c.Nodes {
		peak, err := n.PeakMemory()
		if err != nil {
			return 0, err
		}
		mib = max(mib, int(peak>>20))
	}
	return mib, nil
}
