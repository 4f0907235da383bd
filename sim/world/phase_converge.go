package world

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// catchingUp is the time limit for a restarted node to catch up. Snapshots are slow if queues are full and chunks are small.
const catchingUp = 4 * recoveryTime

// expectWithin runs the cluster until a condition holds, and reports a liveness violation if that takes longer than limit.
func (w *World) expectWithin(limit time.Duration, holds func() bool, format string, args ...any) {
	if !w.Until(w.Now()+limit, holds) {
		engine.Violate(model.Live, "", format, args...)
	}
}

// convergePhase waits until all replicas of a shard have applied the same entries and compares their states.
func convergePhase(w *World) {
	w.phase("converge")
	for _, g := range w.groups() {
		awaitUpgrade(w, g)
		var nodes []*process
		same := func() bool {
			nodes = w.having(g) // the controller may still be balancing disks
			// A leader that has removed itself may be ahead of all voters.
			return !slices.ContainsFunc(nodes, func(p *process) bool { return p.status(g).Applied != w.seen.Members.Applied[g] })
		}
		if !w.Until(w.Now()+catchingUp, same) {
			for _, p := range nodes {
				w.Trace.Printf(uint64(p.id), "shard %d has applied %d", g, p.status(g).Applied)
			}
			engine.Violate(model.Live, "", "the replicas of %v did not converge within %v", model.Shard(g), catchingUp)
		}

		compareMembers(w, nodes, g)
		checkForgotten(w, g)
		compareStates(w, nodes, g)
	}
	w.Until(w.Now()+time.Millisecond, nil)
}

// checkForgotten waits until nodes without a replica of a shard have deleted its data, which frees space for other shards.
func checkForgotten(w *World, shard int) {
	has := func(p *process) bool {
		return !w.seen.Members.Of[shard].IsMember(p.metadata.Node) && p.status(shard).Applied > 0
	}
	w.expectWithin(recoveryTime, func() bool { return !slices.ContainsFunc(w.cluster(), has) },
		"a node that was removed from %v still holds its data after %v", model.Shard(shard), recoveryTime)
}

// compareMembers checks that all members of a shard know its voters.
func compareMembers(w *World, nodes []*process, shard int) {
	voters := w.seen.Members.Of[shard].Voters
	for _, p := range nodes {
		if m := p.status(shard).Members; !slices.Equal(m.Voters, voters) {
			engine.Violate(model.Durable, "", "node %d has voters %v and learners %v for %v, want %v", p.id, m.Voters,
				m.Learners, model.Shard(shard), voters)
		}
	}
}

// awaitUpgrade waits until a shard is upgraded.
func awaitUpgrade(w *World, shard int) {
	isOld := func(p *process) bool { return p.status(shard).Format < codec.NewestFormat }
	w.expectWithin(recoveryTime, func() bool { return !slices.ContainsFunc(w.having(shard), isOld) },
		"%v was not upgraded to format %d within %v, although all nodes support it", model.Shard(shard), codec.NewestFormat, recoveryTime)
}

const inspections = 6

// scheduleInspection compares replicas with their stores and with each other at random intervals. By the end of a run, too little state
// remains to reveal a difference.
func scheduleInspection(w *World, r engine.Random) {
	wait := r.Spread(w.plan.Chaos / inspections)
	if w.Now()+wait >= w.plan.Chaos {
		return
	}

	w.After(wait, func() {
		compareHealthy(w)
		scheduleInspection(w, r)
	})
}

// startInspections starts the periodic inspections. It adds some between two steps of a bulk change, which is too brief for those.
func startInspections(w *World) {
	scheduleInspection(w, engine.NewRandom(w.plan.environment(), "inspections"))

	left := inspections
	w.on.Probed.Subscribe(func(e event.Probe) {
		if e.Name == queue.ProbeStepEnded && left > 0 && w.plan.scenarios {
			left--
			w.After(0, func() { compareStates(w, w.sound(), int(e.Shard)) })
		}
	})
}

// compareHealthy compares the replicas of all running nodes with intact disks.
func compareHealthy(w *World) {
	sound := w.sound()
	for _, g := range w.groups() {
		compareStates(w, sound, g)
	}
}

// compareStates records the first difference between replicas at the same index, or between a replica's memory and its disk. The run
// continues, because the effect on clients is more informative.
func compareStates(w *World, nodes []*process, shard int) {
	type state struct {
		of   topology.NodeID
		hash uint64
	}
	states := map[uint64]state{} // by applied index
	for _, p := range nodes {
		if p.member(shard) == nil || w.faults.divergence.isAt(p, shard) {
			continue
		}

		replica := p.member(shard).replica
		if err := replica.Check(); err != nil {
			w.findings.Differ(model.NoSilentCorruption, "", "the in-memory and on-disk state of node %d, %v, differ: %v",
				p.id, model.Shard(shard), err)
		}
		hash, err := replica.StateHash()
		if err == nil && w.faults.divergence.hasSpread(shard) {
			hash, err = replica.ContentHash()
		}
		engine.NoError(err, model.NoSilentCorruption, "node %d, %v", p.id, model.Shard(shard))

		index := replica.Status().Applied
		first, known := states[index]
		if !known {
			states[index] = state{p.id, hash}
		} else if hash != first.hash {
			w.findings.Differ(model.NoSilentCorruption, "", "the states of nodes %d and %d differ in %v at entry %d: %v", first.of, p.id,
				model.Shard(shard), index, compareRecords(p, w.machine(first.of), shard))
		}
	}
}

// compareRecords returns the first record in which two replicas differ. The checksum comes last, because it follows from the others.
func compareRecords(p, other *process, shard int) *model.Mismatch {
	var records, checksums [2]map[string]string
	for i, of := range []*process{p, other} {
		records[i], checksums[i] = map[string]string{}, map[string]string{}
		_ = of.member(shard).replica.ScanState(func(key, value []byte) bool { // it has just been hashed
			if queue.IsChecksumKey(key) {
				checksums[i][string(key)] = string(value)
			} else {
				records[i][string(key)] = string(value)
			}
			return true
		})
	}

	name := fmt.Sprintf("the state of node %d", p.id)
	return cmp.Or(model.Compare(name, records[0], records[1]), model.Compare(name, checksums[0], checksums[1]))
}
