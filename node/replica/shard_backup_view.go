package replica

import (
	"errors"
	"math"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/store"
	"sqsd/node/topology"
)

// View is a shard's state at one log position, unaffected by later writes. It may be used from any goroutine and must be closed.
type View struct {
	snapshot   disk.Snapshot
	shard      topology.ShardID
	generation uint64
	config     queue.Config
}

// Machine opens the state for a backup, in time proportional to the number of queues.
func (v *View) Machine() (*queue.Machine, error) {
	return queue.OpenForBackup(store.NewReadOnlyState(v.snapshot, v.shard, v.generation), v.config)
}

// Close releases the view's store snapshot, so that the store can reclaim obsolete data.
func (v *View) Close() error { return v.snapshot.Close() }

// ErrBarrierPassed reports that the replica is already past the barrier, or has skipped it by installing a snapshot.
var ErrBarrierPassed = errors.New("the shard is already past this backup barrier")

// awaitedView is a request for the state at a backup barrier; see ViewAt.
type awaitedView struct {
	barrier uint64
	epoch   uint32 // the shard's latest recovery when the view was requested
	done    func(*View, error)
}

// ViewAt requests the state at a backup barrier. done is called when the replica reaches the barrier, which the caller must propose. ViewAt
// may be called between Advances.
func (r *Replica) ViewAt(barrier uint64, done func(*View, error)) {
	if r.machine.Barrier() >= barrier {
		done(nil, ErrBarrierPassed)
		return
	}
	r.views = append(r.views, awaitedView{barrier, r.machine.Epoch(), done})
}

// Barrier returns the number of the latest backup barrier that the replica has passed.
func (r *Replica) Barrier() uint64 { return r.machine.Barrier() }

// takeViews opens the awaited views if e is the first entry after their barrier. It returns false if the state could not be written.
func (r *Replica) takeViews(e *raftpb.Entry) bool {
	if len(r.views) == 0 || store.EntryFormat(e) == 0 {
		return true
	}

	h, _, err := store.ReadEntry(e.GetData(), r.cfg.Format)
	if err != nil || h.Stamp.Barrier <= r.machine.Barrier() {
		return true
	}

	if !r.saveState() {
		return false
	}
	r.eachView(h.Stamp.Barrier, func(v awaitedView) {
		if v.epoch != r.machine.Epoch() {
			v.done(nil, errRecovered)
			return
		}
		if r.env.Observer != nil {
			r.env.Observer.Viewed(r.position(), v.barrier)
		}
		if r.divergence.Diverged() {
			v.done(nil, errDiverged)
			return
		}
		v.done(r.view(), nil)
	})
	return true
}

// errRecovered makes a backup start again. A recovery reconciles a shard with what the others have done since they passed the barrier: it
// may drop a queue that has moved, and that their views do not have yet.
var errRecovered = errors.New("the shard was recovered during the backup")

var errDiverged = errors.New("the replica has diverged from the others")

// view returns a view of the state store. The caller must have saved the buffered changes.
func (r *Replica) view() *View {
	return &View{r.env.Disk.State.Snapshot(), r.cfg.Shard, r.state.Generation(), r.cfg.Machine(nil)}
}

// View returns the current state. It may be called between Advances.
func (r *Replica) View() (*View, error) {
	r.Save()
	if r.failed != nil {
		return nil, r.failed
	}
	return r.view(), nil
}

// dropViews fails the awaited views whose barrier a snapshot has skipped.
func (r *Replica) dropViews() {
	r.eachView(r.machine.Barrier(), func(v awaitedView) { v.done(nil, ErrBarrierPassed) })
}

// errNoReplica reports that the node was removed from the shard, so its replica will never reach the barrier.
var errNoReplica = errors.New("the shard's replica has moved to another node")

// failViewsIfRemoved fails all awaited views if this node is outside the shard, so that the backup can try another replica.
func (r *Replica) failViewsIfRemoved() {
	if r.isOutside() {
		r.eachView(math.MaxUint64, func(v awaitedView) { v.done(nil, errNoReplica) })
	}
}

// eachView removes the awaited views up to a barrier and calls f with each.
func (r *Replica) eachView(barrier uint64, f func(awaitedView)) {
	waiting := r.views
	r.views = nil
	for _, v := range waiting {
		if v.barrier <= barrier {
			f(v)
		} else {
			r.views = append(r.views, v)
		}
	}
}
