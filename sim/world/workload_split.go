package world

import (
	"context"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/control/controller"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/task/hook"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// The operator may ask any node for more shards while the cluster serves requests. In some runs a splitting shard's transfers of
// messages are slow, until just after it has begun to copy a queue.
//
// Blind spots: no run sends for long enough to outpace a copy forever, and a shard may reject a freeze for any reason. Few seeds lose all
// replicas of a shard during its split, or copy for so long that a later split has to wait.

var splitWorkload = workload{
	setUp:  func(w *World) { w.splits = newSplits(w) },
	healed: func(w *World) { w.splits.awaitUnderTraffic() },
	check: func(w *World) {
		w.splits.finish()
		w.operator.finish() // places the added shards
	},
	probes: rarities{probeShardAdded: common, probeSplitWaits: {Default: 1000}, probeStaleCutover: {Default: 300}},
}

const (
	probeShardAdded replica.Probe = "operator: shard added"
	probeSplitWaits replica.Probe = "split: a queue is copied while the next shard waits for its parent"
)

// splits tracks the shards that are added during a run.
type splits struct {
	world        *World
	cutovers     cutovers
	acknowledged *invariant[int] // the shard counts that were acknowledged
	wanted       int             // the shard count that the operator has asked for
	// By shard: when the node registry first listed it, and first listed its split as complete. Both are engine.Forever until then.
	added, settled []time.Duration
	gives          []int         // by shard: the shard count up to which it was told to move its queues
	froze          bool          // the replica that is advancing has frozen a queue
	emptied        int           // the shard count up to which some shard has reported that it has moved its queues
	slowDetour     time.Duration // delays transfers just before a split is complete, so that some are pending when their route changes
	slow           time.Duration // the delay of the next frame of a node to itself, which has messages for another shard
	transferred    bool          // some shard has sent messages to another one
	submitted      int           // how often the next cutover was submitted
	contested      bool          // the latest cutover was submitted more than once
	slowChunk      bool          // that frame has a chunk of a moving queue
}

func newSplits(w *World) *splits {
	c := &w.plan.cluster
	s := &splits{world: w, wanted: c.first(), gives: make([]int, c.shards)}
	s.added = slices.Concat(make([]time.Duration, c.first()), slices.Repeat([]time.Duration{engine.Forever}, c.later))
	s.settled = slices.Clone(s.added)
	s.cutovers = cutovers{world: w, copying: make([]string, c.shards), done: make([]uint64, c.shards), copied: map[copiedKey]bool{}}

	s.acknowledged = newRegistryInvariant[int](w, "sqsd shards succeeded")
	enforceInRegistry(s.acknowledged, s.unlessAimed)

	w.on.RegistryChanged.Subscribe(s.noteRegistry)
	w.on.Committed.Subscribe(s.cutovers.note)
	w.on.RolledBack.Subscribe(s.cutovers.rollBack)
	repeatCutovers(w)
	w.on.Applied.Subscribe(s.noteCommand)
	w.on.Advanced.Subscribe(s.checkFrozen)

	if r := w.stream("detours"); c.later > 0 && w.plan.scenarios && !w.plan.faultFree && !w.plan.hasLoad() {
		s.slowDetour = r.Duration(c.callTimeout/20, c.callTimeout/3)
		w.on.Advanced.Subscribe(func(e event.Progress) {
			if e.Status.Leading {
				s.emptied = max(s.emptied, e.State.SplitDone())
			}
		})
	}

	w.on.Probed.Subscribe(func(e event.Probe) {
		switch e.Name {
		case replica.ProbeSplitChunkSent:
			s.seeChunk()
		case replica.ProbeCutoverSubmitted:
			s.seeCutover(e.Machine)
		case replica.ProbeTransfersSent:
			s.seeTransfer(e.Shard)
		}
	})
	return s
}

// first returns the initial shard count.
func (c *clusterPlan) first() int { return c.shards - c.later }

// shards returns the current shard count.
func (w *World) shards() int {
	if n := slices.Index(w.splits.added, engine.Forever); n >= 0 {
		return n
	}
	return len(w.splits.added)
}

// areOpen reports whether all shards that the operator has asked for, and the control group, have begun to work.
func (s *splits) areOpen() bool {
	for shard := range s.wanted {
		if s.world.seen.Members.Of[shard].IsEmpty() || s.world.seen.Leaders.Latest[shard] == 0 {
			return false
		}
	}
	return !s.world.seen.Registry.HasControlGroup() || s.world.seen.Leaders.Latest[controlGroup] != 0
}

var faultAddShards = &faultKind{
	name: "add shards", about: "the operator asks the node for more shards",
	fields: []string{"count"}, secondary: true, admin: true,
	check: func(e *FaultEvent, p *Plan) error {
		if e.Count <= p.cluster.first() || e.Count > p.cluster.shards {
			return fmt.Errorf("count %d needs the settings shards (the final number, now %d) and later-shards (how many of them are added, now %d) "+
				"with shards - later-shards < count <= shards", e.Count, p.cluster.shards, p.cluster.later)
		}
		return nil
	},
	inject: func(f *faults, e FaultEvent) {
		if s := f.world.splits; e.Count > s.wanted {
			f.happens(e)
			s.wanted = e.Count
			s.request(f.victim(e))
		}
	},
}

// request asks a node for the wanted shards, and then other nodes until one has accepted.
func (s *splits) request(p *process) {
	w := s.world
	since := w.Now()
	w.operator.runAt(p, "shards", commandTimeout, func(ctx context.Context, at *process) error {
		wanted := s.wanted
		err := s.grow(wanted)(ctx, at)
		if wanted == s.wanted { // else a later request may have overtaken it
			w.on.commandEnded.Publish(commandOutcome{name: "sqsd shards", at: at, since: since, possible: w.seen.Registry.Since, err: err})
		}
		return err
	}, func(err error) {
		if err != nil && !w.faults.hasLostMajority() {
			w.After(300*time.Millisecond, func() { s.request(oneOf(w.operator.random, w.cluster()...)) })
		}
	})
}

// grow returns the command that sets the target shard count.
func (s *splits) grow(wanted int) adminCommand {
	run := func(ctx context.Context, at *process) error { return at.daemon.Members.GrowShards(ctx, wanted) }
	return ensure("sqsd shards", run, func(*process) string {
		s.acknowledged.follow(wanted, !s.world.disaster.running)
		return s.unlessAimed(wanted)
	})
}

func (s *splits) unlessAimed(wanted int) string {
	r := s.world.seen.Registry.Latest
	target := max(r.Shards, s.world.plan.cluster.first()+len(r.AddedShards))
	return unless(target >= wanted, "the node registry aims at %d shards instead of %d", target, wanted)
}

// splitSteps draws the steps that ask for the later shards, at once or one after another.
func (p *Plan) splitSteps() (steps []FaultEvent) {
	const afterRecoveryPercent = 25
	r := engine.NewRandom(p.environment(), "splits")
	var at time.Duration
	for count := p.cluster.first(); count < p.cluster.shards; {
		at = min(at+r.Spread(p.Chaos/8), p.Chaos*9/10)
		count = r.Between(count+1, p.cluster.shards)
		steps = append(steps, FaultEvent{At: at, Kind: faultAddShards, Node: oneOf(r, p.nodes()...), Count: count})
	}

	if p.Profile == Recovery && len(steps) > 0 && (len(steps) > 1 || r.Chance(afterRecoveryPercent)) {
		return steps[:len(steps)-1] // the last one follows the recovery
	}
	return steps
}

// seeChunk is called when a shard is about to send a chunk of a moving queue.
func (s *splits) seeChunk() {
	w := s.world
	s.slowChunk = !w.faults.stopped
	if next := w.shards(); next < s.wanted && s.parentIsReceiving(next) {
		w.probe(probeSplitWaits)
	}
}

// parentIsReceiving reports whether the split that adds a shard's parent is incomplete.
func (s *splits) parentIsReceiving(shard int) bool {
	return s.settled[s.world.plan.sharding().Parent(uint32(shard))] == engine.Forever
}

// checkParent is called when a shard is added. Simulated nodes survive an early split, but those of releases up to 0.7.0 do not.
func (s *splits) checkParent(shard int) {
	w := s.world
	actsAsOlderRelease := w.hooks.firedWithin(w.Now(), hook.EarlySplit, 0)
	if s.parentIsReceiving(shard) && !actsAsOlderRelease {
		engine.Violate(model.AtomicMoves, "", "%v is added while its parent, %v, may still be receiving queues", model.Shard(shard),
			model.Shard(w.plan.sharding().Parent(uint32(shard))))
	}
}

// seeTransfer is called when a shard is about to send messages to another one.
func (s *splits) seeTransfer(shard topology.ShardID) {
	w := s.world
	s.transferred = true
	if s.beginsToMove(shard) {
		s.slow = w.plan.cluster.slowTransfer
	}
	if s.emptied > 0 && s.settled[s.emptied-1] > w.Now()-w.plan.cluster.tick && !w.clients.stopped {
		s.slow = s.slowDetour
	}
}

// beginsToMove reports whether a shard is about to move its queues, or has begun to copy one within the last two seconds.
func (s *splits) beginsToMove(shard topology.ShardID) bool {
	w := s.world
	isRecent := func(f cutover) bool {
		return f.shard == shard && f.to == engine.Forever && w.Now() < f.from+2*time.Second
	}
	return (s.gives[shard] < w.shards() && s.isNext(shard)) || slices.ContainsFunc(s.cutovers.copies, isRecent)
}

// isNext reports whether a shard is the parent of the latest one.
func (s *splits) isNext(shard topology.ShardID) bool {
	latest := s.world.shards() - 1
	return latest >= s.world.plan.cluster.first() && s.world.plan.sharding().Parent(uint32(latest)) == uint32(shard)
}

// takeDelay returns and clears the extra delay of the next frame that a node sends to itself.
func (s *splits) takeDelay() (d time.Duration) {
	c := &s.world.plan.cluster
	if s.slow > 0 {
		d = s.slowDown(s.slow)
		s.slow = 0
	}

	if s.slowChunk {
		s.slowChunk = false
		d += c.slowSplit
		if s.contested && c.slowSplit > 0 { // the deposed leader's cutover may still arrive
			s.contested = false
			d += s.slowDown(c.callTimeout / 2)
		}
	}
	return d
}

// slowDown records that a frame of the advancing shard is delayed, and returns the delay.
func (s *splits) slowDown(d time.Duration) time.Duration {
	s.world.causes.add(cause{what: slowTransferCause, from: s.world.Now(), to: s.world.Now() + d, shard: int(s.world.advancing.Shard)})
	return d
}

// seeFreeze is called when a queue is frozen. Some runs then change the parent's leader, so that two leaders drive the same cutover.
// Fault-free runs always do, because only in them does nothing else excuse the requests that wait for it.
func (s *splits) seeFreeze(shard topology.ShardID) {
	const disturbPercent = 30
	w := s.world
	r := w.faults.triggers.random
	if s.mayDisturb() && (w.plan.faultFree || r.Chance(disturbPercent)) {
		kind := faultDrain
		if !w.plan.faultFree {
			kind = oneOf(r, faultDrain, faultMute)
		}
		w.faults.begin(FaultEvent{Kind: kind, Node: w.seen.Leaders.Latest[shard], Duration: r.Duration(0, w.plan.failover())})
	}
}

// seeCutover is called when a leader submits a cutover. Some runs then isolate it until it is deposed, but for less than the call's
// timeout, so that it forwards the cutover to a leader that has moved on.
func (s *splits) seeCutover(leader topology.NodeID) {
	const isolatePercent = 80
	s.submitted++
	if f := s.world.faults; f.fires(onCutover) {
		f.aimDisaster(int(s.world.advancing.Shard), false)
	}
	if f := s.world.faults; s.submitted == 1 && s.mayDisturb() && f.triggers.random.Chance(isolatePercent) {
		f.begin(FaultEvent{Kind: faultIsolate, Node: leader, Duration: min(f.drawTimeouts(2, 3), s.world.plan.cluster.callTimeout*4/5)})
	}
}

// repeatCutovers submits a shard's latest cutover again once it copies the next queue, in some runs. A deposed leader's call can arrive
// that late, but the isolation of seeCutover rarely ends at the right moment.
func repeatCutovers(w *World) {
	const repeatPercent = 15
	if !w.plan.scenarios || w.plan.Profile == Recovery || !w.stream("repeated cutovers").Chance(repeatPercent) {
		return
	}

	latest := map[topology.ShardID]queue.CutoverCommand{}
	w.on.Committed.Subscribe(func(e event.Command) {
		switch cmd := e.Request.(type) {
		case *queue.CutoverCommand:
			latest[e.Shard] = *cmd
		case *queue.CopyCommand:
			if stale, ok := latest[e.Shard]; ok {
				p := w.machine(e.Machine)
				w.After(time.Microsecond, func() { p.submitTo(int(e.Shard), &stale, func(replica.Result) {}) })
			}
		}
	})
}

// noteCutover is called when a cutover takes effect.
func (s *splits) noteCutover() {
	s.contested = s.submitted > 1
	s.submitted = 0
}

func (s *splits) mayDisturb() bool {
	return s.world.plan.Script == nil && !s.world.faults.stopped && s.world.plan.cluster.slowSplit > 0
}

// noteRegistry is called when the node registry changes.
func (s *splits) noteRegistry(r *controller.Registry) {
	w := s.world
	has := w.plan.cluster.first() + len(r.AddedShards)
	if has > s.wanted || r.Settled > has {
		engine.Violate(model.NoSilentCorruption, "", "the node registry has %d shards and %d complete splits, but %d shards were requested", has,
			r.Settled, s.wanted)
	}

	for shard := range has {
		if s.added[shard] == engine.Forever {
			w.probe(probeShardAdded)
			s.checkParent(shard)
			s.added[shard] = w.Now()
			w.record(Event{Kind: EventSplit, Shard: topology.ShardID(shard), Text: "split in progress"})
		}

		if shard < r.Settled && s.settled[shard] == engine.Forever {
			if parent := w.plan.sharding().Parent(uint32(shard)); s.gives[parent] <= shard {
				engine.Violate(model.AtomicMoves, "", "the split that adds %v is recorded as complete before %v has begun to move its queues",
					model.Shard(shard), model.Shard(parent))
			}
			s.settled[shard] = w.Now()
			w.record(Event{Kind: EventSplit, Shard: topology.ShardID(shard), Text: "split complete"})
		}
	}
}

// awaitUnderTraffic lets the clients of some runs continue until a split is complete. Faults rarely let that happen earlier.
func (s *splits) awaitUnderTraffic() {
	longestWait := 8 * time.Second
	if s.world.plan.cluster.slowTransfer > 0 { // the run exists for this moment
		longestWait *= 2
	}

	w := s.world
	next := slices.Index(s.settled[:s.wanted], engine.Forever)
	isComplete := func() bool { return s.settled[next] != engine.Forever }
	if s.slowDetour > 0 && s.transferred && next >= 0 && w.Until(w.Now()+longestWait, isComplete) {
		w.Until(w.Now()+2*s.slowDetour, nil)
	}
}

// finish waits until all queues have reached their final shards. The time limit excludes the copy time, which grows with the size of the
// queues.
func (s *splits) finish() {
	w := s.world
	start := w.Now()
	before := s.cutovers.copyTime
	deadline := func() time.Duration { return start + w.plan.Chaos + 4*recoveryTime + s.cutovers.copyTime - before }
	for !w.Until(deadline(), func() bool { return s.settled[s.wanted-1] != engine.Forever }) {
		if w.Now() >= deadline() {
			engine.Violate(model.Live, "", "the split that adds %v is unfinished %v after all faults ended, including %v of copying",
				model.Shard(slices.Index(s.settled, engine.Forever)), w.Now()-start, s.cutovers.copyTime-before)
		}
	}

	if s.wanted > w.plan.cluster.first() { // the command is idempotent, and every node must accept it
		for _, p := range w.cluster() {
			s.request(p)
		}
	}
}

// noteCommand is called for every command that a replica applies.
func (s *splits) noteCommand(e event.Command) {
	switch c := e.Request.(type) {
	case *queue.FreezeCommand:
		s.froze = s.froze || e.Result.Err == nil
	case *queue.SplitCommand:
		if c.Migrate && c.Shards > 0 {
			s.gives[e.Shard] = max(s.gives[e.Shard], int(c.Shards))
		}
	}
}

// checkFrozen runs after a replica has advanced. A queue that is frozen for a cutover must not change, and the freeze is too brief for
// the periodic checks to see it.
func (s *splits) checkFrozen(e event.Progress) {
	if s.froze && slices.Contains(s.world.sound(), s.world.machine(e.Machine)) {
		engine.NoError(e.State.Check(), model.NoSilentCorruption,
			"node %d, %v: a queue changed while frozen for the cutover", e.Machine, model.Shard(e.Shard))
	}
	s.froze = false
}

// routeCheck checks that every shard logs a complete split soon, and never an incomplete one. The specification requires that its
// transfers skip the old shard from then on.
type routeCheck struct {
	world  *World
	logged [groupIDs][]time.Duration // by source, then by shard: when the source logged that the shard's split is complete
}

func checkRoutes(w *World) *routeCheck {
	c := &routeCheck{world: w}
	w.on.Committed.Subscribe(c.follow)
	return c
}

func (c *routeCheck) follow(e event.Command) {
	w := c.world
	logged := &c.logged[e.Shard]
	if split, ok := e.Commit.Request.(*model.Split); ok && split.Settled {
		if last := int(split.Shards) - 1; last >= len(w.splits.settled) || w.splits.settled[last] == engine.Forever {
			engine.Violate(model.AtomicMoves, "", "%v routes its transfers straight to %v, whose split is not complete", model.Shard(e.Shard),
				model.Shard(last))
		}
		for len(*logged) < int(split.Shards) {
			*logged = append(*logged, w.Now())
		}
		return
	}

	next := max(len(*logged), w.plan.cluster.first())
	since := w.Now() - settling - w.plan.failover()
	if e.Shard == topology.ControlShard || next == len(w.splits.settled) {
		return
	}
	if max(w.splits.settled[next], w.seen.Formats.ServedAt[e.Shard]) < since && w.wasAllConnected(since) && w.wasConnected(e.Shard, since) {
		engine.Violate(model.Live, "", "transfers from %v to %v still depend on its old shard, although the split was complete at %v",
			model.Shard(e.Shard), model.Shard(next), model.TrueTime(w.splits.settled[next]))
	}
}

// mayAwaitOldShard reports whether transfers may be waiting behind earlier ones that pass an old shard of their target. That needs faults
// which have left the old route no calm period between the source's switch and the inquiry.
func (c *routeCheck) mayAwaitOldShard(source topology.ShardID, target uint32, q inquiry) bool {
	w := c.world
	logged := c.logged[source]
	if int(target) < w.plan.cluster.first() || len(logged) == 0 {
		return false
	}

	isDisturbed := func(q inquiry) bool {
		for shard := target; int(shard) >= w.plan.cluster.first(); {
			shard = w.plan.sharding().Parent(shard)
			if w.causes.find(int(shard), q) != "" {
				return true
			}
		}
		return w.causes.find(int(source), q) != ""
	}

	for switched := logged[min(int(target), len(logged)-1)]; q.to >= switched+w.plan.failover(); {
		if !isDisturbed(q) {
			return false
		}
		q.from, q.to = q.from-time.Second, q.to-time.Second
	}
	return true
}
