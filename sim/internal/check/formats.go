package check

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/codec"
	"sqsd/node/controller"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// Formats checks that a group is upgraded only when all nodes support the new format, that all replicas switch at the same entry, and
// that an old binary does not open an upgraded replica.
type Formats struct {
	UpgradedAt [Groups]time.Duration // when a replica was first seen in the newest format, or engine.Forever
	Format4At  [Groups]time.Duration // the same for format 4 or later; from then on an old format excuses no failed request
	Format2At  [Groups]time.Duration // the same for format 2 or later
	Format5At  [Groups]time.Duration // the same for format 5 or later
	Format8At  [Groups]time.Duration // the same for format 8 or later

	env      *env
	registry *Registry
	isOld    map[node.NodeID]bool // by machine: it runs an old binary
	wasNew   map[node.NodeID]bool // by machine: it has run the newest binary
	from     [Groups]uint64       // every replica must be past the old format at this entry; 0 if none is yet
	upgraded byReplica[bool]      // the replica was seen past the old format

	milestones []*milestone
}

// milestone records when each group was first seen in a format, and at which entry, because a recovery may undo the upgrade.
type milestone struct {
	format node.Format
	at     *[Groups]time.Duration
	index  [Groups]uint64
}

func checkFormats(env *env, registry *Registry) *Formats {
	f := &Formats{env: env, registry: registry, isOld: map[node.NodeID]bool{}, wasNew: map[node.NodeID]bool{}, upgraded: byReplica[bool]{}}
	f.milestones = []*milestone{
		{format: codec.FormatTopics, at: &f.Format4At}, {format: codec.FormatResponseCredit, at: &f.Format5At},
		{format: codec.FormatOriginalSentTime, at: &f.Format2At}, {format: codec.FormatQuotas, at: &f.Format8At},
		{format: node.NewestFormat, at: &f.UpgradedAt},
	}

	for _, m := range f.milestones {
		for group := range m.at {
			m.at[group] = engine.Forever
		}
	}

	env.on.Started.Subscribe(func(e event.Start) {
		f.isOld[e.Machine] = e.Format < node.NewestFormat
		f.wasNew[e.Machine] = f.wasNew[e.Machine] || !f.isOld[e.Machine]
	})

	env.on.RolledBack.Subscribe(func(e event.Rollback) {
		if f.from[e.Shard] > e.Kept {
			f.from[e.Shard] = 0
		}
		for _, m := range f.milestones {
			if m.index[e.Shard] > e.Kept {
				m.at[e.Shard] = engine.Forever
			}
		}
	})

	env.on.Wiped.Subscribe(f.upgraded.resetMachine)
	env.on.ReplicaOpened.Subscribe(f.checkOpened)
	env.on.Advanced.Subscribe(func(e event.Progress) {
		if env.HasLostData(e.Machine) { // a fenced replica may be in a discarded branch of the log
			return
		}
		if e.Status.Failed == nil { // a failed one may have stopped within an entry
			f.checkSwitch(e)
			f.checkSingleNode(e)
		}

		for _, m := range f.milestones {
			if e.Status.Format >= m.format && m.at[e.Shard] == engine.Forever {
				m.at[e.Shard] = env.Now()
				m.index[e.Shard] = e.Status.Applied
			}
		}
	})

	return f
}

func (f *Formats) checkOpened(e event.Progress) {
	if f.isOld[e.Machine] && *f.upgraded.of(e.Replica) && e.Status.Applied > 0 {
		engine.Violate(model.NoSilentCorruption, "", "node %d started with an old binary on %v, which it had seen in a newer format",
			e.Machine, model.Shard(e.Shard))
	}
}

func (f *Formats) checkSwitch(e event.Progress) {
	switch s, from := e.Status, &f.from[e.Shard]; {
	case s.Format > f.env.OldFormat:
		if *from == 0 {
			f.checkSupport(e)
			*from = s.Applied
		}
		*from = min(*from, s.Applied)
		*f.upgraded.of(e.Replica) = true
	case *from != 0 && s.Applied >= *from:
		engine.Violate(model.Durable, "", "node %d has %v in format %d at entry %d, but another replica had a newer format at entry %d",
			e.Machine, model.Shard(e.Shard), s.Format, s.Applied, *from)
	}
}

// checkSingleNode checks that a single-node server upgrades before it serves, since it has no peer to wait for.
func (f *Formats) checkSingleNode(e event.Progress) {
	isNewSingleNode := f.env.Machines == 1 && !f.isOld[e.Machine]
	if isNewSingleNode && e.Status.Leading && e.Status.Format < node.NewestFormat {
		engine.Violate(model.Live, "", "the single node serves %v in format %d, although it supports a newer one", model.Shard(e.Shard),
			e.Status.Format)
	}
}

// checkSupport checks that every node has run the newest binary. Without a node registry, only the group's voters count.
func (f *Formats) checkSupport(e event.Progress) {
	nodes := slices.Clone(e.Status.Members.Voters)
	if f.env.OldFormat >= codec.FormatRegistry {
		for _, n := range f.registry.Latest.Nodes {
			if n.State != controller.Removed && n.Started {
				nodes = append(nodes, n.ID)
			}
		}
	}
	for _, id := range nodes {
		if !f.wasNew[f.env.MachineOf(id)] {
			engine.Violate(model.Live, "", "node %d finds %v upgraded to a newer format, but node %d has never run a binary that supports it",
				e.Machine, model.Shard(e.Shard), id)
		}
	}
}
