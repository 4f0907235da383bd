package sim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/controller"
)

// The postconditions of the commands that change nodes, as docs/operations.md states them. The other commands have theirs in their own
// files. The specification checks that of a backup.

// memberCommand is the beginning or the end of a "sqsd members" command.
type memberCommand struct {
	name    string
	machine *process
	id      node.NodeID
	since   time.Duration
	ended   bool
	err     error
}

// observe runs the command, and publishes its beginning and its end, even if its node crashes.
func (c memberCommand) observe(run func() error) error {
	w := c.machine.world
	c.since = w.Now()
	w.on.memberCommand.Publish(c)
	c.ended, c.err = true, errReset
	defer func() { w.on.memberCommand.Publish(c) }()
	if c.err = run(); c.err == nil {
		w.record(Event{Kind: EventManaged, Node: c.machine.id, Text: c.name})
	}
	return c.err
}

// change runs one of the "sqsd members" commands on a node ID.
func (o *operator) change(ctx context.Context, at *process, name string, id node.NodeID) error {
	w, p, since := o.world, o.world.byNode(id), o.world.Now()
	run := func(ctx context.Context, at *process) error {
		if name == "undrain" {
			p.undrains++
			defer func() { p.undrains, p.undrainedAt = p.undrains-1, w.Now() }()
		}
		c := memberCommand{name: name, machine: p, id: id}
		return c.observe(func() error { return at.daemon.Members.Change(ctx, name, id, func(string) {}) })
	}
	if p == nil {
		return errRefused // the node has no ID yet
	}
	return ensure("sqsd members "+name, run, func(*process) string {
		switch {
		case name == "remove":
			return w.unlessRemoved(id)
		case name == "empty":
			return w.unlessEmpty(id)
		case name == "undrain":
			return w.unlessActive(id)
		case !p.open || p.startedAt >= since || p.undrainedAt >= since || p.undrains > 0: // a restart or an undrain ends a drain
			return ""
		}
		return p.unlessDrained()
	})(ctx, at)
}

func (w *World) unlessEmpty(id node.NodeID) string {
	for group, m := range w.seen.Members.Of {
		if m.IsVoter(id) {
			return fmt.Sprintf("node %d is a voter of %v", id, model.Shard(group))
		}
	}
	return ""
}

func (w *World) unlessRemoved(id node.NodeID) string {
	if w.seen.Registry.Latest.Is(id, controller.Active) {
		return fmt.Sprintf("the node registry lists node %d as active", id)
	}
	return w.unlessEmpty(id)
}

func (w *World) unlessActive(id node.NodeID) string {
	if w.seen.Registry.Latest.Is(id, controller.Leaving) && !w.causes.hadNoSpace(w.byNode(id)) { // a full node leaves by itself
		return fmt.Sprintf("the node registry lists node %d as leaving", id)
	}
	return ""
}

// unlessDrained does not ask whether the node leads: a drained node may win an election at any time, and then yields again.
func (p *process) unlessDrained() string {
	for group := range p.replicas {
		if s := p.status(group); s.Leading && !s.Drained {
			return fmt.Sprintf("node %d leads %v, and does not yield it", p.id, model.Shard(group))
		}
	}
	return ""
}

// unlessJoined is the postcondition of a new node's first readiness.
func unlessJoined(p *process) string {
	w, id := p.world, p.marker.Node
	if w.seen.Registry.Latest.Node(id) == nil && !slices.Contains(w.seen.Members.Of[0].Known(), id) && !w.disaster.running {
		return fmt.Sprintf("neither the node registry nor shard 0 knows its ID %d", id)
	}
	return ""
}
