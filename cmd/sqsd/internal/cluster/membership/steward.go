package membership

import (
	"context"
	"sync"
	"time"

	"sqsd/cmd/sqsd/internal/server/ticker"
	"sqsd/node"
	"sqsd/node/controller"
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
	for pause := stewardEvery; ticker.Wait(ctx, pause); {
		all, err := r.cfg.Replicas.Status()
		if err != nil || !all[0].Leading || !controller.HasRecord(all[0]) {
			pause = stewardEvery
			continue
		}
		if pause, err = r.placeNext(ctx, all[0].Members.Claims); err != nil {
			r.cfg.Logger.Debug("membership: cannot update the node registry", "reason", err)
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
	rec, err := controller.Read(has)
	if err == nil && (rec.Note(now, claims) || now.Learns()) { // a learner votes by the latest record only
		rec, err = r.changeRecord(ctx, func(rec *controller.Record) bool { return rec.Note(now, claims) })
	}
	if err != nil {
		return stewardEvery, err
	}
	r.hear(rec)
	pause = stewardEvery
	var making sync.WaitGroup
	defer making.Wait()
	begin := func(c controller.Change) { making.Go(func() { r.debug(c.Shard, r.carryOut(ctx, c).Text) }) }
	if now.Learns() {
		pause = learnPause
		for _, c := range controller.Promotions(rec, now) {
			begin(c)
		}
	}
	for range changesAtOnce {
		next, found := controller.Next(rec, now, r.away, r.cfg.ReplaceAfter)
		if !found {
			break
		}
		pause = minPause
		now.Begin(next)
		begin(next)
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

// carryOut asks the leader of a shard for a change. One that is to be removed only hands over. Its successor is asked at once: the shard may
// prefer the old leader, and be back with it before the steward looks again.
func (r *Reconciler) carryOut(ctx context.Context, c controller.Change) answer {
	want := map[node.MemberChangeKind]desired{node.AddMember: add, node.PromoteMember: promote, node.RemoveMember: drop}[c.Kind]
	q := request{Shard: c.Shard, Desired: want, Node: c.Member.Node(), Member: c.Member, Keep: c.Keep}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for to := c.At; ; {
		a := r.ask(ctx, to, q)
		if q.Node != c.At || a.State == done || a.State == refused || wait(ctx, minPause) != nil {
			return a
		}
		to = r.next(to, a)
	}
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
