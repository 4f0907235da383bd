package world

import (
	"context"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/control/controller"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
	"sqsd/sim/internal/engine"
)

// In runs with admin scenarios the operator tests the guarantees of commands. It leaves emptied and removed nodes running, makes new shards
// and replicas appear while a node is drained, empty, low on space or shutting down, and tries the commands that the manual rejects.

var adminScenarioWorkload = workload{start: func(w *World) { w.operator.startScenarios() }, probes: rarities{probeCommandRejected: common}}

const probeCommandRejected replica.Probe = "operator: invalid command rejected"

func (o *operator) startScenarios() {
	w := o.world
	if !w.plan.adminScenarios {
		return
	}

	o.disturbCommands()
	o.tryInvalid()
	if w.plan.Script != nil { // the script already has these steps
		return
	}

	r := w.stream("drill steps")
	beginCondition := func(percent int, p *process) {
		if !w.isFaultFree() && w.Now() >= w.faults.exclusiveUntil && r.Chance(percent) {
			w.faults.begin(o.drawCondition(r, p.id))
		}
	}

	w.on.injected.Subscribe(func(e FaultEvent) {
		if e.Kind == faultAddShards || e.Kind == faultJoin {
			beginCondition(50, oneOf(r, w.cluster()...))
		}
	})

	added := 0
	w.on.RegistryChanged.Subscribe(func(registry *controller.Registry) {
		for ; added < len(registry.AddedShards); added++ { // most nodes have yet to open the shard
			beginCondition(70, w.machineOf(replica.PreferredLeader(topology.ShardID(w.plan.cluster.first()+added), registry.AddedShards[added])))
		}
	})
}

// drawCondition draws a step that begins an invariant.
func (o *operator) drawCondition(r engine.Random, id topology.NodeID) FaultEvent {
	plan := &o.world.plan
	steps := []FaultEvent{{Kind: faultDrain, Node: id, Duration: conditionLasts}}
	if plan.Profile == Recovery || plan.cluster.nodes < 3 {
		return steps[0]
	}

	if plan.cluster.spares > 0 {
		steps = append(steps, FaultEvent{Kind: faultRejoin, Node: id})
	}

	if plan.faultFree {
		return oneOf(r, append(steps, FaultEvent{Kind: faultRestart, Node: id})...)
	}
	return oneOf(r, append(steps,
		FaultEvent{Kind: faultLowSpace, Node: id, Duration: conditionLasts, Full: r.Chance(50)},
		FaultEvent{Kind: faultStop, Node: id, Delay: conditionLasts / 2, Duration: 100 * time.Millisecond},
	)...)
}

// invalidCommand is an admin command that must fail.
type invalidCommand struct {
	name string
	run  adminCommand
}

// tryInvalid runs an invalid command at random intervals. The other checks notice if it has an effect.
func (o *operator) tryInvalid() {
	w := o.world
	w.After(o.scenarios.Spread(3*time.Second), func() {
		if w.faults.stopped {
			return
		}
		c := oneOf(o.scenarios, o.invalidCommands()...)
		strikes := w.disaster.strikes
		o.runAt(oneOf(o.scenarios, w.cluster()...), c.name, 2*time.Second, func(ctx context.Context, at *process) error {
			err := c.run(ctx, at)
			if err == nil && strikes == w.disaster.strikes {
				engine.Violate(model.Durable, "", "node %d reports that sqsd %s has succeeded, but must reject it", at.id, c.name)
			}
			if ctx.Err() == nil {
				w.probe(probeCommandRejected)
			}
			return err
		}, func(error) { o.tryInvalid() })
	})
}

// invalidCommands returns commands that are invalid now, and stay so unless a recovery intervenes.
func (o *operator) invalidCommands() []invalidCommand {
	const unknown = 1000
	w := o.world
	registry := w.seen.Registry.Latest
	members := func(name string, id topology.NodeID, why string) invalidCommand {
		return invalidCommand{fmt.Sprintf("members %s %d (%s)", name, id, why), func(ctx context.Context, at *process) error {
			return at.daemon.Members.Change(ctx, name, id, func(string) {})
		}}
	}
	shards := func(count int, why string) invalidCommand {
		return invalidCommand{fmt.Sprintf("shards %d (%s)", count, why), func(ctx context.Context, at *process) error {
			return at.daemon.Members.GrowShards(ctx, count)
		}}
	}

	all := []invalidCommand{
		members(oneOf(o.scenarios, "drain", "undrain", "empty"), unknown, "no such node"),
		shards(cluster.MaxShards+1, "too many"),
	}

	if w.disaster.strikes > 0 || registry.Version == 0 {
		return all
	}

	all = append(all, members("remove", unknown, "no such node"), shards(max(registry.Shards, w.shards())-1, "fewer than before"))
	if i := slices.IndexFunc(registry.Nodes, func(n controller.Node) bool { return n.State == controller.Removed }); i >= 0 {
		all = append(all, members("undrain", registry.Nodes[i].ID, "a removed node"))
	}
	if len(w.processes) == 1 {
		all = append(all, members(oneOf(o.scenarios, "remove", "empty"), 1, "the only node"))
	}
	return all
}
