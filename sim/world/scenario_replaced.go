package world

import (
	"slices"
	"time"

	"sqsd/node/replica"
)

// Machines die one after the other until three are left. The cluster replaces their replicas, but no operator removes them. The three
// must then be as good as a cluster of three: after a power loss, two of them confirm the time and accept their access keys. Nor
// may the dead hinder a machine that returns, or a scale-in.

const probeMachinesReplaced replica.Probe = "scenario: replaced machines stay registered"

// replacementNoticed is how long the cluster may take to see that a machine is down, to record that, and to tell all nodes.
const replacementNoticed = 15 * time.Second

// outliveMachines runs that scenario in some runs, and reports whether it has.
func outliveMachines(w *World) bool {
	const scenarioPercent = 25
	const survivors = 3
	r := w.stream("replaced machines")
	nodes := w.cluster()
	placement := w.plan.cluster.placement
	canReplace := placement.replicas == survivors && placement.replaceAfter <= 10*time.Second && len(nodes) > survivors
	if !w.plan.scenarios || !canReplace || !r.Chance(scenarioPercent) {
		return false
	}

	w.faults.addressesFixed = true
	r.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	for _, dead := range nodes[survivors:] {
		crashForOutage(dead)
		w.operator.awaitEnd(func() string {
			hasReplica := func(group int) bool { // a voter that has yet to learn of the removal needs the larger quorum
				counts := func(p *process) bool { return p.open && p.status(group).Members.IsMember(dead.metadata.Node) }
				return slices.ContainsFunc(w.having(group), counts)
			}
			return unless(!slices.ContainsFunc(w.groups(), hasReplica), "node %d is down and still has a replica", dead.id)
		})
	}

	w.Until(w.Now()+placement.replaceAfter+replacementNoticed, nil)
	w.probe(probeMachinesReplaced)

	returning, dead := nodes[survivors], nodes[survivors+1:]
	for _, p := range dead {
		p.retired = true
	}
	mustChange(nodes[0], "empty", returning) // it must confirm the time without a current replica
	crashForOutage(nodes[0])
	coldStart(w, nodes[1:survivors]...)
	coldStart(w, returning)

	coldStart(w, nodes[0])
	mustChange(nodes[0], "undrain", returning)
	w.operator.awaitPlacement()
	if len(dead) > 0 {
		scaleInToOneNode(w)
		mustChange(w.cluster()[0], "remove", dead[0])
	}
	return true
}

// coldStart starts some machines after a power loss, and waits until they have confirmed their time and their settings.
func coldStart(w *World, machines ...*process) {
	cutPower(machines)

	w.Until(w.Now()+2*time.Second, nil)
	for _, p := range machines {
		p.staysFaulty = false
		p.start()
	}

	for _, p := range machines {
		isCertain := func() bool { return p.isCertainOfSettings() && !p.member(0).replica.Status().MinorityTime }
		w.expectWithin(recoveryTime, isCertain, "node %d doubts its time or its access keys, because it waits for replaced machines", p.id)
	}
}

// scaleInToOneNode restarts all nodes with --replicas 1, which must take effect although the dead keep the old value. It then removes
// all but the first.
func scaleInToOneNode(w *World) {
	nodes := w.cluster()
	w.settings.loweredReplicas = 1
	coldStart(w, nodes...)

	w.operator.awaitEnd(func() string {
		voters := w.seen.Members.Of[0].Voters
		return unless(len(voters) <= 1, "shard 0 has voters %v, although all running nodes have --replicas 1", voters)
	})

	for _, p := range nodes[1:] {
		w.operator.remove(p.id, 0)
		w.operator.awaitIdle()
	}
}

func (p *process) isCertainOfSettings() bool {
	return p.open && p.daemon.Settings.View().Confirmed && !p.daemon.Settings.View().AwaitsRevocations()
}
