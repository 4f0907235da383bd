package world

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// This file has the liveness modes, in which faults become permanent and the availability oracle requires progress from the rest.
//
// In some runs the faults of a random quorum, the core, end first. The other nodes stay down, paused, partitioned or out of space until
// the heal phase. The core must elect leaders within recovery, and apply on all its nodes what any of them had applied within catchingUp.
//
// In some runs an outage follows the heal phase: up to three nodes fail for longer than every timeout, so that some shards may lose
// their quorum. The queues of all other shards must stay available, at each remaining node and through the load balancer. While the node
// registry has a quorum, those shards must also be repaired, and nodes must be able to join and leave.

var outageWorkload = workload{
	check:  outagePhase,
	probes: rarities{probeJoinsInOutage: {Placement: 150}, probeRepairsInOutage: {Placement: 100}},
}

// drawCore draws a majority in some of the runs with several nodes.
func drawCore(r engine.Random, nodes int) []topology.NodeID {
	const corePercent = 35
	if nodes < 3 || !r.Chance(corePercent) {
		return nil
	}
	core := lists.Map(r.Perm(nodes)[:check.Quorum(nodes)], func(i int) topology.NodeID { return topology.NodeID(i + 1) })
	slices.Sort(core)
	return core
}

func (p *Plan) checkCore() error {
	n := len(p.core)
	if n == 0 {
		return nil
	}

	distinct := slices.Compact(slices.Sorted(slices.Values(p.core)))
	most := p.cluster.nodes
	isQuorum := n >= check.Quorum(most) && len(distinct) == n && int(distinct[n-1]) <= most
	if p.faultFree || p.cluster.spares > 0 || !isQuorum {
		return fmt.Errorf("core is %s, want a quorum of %d nodes, in a plan that has faults and no spares",
			listText(p.core, nodeText), most)
	}
	return nil
}

// corePhase heals the core and checks the requirements at the top of this file.
func corePhase(w *World) {
	w.phase("core")
	w.faults.onlyCoreHealed = true
	w.faults.heal(w.plan.inCore)
	w.faults.keepOut(w.plan.inCore)
	w.Until(max(w.faults.stallsEnd, w.Now()+w.noticeTime()), nil) // until then some may still count as low on disk

	demandLeaders(w, w.Now()+recoveryTime)
	for g := range w.plan.cluster.first() {
		demandEntries(w, g)
	}
	w.Until(w.Now()+w.plan.failover()+w.plan.settle, nil)
	w.faults.onlyCoreHealed = false
}

func demandLeaders(w *World, deadline time.Duration) {
	if !w.Until(deadline, func() bool { return coreLed(w) }) || w.Now() > deadline {
		engine.Violate(model.Live, "", "a shard has no stable leader in core %s, %v after the core healed", listText(w.plan.core, nodeText),
			recoveryTime)
	}
}

func (p *Plan) inCore(i int) bool { return slices.Contains(p.core, topology.NodeID(i+1)) }

func coreLed(w *World) bool {
	for g := range w.plan.cluster.first() {
		if !slices.ContainsFunc(w.plan.core, func(id topology.NodeID) bool { return w.machine(id).leads(g) }) {
			return false
		}
	}
	return true
}

// demandEntries waits until all replicas of a shard in the core have applied what any of them has applied by now.
func demandEntries(w *World, shard int) {
	applied := func(id topology.NodeID) uint64 { return w.machine(id).status(shard).Applied }
	most := slices.Max(lists.Map(w.plan.core, applied))
	behind := func(id topology.NodeID) bool { return applied(id) < most }
	w.expectWithin(catchingUp, func() bool { return !slices.ContainsFunc(w.plan.core, behind) },
		"the replicas of %v in core %s did not reach entry %d within %v", model.Shard(shard), listText(w.plan.core, nodeText), most, catchingUp)
}

