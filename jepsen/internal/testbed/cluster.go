//go:build linux

package testbed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"sqsd/jepsen"
	"sqsd/jepsen/harness"
	"sqsd/wire"
)

// Cluster is the nodes under test, oldest first. The caller sets the first group of fields, of which only Size is required.
type Cluster struct {
	Size          int      // the number of bootstrap members; 1 is a single-node server
	Spares        int      // how many nodes AddNode may add later
	Program       string   // the default is [Binary]
	Settings      []string // of nodes that start from now on
	BitsPerSecond int64    // between nodes; 0 connects them directly

	jepsen.Cluster
	Layout harness.Cluster
	Admins []string // the addresses of the admin endpoints
	links  []*jepsen.Link
	peak   int64 // the highest memory of any node so far, in bytes
}

// Start starts the nodes with their data and logs in dir, and waits until they are ready. The caller must call Close, also after an error.
func (c *Cluster) Start(ctx context.Context, dir string) error {
	if err := c.Prepare(dir); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, harness.WaitLimit)
	defer cancel()
	return c.StartNodes(ctx, c.Nodes...)
}

// Prepare is like Start, but leaves the nodes stopped and without arguments.
func (c *Cluster) Prepare(dir string) error {
	layout, err1 := harness.NewCluster(dir, c.Size+c.Spares)
	admins, err2 := harness.FreeAddresses(c.Size + c.Spares)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}

	c.Layout = *layout
	c.Admins = admins
	c.Program = cmp.Or(c.Program, *Binary)
	if c.BitsPerSecond > 0 {
		for _, peer := range c.Layout.Peers {
			link, err := jepsen.NewLink(peer)
			if err != nil {
				return err
			}
			c.links = append(c.links, link)
			c.Layout.Proxies = append(c.Layout.Proxies, link.Addr())
		}
		jepsen.LimitBandwidth(c.links, c.BitsPerSecond)
	}

	for id := 1; id <= c.Size; id++ {
		c.AddNode(id)
	}
	return nil
}

// Close kills the nodes and deletes their data. It reports nodes that crashed earlier.
func (c *Cluster) Close() error {
	err := errors.Join(c.Err(), c.Cluster.Close())
	for _, link := range c.links {
		link.Close()
		err = errors.Join(err, link.Err())
	}
	for _, dir := range c.Layout.Dirs {
		err = errors.Join(err, os.RemoveAll(dir))
	}
	return err
}

// AddNode adds a stopped node. A spare one joins through its predecessor when it starts.
func (c *Cluster) AddNode(id int) *jepsen.Node {
	n := &jepsen.Node{ID: id, Endpoint: "http://" + c.Layout.Clients[id-1]}
	n.Process = harness.NewProcess(c.Program, nil, c.DataDir(n)+".log")
	c.Nodes = append(c.Nodes, n)
	return n
}

// DataDir returns a node's data directory.
func (c *Cluster) DataDir(n *jepsen.Node) string { return c.Layout.Dirs[n.ID-1] }

var probes = &http.Client{Timeout: time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// StartNodes starts nodes and waits until they are ready. Only ctx limits the wait, because a node may have gigabytes to copy.
func (c *Cluster) StartNodes(ctx context.Context, stopped ...*jepsen.Node) error {
	for _, n := range stopped {
		args := c.Layout.BootstrapArgs(n.ID, c.Size)
		if n.ID > c.Size {
			args = c.Layout.JoinArgs(n.ID, n.ID-1)
		} else if c.Size == 1 {
			args = c.Layout.Args(n.ID)
		}

		n.SetCommand(c.Program, slices.Concat(args, []string{"--admin-listen", c.Admins[n.ID-1]}, c.Settings))
		if err := n.Start(); err != nil {
			return err
		}
	}

	for _, n := range stopped {
		if err := Await(ctx, c.Err, func() error {
			_, err := harness.Get(probes, n.Endpoint+"/health/ready")
			return err
		}); err != nil {
			return fmt.Errorf("node %d is not ready: %w", n.ID, err)
		}
	}
	return nil
}

// StopNode sends a signal to a node, and waits for it to exit.
func (c *Cluster) StopNode(n *jepsen.Node, signal os.Signal) error {
	if err := c.notePeak(n); err != nil {
		return err
	}
	_, err := n.Stop(signal)
	return err
}

func (c *Cluster) notePeak(running ...*jepsen.Node) error {
	for _, n := range running {
		peak, err := n.PeakMemory()
		if err != nil {
			return err
		}
		c.peak = max(c.peak, peak)
	}
	return nil
}

// PeakMiB returns the highest resident memory of any node since the cluster started. All nodes must be running.
func (c *Cluster) PeakMiB() (float64, error) {
	err := c.notePeak(c.Nodes...)
	return float64(c.peak) / (1 << 20), err
}

// DiskUsage returns the number of a node's files, and their bytes with preallocated space. It continues after an error.
func (c *Cluster) DiskUsage(n *jepsen.Node) (files, bytes float64, failed error) {
	_ = filepath.Walk(c.DataDir(n), func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			files++
			bytes += 512 * float64(info.Sys().(*syscall.Stat_t).Blocks)
		} else if !errors.Is(err, fs.ErrNotExist) { // the node deletes files meanwhile
			failed = err
		}
		return nil
	})
	return files, bytes, failed
}

// Call sends a request, and retries it until a node responds.
func (c *Cluster) Call(ctx context.Context, request wire.Request) error {
	client := jepsen.NewClient(0, c.Nodes, 0, jepsen.NewHistory())
	defer client.Close()
	_, err := client.Call(ctx, request)
	return err
}

// CreateQueue creates a queue with a visibility timeout.
func (c *Cluster) CreateQueue(ctx context.Context, name string, visibility time.Duration) error {
	attributes := wire.Pairs{{Name: "VisibilityTimeout", Value: fmt.Sprint(visibility.Seconds())}}
	return c.Call(ctx, &wire.CreateQueueRequest{QueueName: name, Attributes: attributes})
}
