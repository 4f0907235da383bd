package jepsen

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"sqsd/jepsen/harness"
)

// Process is a restartable server process.
type Process = harness.Process

// NewProcess calls [harness.NewProcess].
func NewProcess(binary string, args []string, logPath string) *Process {
	return harness.NewProcess(binary, args, logPath)
}

// Node is one member of a cluster.
type Node struct {
	*Process
	// ID is the node's number, from 1.
	ID int
	// Endpoint is the URL of its SQS API.
	Endpoint string

	link *Link // the proxy for its peer port; nil if the node has its own host
}

// Cluster is a number of sqsd processes on this machine that form one cluster.
type Cluster struct {
	Nodes []*Node
}

// NewCluster prepares n nodes with the given data and log directories. It starts only the links between them.
func NewCluster(binary, dataDir, logDir string, n int) (*Cluster, error) {
	layout, err := harness.NewCluster(dataDir, n)
	if err != nil {
		return nil, err
	}

	c := &Cluster{}
	for i := range n {
		link, err := NewLink(layout.Peers[i])
		if err != nil {
			return nil, errors.Join(err, c.Close())
		}
		c.Nodes = append(c.Nodes, &Node{ID: i + 1, Endpoint: "http://" + layout.Clients[i], link: link})
		layout.Proxies = append(layout.Proxies, link.Addr())
	}

	for _, node := range c.Nodes {
		args := layout.BootstrapArgs(node.ID, n, "--deleted-queue-window", "0s", "--purge-window", "0s")
		node.Process = NewProcess(binary, args, filepath.Join(logDir, fmt.Sprintf("node%d.log", node.ID)))
	}
	return c, nil
}

// Start starts all nodes and waits until they are ready.
func (c *Cluster) Start(ctx context.Context) error {
	for _, n := range c.Nodes {
		if err := n.Start(); err != nil {
			return err
		}
	}
	return c.WaitReady(ctx)
}

// WaitReady waits until every node reports that it is ready.
func (c *Cluster) WaitReady(ctx context.Context) error {
	for _, n := range c.Nodes {
		if err := n.WaitReady(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Isolate sets the state of a node's outgoing and incoming links with all its peers.
func (c *Cluster) Isolate(n *Node, from, to LinkState) {
	for _, peer := range c.Nodes {
		if peer != n {
			peer.link.Set(n.ID, from)
			n.link.Set(peer.ID, to)
		}
	}
}

// Heal makes all links healthy.
func (c *Cluster) Heal() {
	for _, n := range c.Nodes {
		c.Isolate(n, Healthy, Healthy)
	}
}

// Err reports a node that exited unexpectedly, or a link that has failed.
func (c *Cluster) Err() error {
	var all []error
	for _, n := range c.Nodes {
		err := n.Process.Err()
		if n.link != nil {
			err = errors.Join(err, n.link.Err())
		}
		if err != nil {
			all = append(all, fmt.Errorf("node %d: %w", n.ID, err))
		}
	}
	return errors.Join(all...)
}

// Close kills all nodes and closes the links.
func (c *Cluster) Close() error {
	var all []error
	for _, n := range c.Nodes {
		if n.Process != nil {
			all = append(all, n.Kill())
		}
		if n.link != nil {
			n.link.Close()
		}
	}
	return errors.Join(all...)
}
