package world

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"sqsd/model/lists"
	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// Fault model of triggers: some faults do most harm at moments that random timing rarely hits, so they usually wait for such a
// moment. A leader is suspended while it confirms a read, until another node leads. A disk becomes slow while it writes a snapshot,
// and the sender transfers leadership meanwhile. A leader pauses while a clock is skewed, which forces an election.

// trigger is a moment that faults wait for.
type trigger int

const (
	atOnce          trigger = iota
	onRead                  // a read has reached the leader, and all nodes are connected
	onSnapshot              // a leader begins to send a snapshot
	onMemberChange          // the operator begins a membership change
	onCopy                  // a split begins to copy a queue
	onCutover               // the new shard holds the whole queue, but its parent has not deleted it yet
	onTransfer              // a dead letter leaves for a shard that has other voters
	onSlowRead              // a node waits for a slow read
	onReplicaChange         // a node begins to send a snapshot, or is about to lose a replica
	triggerKinds
)

// readTimeout bounds how long other faults are suppressed while the first leader suspension waits for its trigger.
const readTimeout = 5 * time.Second

// triggers holds the state of the faults that wait for a trigger.
type triggers struct {
	random         engine.Random
	waiting        [triggerKinds]bool
	hadExclusive   bool          // other faults have been suppressed once
	exclusiveUntil time.Duration // other faults are suppressed until then
	// suspendedLeader was a leader when it was suspended, so its state may be stale.
	suspendedLeader *process
	// snapshotReceiver is about to write a snapshot of snapshotShard to a slow disk.
	snapshotReceiver *process
	snapshotShard    int
	memberChange     disturbedChange
	nextDisturbance  time.Duration // the earliest time to disturb a change that the controller requests
}

func (f *faults) subscribeTriggers(on *events) {
	on.Arrived.Subscribe(f.seeCall)
	on.SnapshotWriting.Subscribe(func(r event.Replica) { f.seeSync(f.world.machine(r.Machine), int(r.Shard)) })
	on.Probed.Subscribe(func(e event.Probe) {
		if e.Name == replica.ProbeSnapshotSent {
			f.seeSnapshotSent(f.world.machine(e.Machine), int(e.Shard))
		}
	})
	on.activityBegan.Subscribe(func(e shardActivity) { f.seeActivity(e.activity, e.shard) })
	on.recoveryStep.Subscribe(f.recoveryContinues)
	on.Recovering.Subscribe(func(r event.Replica) { f.recoveryContinues(f.world.machine(r.Machine)) })
}

// triggerOf is the moment at which a kind of fault does most harm.
func (f *faults) triggerOf(k *faultKind) trigger {
	switch {
	case f.world.plan.Profile == Lite:
	case k == faultSuspend && len(f.world.cluster()) > 2:
		return onRead
	case k == faultStall, k == faultStop:
		return onSnapshot
	}
	return atOnce
}

// injectOrDefer injects a fault or defers it until its trigger. It drops the fault while other faults are suppressed.
func (f *faults) injectOrDefer(e FaultEvent) {
	const deferPercent, restartPercent = 75, 60
	switch m := f.triggerOf(e.Kind); {
	case f.world.Now() < f.exclusiveUntil:
	case m != atOnce && f.triggers.random.Chance(deferPercent):
		f.waiting[m] = true
		if m == onRead && !f.hadExclusive {
			f.hadExclusive = true
			f.exclusiveUntil = f.world.Now() + readTimeout
		}
	default:
		f.waiting[onMemberChange] = f.waiting[onMemberChange] || (slices.Contains(memberFaults, e.Kind) && !f.world.plan.faultFree)
		before := f.wrongClock
		f.inject(e)

		if f.wrongClock != before {
			f.forceElection(e.Duration)
		}

		if r := f.triggers.random; e.Kind == faultCorrupt && e.Persistent && r.Chance(restartPercent) { // only a start reads most records
			f.injectAfter(0, FaultEvent{Kind: faultCrash, Node: e.Node, Duration: r.Spread(100 * time.Millisecond)})
		}
	}
}

// fires reports whether a fault was waiting for the trigger, and clears the wait.
func (f *faults) fires(m trigger) bool {
	waited := f.waiting[m] && !f.stopped
	f.waiting[m] = false
	return waited
}

func (f *faults) injectAfter(d time.Duration, e FaultEvent) {
	f.at(f.world.Now()+max(d, time.Microsecond), func() { f.inject(e) })
}

// drawTimeouts draws a duration between lo and hi election timeouts.
func (f *faults) drawTimeouts(lo, hi int) time.Duration {
	c := &f.world.plan.cluster
	timeout := time.Duration(c.electionTicks) * c.tick
	return f.triggers.random.Duration(time.Duration(lo)*timeout, time.Duration(hi)*timeout)
}