// keepOut disables every node outside the core that is not already down, paused or partitioned. A full disk counts as disabled: the core
// must still accept messages.
func (f *faults) keepOut(inCore func(i int) bool) {
	w := f.world
	r := engine.NewRandom(w.plan.environment(), "core")
	n := len(w.processes)
	deaf, mute := make([]bool, n), make([]bool, n)
	for i, p := range w.processes {
		p.staysFaulty = !inCore(i)
		if inCore(i) {
			continue
		}

		for j := range w.processes {
			deaf[i] = deaf[i] || (inCore(j) && w.network.Links[j][i].Blocked)
			mute[i] = mute[i] || (inCore(j) && w.network.Links[i][j].Blocked)
		}
		if !p.alive || p.paused || deaf[i] || mute[i] {
			continue
		}

		kind := oneOf(r, faultCrash, faultPause, faultDeaf, faultMute, faultIsolate, faultLowSpace, faultLowSpace, faultLowSpace, faultCrash,
			faultCrash)
		recordLastingFault(p, kind)
		switch kind {
		case faultCrash:
			p.crash("it stays down")
		case faultPause:
			p.pause(longest)
		case faultLowSpace:
			p.shorten(oneOf(r, replica.SpaceLow, replica.SpaceFull), w.Now()+longest)
		default:
			deaf[i], mute[i] = kind != faultMute, kind != faultDeaf
		}
	}

	w.network.partition(func(from, to int) bool {
		return w.network.Links[from][to].Blocked || (inCore(from) && deaf[to]) || (mute[from] && inCore(to))
	})
}

func recordLastingFault(p *process, kind *faultKind) {
	p.printf("fault: %s, until the next heal phase", kind.name)
	p.world.record(Event{Kind: EventFault, Node: p.id, Text: kind.name, Until: p.world.Now() + outageLasts})
}

// drawOutage decides whether the run has an outage, and how many nodes fail in it.
func (p *Plan) drawOutage(r engine.Random) {
	const outagePercent = 25
	switch {
	case p.faultFree || p.cluster.nodes < 3 || p.Profile == Corruption:
	case p.Profile == Placement:
		p.outage = oneOf(r, 1, 2, 2, 2, 3, 3)
	case len(p.core) == 0 && r.Chance(outagePercent):
		p.outage = r.Between(1, 2)
	}
}

// outageLasts is long enough for the load balancer to notice a partition, and for a few requests after that.
const outageLasts = partitionNoticed + balancerNotices + 2*time.Second

// outagePhase fails some nodes of an idle cluster, and keeps sending requests for every queue to all other nodes.
func outagePhase(w *World) {
	const backupPercent = 30
	const partialBackupPercent = 50
	if w.plan.outage == 0 {
		return
	}

	w.Until(w.splits.settled[w.splits.wanted-1]+settling+time.Second, nil)
	w.phase("outage")

	r := engine.NewRandom(w.plan.environment(), "outage")
	nodes := w.cluster()
	r.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	if w.plan.scenarios && w.plan.work.targeted && w.plan.outage > 1 && w.shards() > w.plan.cluster.first() {
		aimAtParent(w, nodes)
	}

	failing := nodes[:min(w.plan.outage, len(nodes)-1)]
	if 2*len(failing) == len(nodes) && len(nodes) > 4 {
		crashHalf(w, nodes)
	}
	if !crashBesideFullDisk(w, nodes) {
		w.faults.keepOut(func(i int) bool { return !slices.Contains(failing, w.processes[i]) })
	}

	end := w.Now() + outageLasts
	w.verdicts.surveyWithin(time.Millisecond)
	w.After(outageLasts-2*time.Second, func() { w.verdicts.surveyWithin(time.Second) })
	if w.plan.surveys > 0 {
		stop := w.plan.drawStop(w.stream("stop in outage"), nodes[len(failing):])
		w.After(cutNoticed+time.Millisecond, func() { w.injectUnscripted(stop) })
	}
	for i, name := range w.plan.work.queues {
		c := newClient(w, len(w.clients.all)+len(w.plan.queues())+i)
		c.probe(name, nodes[len(failing):], end)
	}

	if r.Chance(backupPercent) {
		w.After(r.Duration(0, outageLasts/2), func() { w.backups.start(nodes[len(nodes)-1]) })
	}
	w.Until(end-time.Second, nil)
	if r.Chance(partialBackupPercent) && w.backups.running == 0 {
		w.backups.run(nodes[len(nodes)-1], partialBackup, func(error) {})
		w.Until(end+time.Minute, func() bool { return w.backups.running == 0 }) // once the nodes return, a backup need not skip anything
	}

	w.Until(end, nil)
	w.Until(end+recoveryTime, func() bool { return w.clients.open == 0 })

	if p := w.plan.cluster.placement; p.replicas > 0 && p.replaceAfter < recoveryTime &&
		((len(nodes) >= 5 && len(failing) <= 2) || registryHasQuorum(w, nodes[len(failing):])) {
		checkControlPlane(w, r, nodes[len(failing):])
	}

	w.phase("heal")
	w.faults.heal(func(int) bool { return true })
	w.operator.finish()
	w.clients.finish()
	w.balancer.awaitReady()
}

