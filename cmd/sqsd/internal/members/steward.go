package members

import (
	"context"
	"slices"
	"sync"
	"time"

	"sqsd/cmd/sqsd/internal/pulse"
	"sqsd/node"
	"sqsd/node/steward"
)

const (
	// stewardEvery is how often the steward looks whether there is something to do, learnPause the pause while nodes learn what a shard has,
	// and minPause that after a change.
	stewardEvery = 3 * time.Second
	learnPause   = 200 * time.Millisecond
	// changesAtOnce is how many shards change their members at a time.
	changesAtOnce = 8
)

// Place keeps the record of nodes and has each shard live where it should, until ctx ends. The node that leads shard 0 does that for all.
// No plan is kept: each change follows from the record and from where the shards are. So a crash does no harm, nor does another node that
// believes to lead.
func (r *Reconciler) Place(ctx context.Context) {
	for pause := stewardEvery; pulse.Wait(ctx, pause); {
		all, err := r.cfg.Replicas.Status()
		if err != nil || !all[0].Leading || !steward.HasRecord(all[0]) {
			pause = stewardEvery
			continue
		}
		if pause, err = r.placeNext(ctx, all[0].Members.Claims); err != nil {
			r.cfg.Logger.Debug("members: the record of nodes cannot be kept", "reason", err)
		}
	}
}

// placeNext brings the record up to date and makes the next changes of the members of shards, if there are any. claims are those of new nodes
// that got their number before there was a record. It returns the pause until there may be more to do.
func (r *Reconciler) placeNext(ctx context.Context, claims []node.Claim) (pause time.Duration, err error) {
	now := r.survey(ctx)
	has, err := r.cfg.Replicas.Nodes() // shard 0 sleeps while there is nothing to do, and a call would wake it
	if err != nil {
		return stewardEvery, err
	}
	rec, err := steward.Read(has)
	if err == nil && rec.Note(now, claims) {
		rec, err = r.changeRecord(ctx, func(rec *steward.Record) bool { return rec.Note(now, claims) })
	}
	if err != nil {
		return stewardEvery, err
	}
	r.hear(rec)
	pause = stewardEvery
	if slices.ContainsFunc(now.Shards, func(v steward.View) bool {
		return slices.ContainsFunc(v.Learners, func(id node.NodeID) bool { return now.Nodes[id] != nil })
	}) {
		pause = learnPause
	}
	var making sync.WaitGroup
	defer making.Wait()
	for range changesAtOnce {
		next, found := steward.Next(rec, now, r.away, r.cfg.ReplaceAfter)
		if !found {
			break
		}
		pause = minPause
		now.Begin(next)
		q := request{Shard: next.Shard, Desired: add, Node: next.Member.Node(), Member: next.Member, Keep: next.Keep}
		if next.Kind == node.RemoveMember {
			q.Desired = drop
		}
		making.Go(func() { r.debug(q.Shard, r.ask(ctx, next.At, q).Text) })
	}
	if pause == stewardEvery { // all shards are where they should be
		added, err := r.addShard(ctx, rec, now)
		if added {
			pause = minPause
		}
		return pause, err
	}
	return pause, nil
}

// away is for how long this node has not reached another one; 0 if it does.
func (r *Reconciler) away(id node.NodeID) time.Duration {
	if id == r.cfg.Self || r.cfg.Network.Reaches(id) {
		return 0
	}
	since := r.cfg.Network.Away(id)
	if since.IsZero() { // nobody knows where it is
		since = r.began
	}
	return max(time.Since(since), 1)
}