// seeCall observes every call that reaches a node. It may suspend a leader that has to confirm a read: the followers' responses still reach
// that leader, but no later frame does.
func (f *faults) seeCall(r event.Request) {
	w := f.world
	switch r.Op.Request.(type) {
	case *wire.GetQueueAttributesRequest, *wire.GetQueueURLRequest, *wire.ListQueueTagsRequest, *wire.ReceiveMessageRequest:
	default:
		return
	}

	if !f.waiting[onRead] || w.seen.Leaders.Latest[w.ownerOf(r.Op.Request.Resource().Key())] != r.Machine || !f.isWhole() || !f.fires(onRead) {
		return
	}

	e := FaultEvent{Kind: faultSuspend, Node: r.Machine, Duration: f.drawTimeouts(3, 4)}
	f.injectAfter(w.plan.batching+f.triggers.random.Duration(0, w.plan.link.Latency), e)
	f.exclusiveUntil = w.Now() + e.Duration
	f.suspendedLeader = w.machine(r.Machine)
}

// isWhole reports whether all nodes are up and connected.
func (f *faults) isWhole() bool {
	w := f.world
	return !slices.ContainsFunc(w.cluster(), func(p *process) bool {
		return !p.isRunning() || slices.ContainsFunc(w.cluster(), func(q *process) bool { return w.network.link(p.id, q.id).Blocked })
	})
}

// outdated returns a suspended leader that is unaware of its successor, or nil.
func (f *faults) outdated() *process {
	p := f.suspendedLeader
	if p == nil || !p.alive || !p.paused || slices.Contains(f.world.seen.Leaders.Latest[:], p.id) {
		return nil
	}
	return p
}

// seeSnapshotSent is called when a leader begins to send a snapshot. It may slow the disk of the likely receiver, the node that is furthest
// behind.
func (f *faults) seeSnapshotSent(leader *process, shard int) {
	followers := lists.Filter(f.world.cluster(), func(p *process) bool { return p != leader && p.isRunning() })
	if len(followers) > 0 && f.fires(onSnapshot) {
		to := slices.MinFunc(followers, func(a, b *process) int { return cmp.Compare(a.status(shard).Applied, b.status(shard).Applied) })
		f.injectAfter(0, FaultEvent{Kind: faultStall, Node: to.id, Duration: f.drawTimeouts(1, 4)})
		f.snapshotReceiver, f.snapshotShard = to, shard
	}
}

// seeSync is called when a node begins to write a snapshot. If its disk was slowed for that, the sender transfers leadership.
func (f *faults) seeSync(p *process, shard int) {
	if p != f.snapshotReceiver || shard != f.snapshotShard || f.stopped {
		return
	}

	f.snapshotReceiver = nil
	leader := f.world.seen.Leaders.Latest[shard]
	r := f.triggers.random
	if leader == 0 || leader == p.id {
		return
	}
	f.injectAfter(r.Duration(0, 5*time.Millisecond), FaultEvent{
		Kind: faultStop, Node: leader, Delay: r.Duration(0, 500*time.Millisecond), Duration: r.Spread(f.plan.lasts),
	})
}

// seeMetadataWrite may crash a node that has just recorded a step of a join or a rejoin, so that it must resume from there.
func (f *faults) seeMetadataWrite(p *process) {
	const crashPercent = 30
	plan := &f.world.plan
	r := engine.NewNumberedRandom(plan.environment(), "marker writes", int(f.world.Now()/time.Microsecond))
	if plan.Script == nil && f.formedAt > 0 && f.plan.has(func(k *faultKind) bool { return k == faultCrash }) && r.Chance(crashPercent) {
		f.injectAfter(r.Duration(0, 4*plan.disk.latency), FaultEvent{Kind: faultCrash, Node: p.id, Duration: r.Spread(100 * time.Millisecond)})
	}
}

// mostDozeTicks is the longest pause after which peers still trust a node's clock.
const mostDozeTicks = 20

var faultShortPause = &faultKind{
	name: "short pause", about: "the node pauses so briefly that its peers keep tracking its clock",
	fields: []string{"for"}, secondary: true, betweenNodes: true,
	check: func(e *FaultEvent, p *Plan) error {
		if most := mostDozeTicks * p.cluster.tick; e.Duration > most {
			return fmt.Errorf("the pause lasts %v, want at most %v", e.Duration, most)
		}
		return nil
	},
	inject: func(f *faults, e FaultEvent) { f.pause(e) },
}

// pauseLeader pauses a leader while another node's clock is wrong.
func (f *faults) pauseLeader(lasts time.Duration) {
	w := f.world
	r := f.triggers.random
	leader := w.anyLeader(r)
	if leader == 0 || leader == f.wrongClock.id {
		return
	}
	e := FaultEvent{Kind: faultShortPause, Node: leader, Duration: min(f.drawTimeouts(1, 2), mostDozeTicks*w.plan.cluster.tick)}
	f.injectAfter(r.Duration(0, lasts/2), e)
}
