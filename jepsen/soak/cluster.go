//go:build linux

package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"sqsd/jepsen"
	"sqsd/jepsen/harness"
	"sqsd/jepsen/internal/testbed"
)

const (
	nodes      = 3
	steadyNode = 1 // never restarts
	downtime   = 5 * time.Second
	// memoryBudget gives the smallest block cache, which fills during the warm-up.
	memoryBudget = "48MiB"
)

// cluster is the nodes under test.
type cluster struct {
	testbed.Cluster
	dir     string         // for data, logs, samples and profiles
	scratch string         // for the binary and backups
	sockets []*http.Client // connect to the admin sockets, whatever the URL's host
}

// start starts the nodes. The caller must call Close, also after an error.
func (c *cluster) start(ctx context.Context) error {
	c.Size = nodes
	c.Settings = []string{"--access", "enforce", "--memory-budget", memoryBudget}
	err := c.Start(ctx, c.dir)
	for _, dir := range c.Layout.Dirs {
		dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(dir, "admin.sock"))
		}
		c.sockets = append(c.sockets, &http.Client{Timeout: roundTimeout, Transport: &http.Transport{DialContext: dial}})
	}
	return err
}

func (c *cluster) get(node int, path string) ([]byte, error) {
	return harness.Get(c.sockets[node-1], "http://localhost"+path)
}

// restartInTurn restarts the nodes other than the steady one until stop is closed. It leaves them running.
func (c *cluster) restartInTurn(ctx context.Context, stop <-chan struct{}) error {
	signals := []os.Signal{syscall.SIGTERM, syscall.SIGKILL}
	due := time.Tick(*restartEvery)
	for turn := 0; ; turn++ {
		select {
		case <-stop:
			return nil
		case <-due:
		}
		n := c.Nodes[1+turn%2]
		signal := signals[turn/2%2]
		if err := c.restart(ctx, n, signal); err != nil {
			return fmt.Errorf("restart node %d (%v): %w", n.ID, signal, err)
		}
	}
}

func (c *cluster) restart(ctx context.Context, n *jepsen.Node, signal os.Signal) error {
	if err := c.StopNode(n, signal); err != nil {
		return err
	}
	testbed.Sleep(ctx, downtime)
	ctx, cancel := context.WithTimeout(ctx, harness.WaitLimit)
	defer cancel()
	return c.StartNodes(ctx, n)
}
