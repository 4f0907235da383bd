package jepsen

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/jepsen/harness"
)

// drawMember draws a membership fault: a node is drained, emptied or replaced, or loses its disk.
func (n *Nemesis) drawMember(random *rand.Rand) (what string, begin, end func(context.Context) error) {
	h := n.Hosts[random.IntN(len(n.Hosts))]
	nothing := func(context.Context) error { return nil }
	switch random.IntN(4) {
	case 0:
		return fmt.Sprintf("node %d is drained", h.ID), n.members(h, "drain"), n.members(h, "undrain")
	case 1:
		return fmt.Sprintf("node %d is emptied", h.ID), n.members(h, "drain", "--empty"), n.members(h, "undrain")
	case 2:
		return fmt.Sprintf("node %d is removed, and a new node joins on its host", h.ID), func(ctx context.Context) error {
			if err := n.members(h, "remove", "--yes")(ctx); err != nil {
				return err
			}
			return n.renew(ctx, h, "--join", n.addresses(h), "--peer-address", peerAddress(h.ID))
		}, nothing
	}
	return fmt.Sprintf("node %d loses its disk", h.ID), func(ctx context.Context) error { return n.loseDisk(ctx, h) }, nothing
}

// loseDisk restarts a node on an empty disk. Its old ID counts as a voter until it is removed.
func (n *Nemesis) loseDisk(ctx context.Context, h *Host) error {
	if err := h.learnNumber(ctx); err != nil {
		return err
	}
	if err := n.renew(ctx, h, h.cluster...); err != nil {
		return err
	}
	return errors.Join(n.change(ctx, "remove", h.number, "--yes"), n.waitFull(ctx))
}

// addresses returns the addresses of all other nodes.
func (n *Nemesis) addresses(but *Host) string {
	var all []string
	for _, h := range n.Hosts {
		if h != but {
			all = append(all, peerAddress(h.ID))
		}
	}
	return strings.Join(all, ",")
}

// renew starts a node on an empty disk, and waits until all shards are fully replicated. No other disk may be lost before that.
func (n *Nemesis) renew(ctx context.Context, h *Host, cluster ...string) error {
	n.others.RLock()
	h.busy.Lock()
	err := errors.Join(h.Kill(), h.unmount())
	if err == nil {
		h.disk.Wipe()
		h.cluster = cluster
		h.arrange()
		err = errors.Join(h.mount(), h.Start())
	}

	h.busy.Unlock()
	n.others.RUnlock()

	return errors.Join(err, h.WaitReady(ctx), n.waitFull(ctx))
}

// members returns a function that applies a membership change to a host's node.
func (n *Nemesis) members(h *Host, change string, more ...string) func(context.Context) error {
	return func(ctx context.Context) error {
		if h.number == 0 || change != "undrain" {
			if err := h.learnNumber(ctx); err != nil {
				return err
			}
		}
		return n.change(ctx, change, h.number, more...)
	}
}

// change applies a membership change to a node ID, through any available node.
func (n *Nemesis) change(ctx context.Context, change string, number int, more ...string) error {
	words := append([]string{"members", change, fmt.Sprint(number), "--timeout", "20s"}, more...)
	return retryUntilDone(ctx, func() (err error) {
		for _, by := range n.Hosts {
			if _, err = by.do(ctx, words...); err == nil {
				break
			}
		}
		return err
	})
}

// retryUntilDone retries a function until it succeeds or ctx ends.
func retryUntilDone(ctx context.Context, try func() error) error {
	var last error
	err := harness.Until(ctx, func() bool {
		last = try()
		return last == nil
	})
	return errors.Join(err, last)
}

// do runs an sqsd command on the host.
func (h *Host) do(ctx context.Context, words ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	command, args := On(h.ID, h.program, append(words, "--data-dir", h.data())...)
	out, err := exec.CommandContext(ctx, command, args...).Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("sqsd %s: %w: %s", strings.Join(words, " "), err, failed.Stderr)
	}
	return out, err
}

// learnNumber requests the node's ID, retrying until the node responds.
func (h *Host) learnNumber(ctx context.Context) error {
	return retryUntilDone(ctx, func() error {
		out, err := h.do(ctx, "members", "--output", "json")
		if err != nil {
			return err
		}

		var now struct {
			Node int `json:"node"`
		}
		if err := json.Unmarshal(out, &now); err != nil {
			return fmt.Errorf("cannot identify the node: %w: %s", err, out)
		}
		if now.Node == 0 {
			return fmt.Errorf("the node reports no ID: %s", out)
		}
		h.number = now.Node
		return nil
	})
}

var shardVoters = regexp.MustCompile(`(?m)^sqsd_shard_voters\{shard="(\d+)"\} (\d+)$`)

// waitFull waits until all shards are fully replicated.
func (n *Nemesis) waitFull(ctx context.Context) error {
	full := map[string]bool{}

	if err := harness.Until(ctx, func() bool {
		clear(full)
		for _, h := range n.Hosts {
			page, err := h.probe("/metrics")
			if err != nil {
				return false
			}
			for _, m := range shardVoters.FindAllSubmatch(page, -1) {
				if voters, _ := strconv.Atoi(string(m[2])); voters >= n.Replicas {
					full[string(m[1])] = true
				}
			}
		}
		return len(full) == n.Shards
	}); err != nil {
		return fmt.Errorf("only %d of %d shards have all their replicas: %w", len(full), n.Shards, err)
	}
	return nil
}