// aimAtParent waits until not even a retry may depend on the old shard of a moved queue. It then puts first the nodes that only the old
// shard needs.
func aimAtParent(w *World, nodes []*process) {
	w.Until(w.splits.settled[w.shards()-1]+settling+retryWindow+time.Second, nil)
	for _, name := range w.plan.work.queues {
		s := w.plan.sharding()
		rank := map[*process]int{}
		for _, p := range w.having(int(s.First(name))) {
			rank[p]--
		}
		for _, p := range w.having(int(s.Owner(name, w.shards()))) {
			rank[p]++
		}
		slices.SortStableFunc(nodes, func(a, b *process) int { return rank[a] - rank[b] })
	}
}

// probe sends requests for a queue until an instant, without waiting for responses: to some nodes, and through the load balancer.
func (c *client) probe(queue string, nodes []*process, until time.Duration) {
	const writePercent = 30
	w := c.world
	ref := refTo(queue)
	var req wire.Request = &wire.ListQueueTagsRequest{QueueRef: ref}
	if c.random.Chance(writePercent) {
		m := c.plainMessage() // newMessage depends on settings that a plan file does not have
		if wire.IsFIFO(queue) {
			m.MessageGroupID, m.MessageDeduplicationID = "outage", fmt.Sprintf("d-%d-%d", c.id, c.sent)
		}
		req = oneOf[wire.Request](c.random, &wire.TagQueueRequest{QueueRef: ref, Tags: wire.Pairs{{Name: "key-0", Value: "outage"}}},
			&wire.SendMessageRequest{QueueRef: ref, NewMessage: m})
	}

	c.sendTo(oneOf(c.random, 0, oneOf(c.random, nodes...).id), req, nil)
	if w.Now() < until {
		w.After(c.random.Spread(400*time.Millisecond), func() { c.probe(queue, nodes, until) })
	}
}

// These probes record that other shards were repaired while shard 0 had no quorum, and that a node joined and left while some shard had
// none.
const (
	probeRepairsInOutage replica.Probe = "operator: shards repaired without shard 0"
	probeJoinsInOutage   replica.Probe = "operator: node joined and left beside a lost shard"
)

// registryHasQuorum reports whether some nodes are a quorum of the group that stores the node registry.
func registryHasQuorum(w *World, nodes []*process) bool {
	m := w.seen.Members.Of[w.seen.Registry.Latest.Home()]
	return countVoters(m, nodes) >= check.Quorum(len(m.Voters))
}

// crashHalf crashes the first half of the nodes, after rotating them until the rest have the registry's quorum. Repairs must then continue
// without a majority of the nodes, which random faults rarely demand.
func crashHalf(w *World, nodes []*process) {
	half := len(nodes) / 2
	for i := 0; i < len(nodes) && !registryHasQuorum(w, nodes[half:]); i++ {
		copy(nodes, slices.Concat(nodes[1:], nodes[:1]))
	}
	for _, p := range nodes[:half] {
		crashForOutage(p)
	}
}

