package world

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/model/lists"
	"sqsd/node/topology"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// OptionalFeatures are the [Simplifications] that each switch off a whole workload, phase or other optional feature.
var OptionalFeatures = append(switchesOff(), reset("quiet"))

// Simplifications each reset a setting to a value that is easier to reason about, or that makes rare events happen sooner. They
// modify the plan and its script in place, and yield only settings that a seed could draw.
var Simplifications = slices.Concat(OptionalFeatures, hookSimplifications(), []func(p *Plan){
	func(p *Plan) { p.settle = min(p.settle, 2*time.Second) },
	func(p *Plan) { p.timedEnds, p.accessRounds = (p.timedEnds+1)/2, (p.accessRounds+1)/2 },
	func(p *Plan) { p.EndSoon(0) },
	func(p *Plan) { p.EndSoon(100 * time.Millisecond) },
	func(p *Plan) { p.EndSoon(time.Second) },
	func(p *Plan) { p.EndSoon(3 * time.Second) },
	func(p *Plan) { p.oneShard() },
	func(p *Plan) { p.laterShards(0) },
	func(p *Plan) { p.laterShards(1) },
	func(p *Plan) { p.laterShards(2) },
	func(p *Plan) { p.cluster.placement = placementPlan{} },
	func(p *Plan) { p.noSpares() },
	func(p *Plan) { p.onlyNodes(1) },
	func(p *Plan) { p.onlyNodes(1, 2, 3) },
	func(p *Plan) { p.onlyNodes(3, 4, 5) },
	func(p *Plan) { p.onlyNodes(1, 3, 5) },
	func(p *Plan) { p.onlyClients() },
	func(p *Plan) { p.cluster.page = 0 }, // 0 is outside the range of the setting
	func(p *Plan) { p.cluster.keep, p.cluster.retain = 0, 0 },
	func(p *Plan) { p.faults.schedule = schedule{} },
	func(p *Plan) { p.disk.device.Latency, p.disk.device.IOPS = 0, 0 },
	func(p *Plan) { p.steadyClocks() },
	func(p *Plan) { p.rightClocks() },
	func(p *Plan) { p.largeEntries() },
	func(p *Plan) { p.cluster.tick = max(p.cluster.tick, 100*time.Millisecond) },
	func(p *Plan) { p.cluster.callTimeout = max(p.cluster.callTimeout, 3*time.Second) },
	func(p *Plan) { p.onlyUsedQueues() },
}, lists.Map([]string{
	"large-shards", "leader-zones", "old", "checkpoint", "link-loss", "link-duplicate", "link-ordered", "link-latency", "link-jitter",
	"disk-late", "disk-latency", "batching", "hop", "max-pending", "chunk", "deleted-queue-window", "purge-window", "max-in-flight",
	"due-batch", "batch-keys", "log-cache",
}, reset))

// switchesOff returns a simplification for each optional setting of the environment, so that a new one shrinks without further code.
func switchesOff() (all []func(p *Plan)) {
	for _, s := range new(Plan).environmentSettings() {
		if s.omitEmpty {
			all = append(all, reset(s.name))
		}
	}
	return all
}

// reset returns a simplification that gives a setting its value in a short plan that omits it, unless the plan would be invalid.
func reset(name string) func(p *Plan) {
	unset := new(Plan).settings()
	i := slices.IndexFunc(unset, func(s setting) bool { return s.name == name })
	text := cmp.Or(shortPlanDefaults[name], unset[i].text())
	return func(p *Plan) {
		if before := *p; p.settings()[i].parse(text) != nil || p.check() != nil {
			*p = before
		}
	}
}

// onlyUsedQueues removes the queues that no step names, and the load if no step belongs to it.
func (p *Plan) onlyUsedQueues() {
	isUsed := func(name string) bool {
		return slices.ContainsFunc(p.Script.Steps, func(s Step) bool { return s.Request.Resource().Key() == name })
	}
	used := lists.Filter(p.work.queues, isUsed)
	p.work.queues = p.work.queues[:min(1, len(p.work.queues))]
	if len(used) > 0 {
		p.work.queues = used
	}

	isLoad := func(s Step) bool { return s.Size > 0 || p.load.has(s.Request.Resource().Key()) }
	if !slices.ContainsFunc(p.Script.Steps, isLoad) {
		p.load = loadPlan{}
		p.cluster.budget = 0
		p.link.Narrow = 0
	}
}

