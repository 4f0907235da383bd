package node

import (
	"errors"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/store"
)

// View is the state of a shard at one position of its log, while the shard goes on. It may be used on any thread, and must be
// closed.
type View struct {
	snapshot   disk.Snapshot
	shard      ShardID
	generation uint64
	config     queue.Config
}

// Machine opens the state for reading. It takes the longer, the more queues there are.
func (v *View) Machine() (*queue.Machine, error) {
	return queue.Open(store.NewReadOnlyState(v.snapshot, v.shard, v.generation), v.config)
}

// Close lets the disk delete what only the view needs.
func (v *View) Close() error { return v.snapshot.Close() }

// ErrCutPassed says that the replica has passed the cut already, or has skipped it by a snapshot.
var ErrCutPassed = errors.New("the shard has passed this cut already")

type awaitedView struct {
	cut  uint64
	done func(*View, error)
}

// ViewAt asks for the state at a cut, see queue/cut.go. done is called when the replica passes the cut. The caller must
// propose a [queue.CutCommand] for that. ViewAt may be called between Advances.
func (r *Replica) ViewAt(cut uint64, done func(*View, error)) {
	if r.machine.Cut() >= cut {
		done(nil, ErrCutPassed)
		return
	}
	r.views = append(r.views, awaitedView{cut, done})
}

// Cut is the number of the latest cut that the replica has passed.
func (r *Replica) Cut() uint64 { return r.machine.Cut() }

// takeViews opens the views at a cut, if the next entry is the first one behind it. It returns false if the state could not be
// written.
func (r *Replica) takeViews(e *raftpb.Entry) bool {
	if len(r.views) == 0 || store.EntryFormat(e) == 0 {
		return true
	}
	h, _, err := store.ReadEntry(e.GetData(), r.cfg.Format)
	if err != nil || h.Stamp.Cut <= r.machine.Cut() {
		return true
	}
	if !r.saveState() {
		return false
	}
	r.eachView(h.Stamp.Cut, func(v awaitedView) {
		v.done(&View{r.env.Disk.State.Snapshot(), r.cfg.Shard, r.state.Generation(), r.cfg.Machine(nil)}, nil)
	})
	return true
}

// dropViews ends the wait for cuts that the replica has skipped by a snapshot.
func (r *Replica) dropViews() {
	r.eachView(r.machine.Cut(), func(v awaitedView) { v.done(nil, ErrCutPassed) })
}

// eachView calls f with the views at cuts up to one, and removes them.
func (r *Replica) eachView(cut uint64, f func(awaitedView)) {
	waiting := r.views
	r.views = nil
	for _, v := range waiting {
		if v.cut <= cut {
			f(v)
		} else {
			r.views = append(r.views, v)
		}
	}
}
