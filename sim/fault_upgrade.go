package sim

import (
	"errors"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/codec"
	"sqsd/node/controller"
	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
)

// Fault model of upgrades: some or all nodes start with an old binary that supports only an earlier format, and are restarted with
// the newest binary or the old one. Sometimes a node is downgraded just as the last one is upgraded, so the format may be upgraded
// without it. Before a format upgrade every binary must run. After it the old binary must reject the data, at startup or when it
// reaches the upgrade entry, and the newest binary must find all data intact. At the end all nodes run the newest binary, and all
// shards must be upgraded.

// oldest is the first format.
const oldest node.Format = 1

func (p *Plan) oldFormat() node.Format { return max(p.cluster.oldFormat, oldest) }

func (p *process) isOld() bool { return p.settings.format < node.NewestFormat }

var faultUpgrade = &faultKind{
	name: "upgrade", about: "the node restarts with a newer binary",
	fields: []string{"for", "back"}, ownDraw: true, disconnects: true,
	draw: func(f *faults, e *FaultEvent) {
		others := f.aimAt(e, func(p *process) bool { return p.isOld() })
		if others == 0 && f.random.Chance(30) {
			if back := oneOf(f.random, f.world.cluster()...); back.id != e.Node {
				e.Side = []node.NodeID{back.id}
			}
		}
	},
	inject: func(f *faults, e FaultEvent) {
		f.startWith(node.NewestFormat, e)
		f.world.After(e.Duration, func() {
			for _, id := range e.Side {
				if !f.stopped {
					f.replaceBinary(f.world.processes[id-1], f.world.plan.oldFormat(), e.Duration)
				}
			}
		})
	},
}

var faultDowngrade = &faultKind{
	name: "downgrade", about: "the node restarts with an older binary",
	fields: []string{"for"}, ownDraw: true, disconnects: true,
	draw:   func(f *faults, e *FaultEvent) { f.aimAt(e, func(p *process) bool { return !p.isOld() }) },
	inject: func(f *faults, e FaultEvent) { f.startWith(f.world.plan.oldFormat(), e) },
}

// aimAt draws a victim among the nodes that fit, if there are any, and returns how many others there are.
func (f *faults) aimAt(e *FaultEvent, fits func(*process) bool) (others int) {
	var list []*process
	for _, p := range f.world.cluster() {
		if fits(p) {
			list = append(list, p)
		}
	}
	if len(list) == 0 {
		return 0
	}
	e.Node = oneOf(f.random, list...).id
	return len(list) - 1
}

// startWith replaces the victim's binary.
func (f *faults) startWith(format node.Format, e FaultEvent) {
	p := f.victim(e)
	if p.inCluster() && (p.alive || p.settings.format != format) {
		f.happens(e)
	}
	f.replaceBinary(p, format, e.Duration)
}

// replaceBinary restarts a node with the binary of a format. One that is down starts with it later.
func (f *faults) replaceBinary(p *process, format node.Format, down time.Duration) {
	if !p.inCluster() {
		return
	}
	p.settings.format = format
	if p.alive {
		p.crash("binary replaced")
		f.restart(p, down)
	}
}

func (p *Plan) drawUpgrade(r engine.Random) {
	turnedOn := func(k *faultKind) bool { return p.faults.weights[k.number()] > 0 }
	needsConnectivity := func(k *faultKind) bool { return k.needsConnectivity && turnedOn(k) }
	if p.faultFree || p.Profile == Corruption || !r.Chance(40) || slices.ContainsFunc(faultKinds, needsConnectivity) {
		return
	}
	if r.Chance(30) {
		p.cluster.limits = queue.DefaultLimits() // log entries of newer formats leave these out
	}
	some := r.Chance(30)
	p.cluster.oldFormat = oneOf(r, oldest, node.Format(r.Between(1, int(node.NewestFormat)-1)))
	for i := range p.cluster.nodes {
		if !some || r.Chance(50) {
			p.cluster.old = append(p.cluster.old, node.NodeID(i+1))
		}
	}
	for _, k := range []*faultKind{faultCorrupt, faultDiskLoss, faultRollback} {
		p.faults.weights[k.number()] = 0 // a shard is raised when all members know the format
	}
	others := 0
	for _, weight := range p.faults.weights {
		others += weight
	}
	p.faults.weights[faultUpgrade.number()] = 2 + others
	p.faults.weights[faultDowngrade.number()] = oneOf(r, 0, 1, 1+others/4)
}