// EndSoon ends the chaos phase at most d after the last step or fault.
func (p *Plan) EndSoon(d time.Duration) {
	lastStep := lists.Max(p.Script.Steps, func(s Step) time.Duration { return s.At })
	lastFault := lists.Max(p.Script.Faults, func(e FaultEvent) time.Duration { return e.At })
	p.Chaos = min(p.Chaos, max(lastStep, lastFault)+d)
}

// largeEntries leaves a run with load alone, because its links are sized for its entries.
func (p *Plan) largeEntries() {
	if !p.hasLoad() {
		p.cluster.maxEntry = 1 << 16
	}
}

func (p *Plan) oneShard() {
	p.cluster.shards, p.cluster.later = 1, 0
	p.laterShards(0)
}

// laterShards adds at most n shards during the run.
func (p *Plan) laterShards(n int) {
	c := &p.cluster
	c.shards, c.later = c.first()+min(n, c.later), min(n, c.later)

	for i := range p.Script.Faults {
		e := &p.Script.Faults[i]
		if e.Kind == faultAddShards {
			e.Count = min(e.Count, c.shards)
		}
		if e.Shard != topology.ControlShard {
			e.Shard = min(e.Shard, topology.ShardID(c.shards-1))
		}
	}
	p.Script.Faults = slices.DeleteFunc(p.Script.Faults, func(e FaultEvent) bool { return e.Kind == faultAddShards && n == 0 })
}

// onlyNodes shrinks the cluster to the given nodes, and redirects the other nodes' calls to them.
func (p *Plan) onlyNodes(stay ...topology.NodeID) {
	if c := &p.cluster; c.spares > 0 || c.nodes <= len(stay) || c.placement.replicas > len(stay) || int(slices.Max(stay)) > c.nodes {
		return
	}

	number := func(old topology.NodeID) topology.NodeID { return topology.NodeID(slices.Index(stay, old) + 1) }
	for i := range p.Script.Steps {
		s := &p.Script.Steps[i]
		if s.Node == 0 {
			continue
		}
		s.Node = cmp.Or(number(s.Node), topology.NodeID(1+i%len(stay)))
	}

	var faults []FaultEvent
	for _, e := range p.Script.Faults {
		if e.onlyNodes(number, stay) {
			faults = append(faults, e)
		}
	}

	p.cluster.old = renumbered(p.cluster.old, number)
	p.core = renumbered(p.core, number)
	p.Script.Faults = faults
	p.cluster.nodes = len(stay)
	if p.checkCore() != nil {
		p.core = nil
	}
}

// onlyNodes renumbers the nodes of a fault. It returns false if the fault no longer applies.
func (e *FaultEvent) onlyNodes(number func(topology.NodeID) topology.NodeID, stay []topology.NodeID) bool {
	if e.Kind == faultPowerLoss {
		var times []time.Duration
		for i, d := range e.Times {
			if slices.Contains(stay, topology.NodeID(i+1)) {
				times = append(times, d)
			}
		}
		e.Times = times
	}
	if e.Kind.everyone {
		return true
	}

	if e.Kind == faultAddShards || e.Kind == faultBackup { // any node can run them
		e.Node = max(1, number(e.Node))
		return true
	}

	e.Node = number(e.Node)
	if e.Node == 0 || (e.Kind.betweenNodes && len(stay) < 3) {
		return false
	}
	if e.Peer != 0 {
		e.Peer = number(e.Peer)
		if e.Peer == 0 {
			return false
		}
	}

	e.Side = renumbered(e.Side, number)
	return true
}

// renumbered returns the new numbers of the remaining nodes.
func renumbered(nodes []topology.NodeID, number func(topology.NodeID) topology.NodeID) []topology.NodeID {
	return lists.Filter(lists.Map(nodes, number), func(id topology.NodeID) bool { return id != 0 })
}

