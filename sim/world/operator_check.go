package world

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/control/controller"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// The postconditions of the commands that change nodes, as docs/operate/cluster.md states them. The other commands have theirs in their own
// files. The specification checks that of a backup.

// memberCommand is the beginning or the end of a "sqsd members" command.
type memberCommand struct {
	name    string
	machine *process
	id      topology.NodeID
	since   time.Duration
	ended   bool
	err     error
}

// observe runs the command, and publishes its beginning and its end, even if its node crashes.
func (c memberCommand) observe(run func() error) error {
	w := c.machine.world
	c.since = w.Now()
	if c.name == "drain" { // those of scenarios are not in the plan
		w.causes.disturbedAt = max(w.causes.disturbedAt, w.Now())
	}
	w.on.memberCommand.Publish(c)
	c.ended, c.err = true, errReset
	defer func() { w.on.memberCommand.Publish(c) }()
	c.err = run()
	if c.err == nil {
		w.record(Event{Kind: EventManaged, Node: c.machine.id, Text: c.name})
	}
	return c.err
}

// change runs one of the "sqsd members" commands on a node ID.
func (o *operator) change(ctx context.Context, at *process, name string, id topology.NodeID) error {
	w := o.world
	p := w.byNode(id)
	since := w.Now()
	run := func(ctx context.Context, at *process) error {
		if name == "undrain" {
			o.undrains[p]++
			defer func() {
				o.undrains[p]--
				o.undrainedAt[p] = w.Now()
			}()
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
		case !p.open || p.startedAt >= since || o.undrainedAt[p] >= since || o.undrains[p] > 0: // a restart or an undrain ends a drain
			return ""
		}
		return p.unlessDrained()
	})(ctx, at)
}

func (w *World) unlessEmpty(id topology.NodeID) string {
	for group, m := range w.seen.Members.Of {
		if m.IsVoter(id) {
			return fmt.Sprintf("node %d is a voter of %v", id, model.Shard(group))
		}
	}
	return ""
}

func (w *World) unlessRemoved(id topology.NodeID) string {
	if w.seen.Registry.Latest.Is(id, controller.Active) {
		return fmt.Sprintf("the node registry lists node %d as active", id)
	}
	return w.unlessEmpty(id)
}

func (w *World) unlessActive(id topology.NodeID) string {
	isLeaving := w.seen.Registry.Latest.Is(id, controller.Leaving)
	return unless(!isLeaving || isExcused(w, unaskedDeparture{w.leavers, id}), "the node registry lists node %d as leaving", id)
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
	w := p.world
	id := p.metadata.Node
	isKnown := w.seen.Registry.Latest.Node(id) != nil || slices.Contains(w.seen.Members.Of[0].Known(), id)
	return unless(isKnown || w.disaster.running, "neither the node registry nor shard 0 knows its ID %d", id)
}

func undrainAll(w *World) {
	for _, p := range w.cluster() {
		p.setDrained(false)
	}
}

// mustChange runs a "sqsd members" command on a machine.
func mustChange(at *process, name string, machine *process) {
	mustSucceed(at, "members "+name, at.world.operator.command(name, machine))
}

// command returns an "sqsd members" command for the node that a machine has when the command runs.
func (o *operator) command(name string, machine *process) adminCommand {
	return func(ctx context.Context, at *process) error { return o.change(ctx, at, name, machine.metadata.Node) }
}

// mustSucceed allows a command some retries, because leaders and replicas may still be moving.
func mustSucceed(at *process, name string, run adminCommand) {
	w := at.world
	for end := w.Now() + catchingUp; ; w.Until(w.Now()+w.plan.failover(), nil) {
		failure, ended := errors.New("no response"), false
		w.operator.runAt(at, name, commandTimeout, run, func(err error) { failure, ended = err, true })
		w.Until(w.Now()+2*commandTimeout, func() bool { return ended })
		if failure == nil {
			return
		}
		if w.Now() > end {
			engine.Violate(model.Live, "", "sqsd %s keeps failing at node %d of a healthy cluster: %v", name, at.id, failure)
		}
	}
}

func rewriteUsers(ctx context.Context, at *process) error { return storeUsers(ctx, at, "the last key") }

// storeUsers stores the next version of the user database.
func storeUsers(ctx context.Context, at *process, document string) error {
	return changeUsers(ctx, at, func(now queue.Users) (queue.Users, *wire.Error) {
		return queue.Users{Version: now.Version + 1, Document: document}, nil
	})
}

// changeUsers fails unless the change reaches all shards.
func changeUsers(ctx context.Context, at *process, change func(now queue.Users) (queue.Users, *wire.Error)) error {
	behind, err := at.users.Change(ctx, change)
	if err == nil && len(behind) > 0 {
		return fmt.Errorf("shards %v are behind", behind)
	}
	return asError(err)
}

// asError converts an error of the API. A nil *wire.Error is not a nil error.
func asError(err *wire.Error) error {
	if err == nil {
		return nil
	}
	return err
}
