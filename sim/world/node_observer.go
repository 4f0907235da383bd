package world

import (
	"slices"

	"sqsd/model"
	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// replicaObserver implements replica.Observer. It traces what the replicas of a machine do, and publishes it.
type replicaObserver struct{ *process }

func (p *process) replica(shard int) event.Replica {
	return event.Replica{Machine: p.id, Shard: topology.ShardID(shard)}
}

func (o replicaObserver) Committed(shard topology.ShardID, index, term uint64) {
	if w := o.world; !o.isFenced() && !o.hasForked(shard) {
		w.on.Applying.Publish(event.Entry{Replica: o.replica(int(shard)), Index: index, Term: term, Reads: w.disks.Work.Reads})
	}
}

func (o replicaObserver) Applied(at replica.Position, format codec.Format, cmd wire.Request, result queue.Result) {
	w := o.world
	if o.isFenced() {
		return
	}

	at.Boot = w.faults.divergence.trueBoot(at.Boot)
	commit := &model.Commit{
		At: w.seen.Log.Position(at), Format: byte(format), Request: inspect.ModelCommand(cmd, w.imports.restoredMessage),
		Response: inspect.ModelResponse(result.Response), Err: result.Err,
	}
	o.trace(engine.KindApply, at.Index<<20|uint64(at.Sub)<<4|uint64(at.Shard))
	if w.Trace.Writing() {
		o.printf("applies %d/%d.%d at %d: %s", at.Shard, at.Index, at.Sub, at.Time, inspect.Command(cmd, commit))
	}

	w.record(Event{Kind: EventApply, Node: o.id, Shard: at.Shard, Number: at.Index, Sub: at.Sub})
	w.on.Applied.Publish(event.Command{
		Replica: o.replica(int(at.Shard)), At: at, Request: cmd, Result: result, Commit: commit, Reads: w.disks.Work.Reads,
	})
}

var _ replica.ResponseObserver = replicaObserver{}

func (o replicaObserver) Responded(shard topology.ShardID) {
	if w := o.world; !o.isFenced() {
		w.on.CallbacksRan.Publish(event.Callbacks{Replica: o.replica(int(shard)), Reads: w.disks.Work.Reads})
	}
}

var _ replica.ReadObserver = replicaObserver{}

func (o replicaObserver) Observing(read func()) { o.disk.Observe(read) }

var _ replica.LeaderObserver = replicaObserver{}

func (o replicaObserver) Balancing(shard topology.ShardID, to topology.NodeID) {
	o.world.on.Balancing.Publish(event.Transfer{Replica: o.replica(int(shard)), To: to})
}

func (o replicaObserver) SendingSnapshot(shard topology.ShardID, to topology.MemberID) {
	o.world.on.SnapshotStarted.Publish(event.SnapshotStart{Replica: o.replica(int(shard)), To: to})
}

func (o replicaObserver) Restored(shard topology.ShardID, index uint64) {
	w := o.world
	o.restored[shard] = w.Now()
	o.trace(engine.KindRestore, index)
	o.printf("shard %d: installs a snapshot at entry %d", shard, index)
	w.record(Event{Kind: EventRestore, Node: o.id, Shard: shard, Number: index})
	w.on.SnapshotInstalled.Publish(event.Snapshot{Replica: o.replica(int(shard)), Index: index})
}

func (o replicaObserver) Viewed(at replica.Position, barrier uint64) {
	o.world.on.Viewed.Publish(event.View{At: at, Barrier: barrier})
}

func (o replicaObserver) Requested(shard topology.ShardID, change replica.MemberChange, done func(error)) func(error) {
	m := o.member(int(shard))
	e := &event.Change{Replica: o.replica(int(shard)), MemberChange: change}
	o.world.on.ChangeRequested.Publish(*e)
	m.requested = append(m.requested, e)
	return func(err error) {
		m.requested = slices.DeleteFunc(m.requested, func(other *event.Change) bool { return other == e })
		e.Err = err
		o.world.on.ChangeFinished.Publish(*e)
		done(err)
	}
}

func (o replicaObserver) Recovering(shard topology.ShardID) {
	o.restored[shard] = o.world.Now()
	o.world.on.Recovering.Publish(o.replica(int(shard)))
}

// publishProgress publishes the state of a replica after a round of work.
func (p *process) publishProgress(shard int, m *member) {
	on := &p.world.on
	wasLeading := m.status.Leading
	accepted := m.requested
	m.status = m.replica.BasicStatus()
	m.requested = nil
	e := event.Progress{Replica: p.replica(shard), Status: &m.status, State: m.replica}
	m.hadLeader = m.hadLeader || m.status.Leader != 0
	if m.status.Leading {
		p.ledAt = p.world.Now()
	}

	if m.status.Failed == nil {
		if m.status.Removed {
			on.ReplicaRemoved.Publish(e.Replica)
		}
		for _, change := range accepted {
			on.ChangeAccepted.Publish(*change)
		}
	}

	if m.status.Leading != wasLeading {
		on.LeaderChanged.Publish(e)
	}
	on.Advanced.Publish(e)
}
