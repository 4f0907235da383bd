package sim

import (
	"slices"
	"time"

	"sqsd/node"
	"sqsd/node/codec"
	nodestore "sqsd/node/store"
)

// Fault model of settings: one node restarts with another region or account, and again with the right one after a while. No result may
// change. The manual makes that promise for shards in format 4 that have a member with the right values, so the fault spares clusters
// that upgrade or change their members, and it always hits the same node. It also spares those that enforce policies, which a node
// evaluates with its own values.

const (
	otherAccount = "111111111111"
	otherRegion  = "eu-west-1"
)

var faultOtherRegion = misconfiguration("other region", "region", func(s *nodeSettings) { s.region = otherRegion })

var faultOtherAccount = misconfiguration("other account", "account", func(s *nodeSettings) { s.account = otherAccount })

func misconfiguration(name, flag string, change func(*nodeSettings)) *faultKind {
	return &faultKind{
		name: name, about: "the node restarts with another --" + flag,
		fields: []string{"for"}, betweenNodes: true, disconnects: true,
		draw: func(f *faults, e *FaultEvent) {
			if e.Duration *= 3; f.misconfigured != nil {
				e.Node = f.misconfigured.id
			}
		},
		subscribe: func(f *faults, on *events) {
			on.Healed.Subscribe(func(machine node.NodeID) { f.correctSettings(f.world.machine(machine)) })
		},
		inject: func(f *faults, e FaultEvent) {
			p := f.victim(e)
			if !f.mayMisconfigure(p) {
				return
			}
			f.happens(e)
			f.misconfigured = p
			change(&p.settings)
			p.crash("restarts with another --" + flag)
			f.restart(p, 0)
			f.at(f.world.Now()+e.Duration, func() { f.correctSettings(p) })
		},
	}
}

func (f *faults) mayMisconfigure(p *process) bool {
	w := f.world
	c := &w.plan.cluster
	return (f.misconfigured == nil || f.misconfigured == p) && c.nodes > 1 && c.spares == 0 && c.placement.replicas != 1 && !c.enforces &&
		!slices.ContainsFunc(w.processes, (*process).isOld) && !p.needsOldEntries() &&
		!slices.ContainsFunc(w.seen.Formats.UpgradedAt[:c.first()], func(at time.Duration) bool { return at > w.Now() })
}

// needsOldEntries reports whether a node would apply commands from before the upgrade to format 4 if it restarted now.
func (p *process) needsOldEntries() bool {
	for shard, log := range p.world.seen.Log.Commands[:] {
		if len(log) == 0 || node.Format(log[0].Format) >= codec.FormatNamespace {
			continue
		}
		meta, err := nodestore.ReadLogMeta(p.disk.Log.Durable(), node.ShardID(shard), node.NextFormat)
		if err != nil {
			return true
		}
		applied, err := nodestore.NewReadOnlyState(p.disk.State.Durable(), node.ShardID(shard), meta.Generation).LoadApplied(node.NextFormat)
		if err != nil || applied.Format < codec.FormatNamespace {
			return true
		}
	}
	return false
}

// correctSettings restarts a misconfigured node with the cluster's account and region.
func (f *faults) correctSettings(p *process) {
	if p.settings.account == account && p.settings.region == region {
		return
	}
	p.settings.account, p.settings.region = account, region
	if p.alive {
		p.crash("restarts with the right settings")
		f.restart(p, 0)
	}
}