// formats is what was seen of formats and binaries.
type formats struct {
	world *World
	knew  []bool   // by machine: it has run the newest binary
	from  []uint64 // by shard: from this entry on every replica must be past the old format; 0 if none was seen yet
	seen  [][]bool // by machine and shard: the replica was seen past it
}

func newFormats(w *World) *formats {
	c := &w.plan.cluster
	nodes := c.nodes + c.spares
	f := &formats{world: w, knew: make([]bool, nodes), from: make([]uint64, groupIDs)}
	for range nodes {
		f.seen = append(f.seen, make([]bool, groupIDs))
	}
	return f
}

// watch checks a replica after it has advanced. A failed one may have stopped in the middle of an entry.
func (f *formats) watch(p *process, shard int, s *node.Status) {
	switch from := &f.from[shard]; {
	case s.Failed != nil:
	case s.Format > f.world.plan.oldFormat():
		if *from == 0 {
			f.mayBeUpgraded(p, s)
		}
		f.seen[p.id-1][shard] = true
		if *from == 0 || s.Applied < *from {
			*from = s.Applied
		}
	case *from != 0 && s.Applied >= *from:
		engine.Violate(model.Durable, "", "node %d has %v in format %d at entry %d, but another replica had a newer format at entry %d",
			p.id, model.Shard(shard), s.Format, s.Applied, *from)
	}
}

// mayBeUpgraded checks that every node has run the newest binary before a shard is upgraded. Without a node registry, only the shard's
// voters count.
func (f *formats) mayBeUpgraded(p *process, s *node.Status) {
	nodes := slices.Clone(s.Members.Voters)
	if r := f.world.observer.registry; r != nil && f.world.plan.oldFormat() >= codec.Format3 {
		for _, n := range r.Nodes {
			if n.State != controller.Removed && n.Started {
				nodes = append(nodes, n.ID)
			}
		}
	}
	for _, id := range nodes {
		if !f.knew[f.world.machineOf(id).id-1] {
			engine.Violate(model.Live, "",
				"node %d finds %v upgraded to a newer format, but node %d has never run a binary that supports it", p.id,
				model.Shard(s.Shard), id)
		}
	}
}

func (f *formats) starts(p *process) { f.knew[p.id-1] = f.knew[p.id-1] || !p.isOld() }

// opened checks a replica that has just been opened.
func (f *formats) opened(p *process, shard int) {
	if p.isOld() && f.seen[p.id-1][shard] && p.member(shard).replica.Status().Applied > 0 {
		engine.Violate(model.NoSilentCorruption, "", "node %d started with an old binary on %v, which it had seen in a newer format", p.id,
			model.Shard(shard))
	}
}

// tooOld restarts a node with the newest binary after the old one has rejected its data.
func (f *formats) tooOld(p *process, err error) {
	if !p.isOld() {
		engine.Violate(model.NoSilentCorruption, "", "node %d rejected its data although it runs the newest binary: %v", p.id, err)
	}
	if errors.Is(err, errStart) {
		f.world.probe("upgrade: old binary fails to start")
	} else {
		f.world.probe("upgrade: old binary stops at the format upgrade")
	}
	p.crash(err.Error())
	p.settings.format = node.NewestFormat
	f.world.faults.restart(p, 10*time.Millisecond)
}

// allNewest replaces the old binaries that are left: in a fault-free run by a rolling upgrade.
func (f *formats) allNewest() {
	for _, p := range f.world.processes {
		if p.isOld() && !f.world.plan.faultFree {
			p.crash("binary replaced")
			p.settings.format = node.NewestFormat
		}
	}
}

// finishUpgrade restarts the old nodes of a fault-free run one by one.
func (f *formats) finishUpgrade() {
	w := f.world
	for _, p := range w.cluster() {
		if p.isOld() {
			w.operator.restart(p)
			w.operator.awaitIdle()
		}
	}
}

// upgraded waits until a shard is upgraded.
func (f *formats) upgraded(shard int) {
	w := f.world
	all := func() bool {
		return !slices.ContainsFunc(w.having(shard), func(p *process) bool { return p.status(shard).Format < node.NewestFormat })
	}
	if !w.Until(w.Now()+recoveryTime, all) {
		engine.Violate(model.Live, "", "%v was not upgraded to format %d within %v, although all nodes support it",
			model.Shard(shard), node.NewestFormat, recoveryTime)
	}
}
