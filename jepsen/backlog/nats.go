//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"sqsd/jepsen/harness"
	"sqsd/jepsen/internal/testbed"
	"sqsd/sim/mutants"
)

var web = &http.Client{Timeout: 10 * time.Second}

// besideNATS measures NATS JetStream, and compares it with sqsd if the unthrottled case has run.
func besideNATS(ctx context.Context, b *bench) (err error) {
	if err := errors.Join(b.release(), buildNATS(b.programs)); err != nil {
		return err
	}

	n := &nats{programs: b.programs}
	defer func() { err = errors.Join(err, n.Close()) }()
	if err := n.start(b.dir); err != nil {
		return err
	}
	if err := n.publish(ctx, b.size, n.Layout.Clients); err != nil {
		return err
	}
	if err := n.awaitCurrent(ctx); err != nil {
		return err
	}

	const suffix = ", NATS JetStream"
	if err := timeMaintenance(ctx, b, n, suffix); err != nil {
		return err
	}

	for _, name := range []string{catchUpRow, replaceRow} {
		if own, measured := b.table.values(name)[b.size]; measured {
			b.record(name+", speed relative to NATS", "%.2f", b.table.values(name + suffix)[b.size]/own, atLeast(1))
		}
	}
	return nil
}

func buildNATS(dir string) error {
	root, err1 := mutants.SourceRoot()
	dir, err2 := filepath.Abs(dir)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	_, err := harness.Output("go", "build", "-C", root+"/cmd/sqsbench/natsload", "-o", dir+"/", ".", "github.com/nats-io/nats-server/v2")
	return err
}

// nats is a [system] with one replicated work-queue stream. Its first server undergoes the maintenance.
type nats struct {
	testbed.Cluster // a server's admin address is its monitoring endpoint
	programs        string
	messages        int64 // acknowledged so far
}

func (n *nats) start(parent string) error {
	dir, err := os.MkdirTemp(parent, "nats")
	if err != nil {
		return err
	}

	n.Size = nodes
	if err := n.Prepare(dir); err != nil {
		return err
	}

	for i, server := range n.Nodes {
		args, err := n.Layout.ConfigureNATS(server.ID)
		if err != nil {
			return err
		}
		if i == 0 {
			_, port, _ := net.SplitHostPort(n.Admins[0])
			args = append(args, "--http_port", port)
		}
		server.SetCommand(filepath.Join(n.programs, "nats-server"), args)
		if err := server.Start(); err != nil {
			return err
		}
	}
	return nil
}

// publish sends through some servers. Through all of them, it also creates the stream.
func (n *nats) publish(ctx context.Context, bytes int64, servers []string) error {
	out, err := exec.CommandContext(ctx, filepath.Join(n.programs, "natsload"), "-servers", strings.Join(servers, ","),
		fmt.Sprint("-create=", len(servers) == nodes), fmt.Sprint("-count=", bytes/bodyBytes), fmt.Sprint("-body=", bodyBytes),
		fmt.Sprint("-clients=", fillClients)).CombinedOutput()
	if err != nil {
		return fmt.Errorf("natsload: %w: %s", err, out)
	}
	n.messages += bytes / bodyBytes
	return nil
}

func (n *nats) send(ctx context.Context, bytes int64) error {
	return n.publish(ctx, bytes, n.Layout.Clients[1:])
}

func (n *nats) stop() error { return n.StopNode(n.Nodes[0], os.Interrupt) }

func (n *nats) erase() error { return os.RemoveAll(n.Layout.Dirs[0]) }

func (n *nats) catchUp(ctx context.Context) error {
	if err := n.Nodes[0].Start(); err != nil {
		return err
	}
	return n.awaitCurrent(ctx)
}

// replace reuses the server's name, which spares NATS a membership change.
func (n *nats) replace(ctx context.Context) error { return n.catchUp(ctx) }

// awaitCurrent waits until the first server stores all messages and is healthy.
func (n *nats) awaitCurrent(ctx context.Context) error {
	return testbed.Await(ctx, n.Nodes[0].Err, func() error {
		var stored struct{ Messages int64 }
		body, err := harness.Get(web, "http://"+n.Admins[0]+"/jsz")
		if err != nil {
			return err
		}

		if err := json.Unmarshal(body, &stored); err != nil {
			return err
		}
		if stored.Messages < n.messages {
			return fmt.Errorf("the NATS server stores %d of %d messages", stored.Messages, n.messages)
		}
		_, err = harness.Get(web, "http://"+n.Admins[0]+"/healthz")
		return err
	})
}