// onlyClients removes clients that do nothing.
func (p *Plan) onlyClients() {
	busy := lists.AppendNew(nil, lists.Map(p.Script.Steps, func(s Step) int { return s.Client })...)

	for i := range p.Script.Steps {
		p.Script.Steps[i].Client = slices.Index(busy, p.Script.Steps[i].Client)
	}
	p.work.clients = max(1, len(busy))
}

func (p *Plan) steadyClocks() {
	p.clock.drift = 0
	p.Script.Faults = slices.DeleteFunc(p.Script.Faults, func(e FaultEvent) bool { return e.Kind == faultDrift })
}

// rightClocks removes all clock skew, except that of bad-clock faults.
func (p *Plan) rightClocks() {
	p.clock.skew = 0
	p.Script.Faults = slices.DeleteFunc(p.Script.Faults, func(e FaultEvent) bool { return e.Kind == faultJump })
	for i := range p.Script.Faults {
		p.Script.Faults[i].SkewAfter = 0
	}
}

// noSpares removes all membership changes.
func (p *Plan) noSpares() {
	nodes := p.cluster.nodes
	p.cluster.spares, p.cluster.fewest = 0, 0
	p.Script.Faults = slices.DeleteFunc(p.Script.Faults, func(e FaultEvent) bool {
		return slices.Contains(memberFaults, e.Kind) || int(max(e.Node, e.Peer)) > nodes
	})

	for i := range p.Script.Faults {
		e := &p.Script.Faults[i]
		if e.Kind == faultPowerLoss && len(e.Times) > nodes {
			e.Times = e.Times[:nodes:nodes]
		}
		e.Side = slices.DeleteFunc(slices.Clone(e.Side), func(id topology.NodeID) bool { return int(id) > nodes })
	}

	for i := range p.Script.Steps {
		if s := &p.Script.Steps[i]; int(s.Node) > nodes {
			s.Node = topology.NodeID(1 + i%nodes)
		}
	}
}

// Simpler returns variants of the step that each lack one detail: a loss, the timeout, slowness, padding, or a part of the request.
func (s *Step) Simpler() []Step {
	var list []Step
	add := func(simplify func(*Step)) {
		less := *s
		simplify(&less)
		list = append(list, less)
	}

	for _, way := range []Loss{LoseRequest, LoseResponse, LoseHangUp} {
		if s.Loses&way != 0 {
			add(func(less *Step) { less.Loses &^= way })
		}
	}
	if s.Timeout != 0 {
		add(func(less *Step) { less.Timeout = 0 })
	}
	if s.Slow != 0 {
		add(func(less *Step) { less.Slow = 0 })
	}
	if s.Size != 0 {
		add(func(less *Step) { less.Size = 0 })
	}

	for _, req := range simplerRequests(s.Request) {
		add(func(less *Step) { less.Request = req })
	}
	return list
}

// shortText is the length to which strings are truncated.
const shortText = 24

// simplerRequests returns valid variants of a request that lack a JSON member or element, or have a shorter string.
func simplerRequests(req wire.Request) []wire.Request {
	var list []wire.Request
	var whole any
	if json.Unmarshal([]byte(inspect.JSON(req)), &whole) != nil {
		return nil
	}

	offer := func() {
		simpler, err := parseRequest(req.Action(), inspect.JSON(whole))
		if err == nil && inspect.JSON(simpler) != inspect.JSON(req) {
			list = append(list, simpler)
		}
	}

	var visit func(part any, put func(any))
	visit = func(part any, put func(any)) {
		switch part := part.(type) {
		case map[string]any:
			for _, name := range slices.Sorted(maps.Keys(part)) {
				value := part[name]
				delete(part, name)
				offer()
				part[name] = value
				visit(value, func(v any) { part[name] = v })
			}
		case []any:
			for size := (len(part) + 1) / 2; len(part) > 1 && size > 0; size /= 2 {
				for from := 0; from < len(part); from += size {
					put(slices.Concat(part[:from], part[min(from+size, len(part)):]))
					offer()
				}
			}
			put(part)
			for i, element := range part {
				visit(element, func(v any) { part[i] = v })
			}
		case string:
			if len(part) > shortText {
				put(part[:shortText])
				offer()
				put(part)
			}
		}
	}

	visit(whole, func(any) {})
	return list
}