func crashForOutage(p *process) {
	p.staysFaulty = true
	if p.alive {
		recordLastingFault(p, faultCrash)
		p.crash("it stays down")
	}
}

// crashBesideFullDisk begins some outages of two nodes, and reports whether it has. It crashes the first node, and fills the disk of the
// one that could take most of its replicas, which it puts second. The repairs must then choose other nodes.
func crashBesideFullDisk(w *World, nodes []*process) bool {
	const fullDiskPercent = 35
	r := engine.NewRandom(w.plan.environment(), "full disk in outage")
	if c := &w.plan.cluster.placement; c.replicas == 0 || c.replaceAfter >= recoveryTime { // no repair would begin during the outage
		return false
	}
	if !w.plan.scenarios || w.plan.outage != 2 || len(nodes) < 5 || !r.Chance(fullDiskPercent) {
		return false
	}

	shared := map[*process]int{}
	for shard := range w.shards() {
		if voters := w.having(shard); slices.Contains(voters, nodes[0]) {
			for _, p := range voters {
				shared[p]++
			}
		}
	}
	slices.SortStableFunc(nodes[1:], func(a, b *process) int { return shared[a] - shared[b] })

	crashForOutage(nodes[0])
	full := nodes[1]
	recordLastingFault(full, faultLowSpace)
	full.staysFaulty = true
	full.shorten(replica.SpaceFull, w.Now()+longest)
	w.causes.update()
	return true
}

func countVoters(m topology.Members, among []*process) int {
	return lists.Count(among, func(p *process) bool { return m.IsVoter(p.metadata.Node) })
}

// checkControlPlane runs at the end of an outage that leaves the node registry a quorum, as the loss of two nodes of five or more must. The
// healthy nodes must repair every group that has a quorum, whichever have lost theirs. In some runs a node then joins and leaves.
func checkControlPlane(w *World, r engine.Random, healthy []*process) {
	const joinPercent = 60
	o := w.operator
	anyLost := false
	isLost := func(m topology.Members) bool { return countVoters(m, healthy) < check.Quorum(len(m.Voters)) }
	full := slices.DeleteFunc(w.cluster(), func(p *process) bool { return p.disk.Space() == replica.SpaceOK }) // they keep their replicas
	o.awaitEnd(func() string {
		for _, shard := range w.groups() {
			m := w.seen.Members.Of[shard]
			want := w.plan.votersOf(shard, len(healthy))
			up := countVoters(m, healthy)
			anyLost = anyLost || isLost(m)
			if !isLost(m) && up+countVoters(m, full) < want {
				return fmt.Sprintf("%v has a quorum during the outage, but only %d healthy voters of %v", model.Shard(shard), up, m.Voters)
			}
		}
		return ""
	})

	if isLost(w.seen.Members.Of[0]) {
		w.probe(probeRepairsInOutage)
	}

	spare := o.spare()
	if spare == 0 || len(full) > 0 || len(healthy) < w.plan.cluster.placement.replicas || !r.Chance(joinPercent) {
		return
	}

	p := w.machine(spare)
	o.join(p)
	o.awaitIdle()

	err := errors.New("it has not finished")
	var remove func()
	remove = func() {
		o.runAt(oneOf(r, healthy...), "remove", commandTimeout, o.command("remove", p), func(result error) {
			if err = result; err != nil {
				w.After(time.Second, remove)
			}
		})
	}

	done := o.job(spare)
	remove()
	o.awaitEnd(func() string { return unless(err == nil, "node %d cannot be removed during the outage: %v", p.id, err) })

	w.on.NodeRemoved.Publish(p.metadata.Node)
	o.retire(p, done)
	if anyLost {
		w.probe(probeJoinsInOutage)
	}
}
