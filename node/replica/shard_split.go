package replica

import (
	"math"
	"time"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/task/hook"
	"sqsd/node/topology"
	"sqsd/wire"
)

// In a shard split, the parent's leader moves queues to the new shard one at a time (see package queue). Every step is idempotent, so the
// next leader resumes the work. During a queue's cutover its requests wait at the leader; afterwards they are redirected to the new shard.

// splitTable is the parent leader's volatile state for moving queues to a new shard.
type splitTable struct {
	calls     shardCalls    // the current step's call to the new shard
	next      time.Duration // when to start the next step, or to retry the one in progress
	after     string        // the last key of the moving queue that the new shard has stored
	minLag    uint64        // the lowest number of uncopied changes seen so far
	minLagAt  time.Duration // when minLag was reached
	progress  copyProgress  // for the throttle and the status
	reading   bool          // the next step waits for the prefetch of its chunk
	rerouting bool          // a RerouteCommand is in progress
	waiting   []operation   // operations waiting for the cutover, or throttled during the copy

	targetFormat codec.Format // a format that the moving queue's new shard is known to have
}

// IsRedirect reports whether a request had no effect because a shard split has moved its queue. The call can be submitted unchanged to the
// shard that [NextShard] returns.
func IsRedirect(res Result) bool {
	_, is := res.Response.(*queue.Redirect)
	return is
}

// next returns the shard to try after the given one has redirected a request.
func (c *Config) next(req wire.Request, shard topology.ShardID) topology.ShardID {
	return topology.NextShard(req.Resource().Key(), c.Shards, shard)
}

// passBarrier holds a redirected call until this shard has passed the barrier that the previous shard had passed. The call's effect may
// depend on events after that barrier, so it must not become part of the backup.
func (s *service) passBarrier(c *Call) {
	barrier := c.barrier
	s.traceStage(c, stageBarrier)
	s.start(&Call{Request: &queue.BarrierCommand{Number: barrier}, Done: func(res Result) {
		if res.Err == nil {
			s.calls.passBarrier(barrier)
		}
		switch {
		case !c.isOpen():
		case res.Err != nil:
			c.respond(s, res)
		default:
			s.dispatchCall(c)
		}
	}})
}

// QueuesToMove returns how many queues a shard split has yet to move out of this shard.
func (r *Replica) QueuesToMove() int { return r.machine.QueuesToMigrate() }

// SplitDone returns the shard count up to which this shard has moved all its queues to added shards. It is 0 while a split is in progress.
func (r *Replica) SplitDone() int { return int(r.machine.SplitDone()) }

// hasMoved reports whether a request's queue is in a later shard. A queue never moves back, so any replica can decide this, unless
// mayLackArrivals. A shard that waits for an import cannot: it may have lost the queue before it had moved it.
func (s *service) hasMoved(req wire.Request) bool {
	return s.r.machine.Place(req) == queue.Migrated && !s.r.machine.NeedsImport(req)
}

// needsRedirect reports whether a request belongs to another shard now. The retry of a send that this shard applied does not, because only
// this shard can deduplicate it.
func (s *service) needsRedirect(req wire.Request) bool {
	if !s.hasMoved(req) {
		return false
	}
	response, _ := s.r.machine.OriginalResponse(req)
	return response == nil
}

// finishMoved redirects a confirmed operation that this shard can no longer authorize. The new shard would store a retry again, so that
// gets its original response instead. This grants nothing: it has no effect, and the same caller's first attempt was authorized.
func (s *service) finishMoved(q operation) {
	if s.retryResponse(q.base()) != nil {
		s.finishRetry(q)
		return
	}
	s.finish(q.base(), Result{Response: s.r.machine.Redirect(), At: s.r.position()})
}

// mayLackArrivals reports whether queues may have moved to this shard after the applied state. The controller of a release up to
// 0.7.0 splits an added shard while it still receives queues, and that split can outlast an upgrade. To a stale replica, a queue that has
// just arrived then looks like one that has left. Only a confirmed leader can tell.
func (s *service) mayLackArrivals() bool {
	return int(s.r.cfg.Shard) >= max(s.r.cfg.Shards, int(s.r.machine.SettledShards()))
}

// redirectCheck is the progress of the leadership confirmation that a redirect needs; see mayLackArrivals.
type redirectCheck byte

const (
	redirectUnchecked redirectCheck = iota
	redirectConfirming
	redirectConfirmed
)

// divert parks or redirects an operation whose queue is in its cutover, has moved or awaits an import, and reports whether it did.
func (s *service) divert(q operation) bool {
	b := q.base()
	switch {
	case s.r.machine.Place(b.req) == queue.Frozen:
		if s.endDelayedAttempt(b) {
			break
		}
		s.r.probe(ProbeCutoverWait)
		b.from.reached(s, stageSplit)
		s.splits.waiting = append(s.splits.waiting, q)
	case s.needsRedirect(b.req):
		if s.mayLackArrivals() && b.redirect != redirectConfirmed {
			b.redirect = redirectConfirming
			s.confirm(q)
			break
		}
		s.finish(b, Result{Response: s.r.machine.Redirect(), At: s.r.position()})
	case s.r.machine.NeedsImport(b.req):
		s.finish(b, Result{Err: wire.ReasonAwaitsImport.Err(s.r.cfg.Shard, s.r.cfg.Shard)})
	default:
		return false
	}
	return true
}

// divertApplied restarts an operation whose command was applied with a redirect as its result, and reports whether it did.
func (s *service) divertApplied(q operation, res queue.Result) bool {
	switch _, is := res.Response.(*queue.Redirect); {
	case !is:
		return false
	case !s.r.lead.ready:
		s.decline(q)
	default:
		s.accept(q)
	}
	return true
}

// retryDiverted retries the operations that wait for a cutover or for the copy.
func (s *service) retryDiverted() {
	waiting := s.splits.waiting
	s.splits.waiting = nil
	for _, q := range waiting {
		s.accept(q)
	}
}

// reroute logs that more splits are complete, so that this shard's transfers no longer depend on their old shards.
func (s *service) reroute() {
	if !s.r.lead.ready || s.splits.rerouting || s.r.cfg.Settled == nil || s.r.cfg.Shard == topology.ControlShard {
		return
	}

	settled := s.r.cfg.Settled()
	if settled > max(s.r.cfg.Shards, int(s.r.machine.SettledShards())) {
		s.splits.rerouting = true
		s.start(&Call{Request: &queue.RerouteCommand{Settled: uint32(settled)}, Done: func(Result) { s.splits.rerouting = false }})
	}
}

// continueSplit takes the next step if it is due. A queue stays available while most of it is copied, and is frozen for the cutover.
func (s *service) continueSplit() {
	t := &s.splits
	if !s.r.lead.ready || t.reading {
		return
	}
	if s.r.elapsed() < t.next && !s.r.env.Hooks.Fires(hook.RestartSplitStep) {
		return
	}

	reads := s.r.machine.PrefetchChunk(t.after, s.r.cfg.SnapshotChunkBytes, s.r.now())
	if !s.r.needsPrefetch(reads) {
		s.takeSplitStep()
		return
	}

	t.reading = true
	s.r.afterPrefetch(reads, func() {
		if t.reading { // otherwise the leadership has ended
			t.reading = false
			s.takeSplitStep()
		}
	})
}

// takeSplitStep takes a queue one step through its migration: start the copy, send chunks, freeze the queue, send the rest, and cut over.
func (s *service) takeSplitStep() {
	t := &s.splits
	t.calls.drop(s)
	t.next = s.r.elapsed() + s.r.cfg.Tick

	switch part, to := s.nextChunk(); {
	case part == nil: // no queue is being copied, so start on the next one
		t.targetFormat = 0
		n, name := s.r.machine.PendingMigrations()
		if name != "" {
			t.after = ""
			t.progress = copyProgress{}
			s.submitSplitStep(&queue.CopyCommand{QueueName: name})
		} else if n == 0 {
			t.next = 0
			t.progress = copyProgress{}
		}
	case part.IsPrecopy() && s.r.nodeWithoutSpace() != 0: // the disks would have to hold both copies
	case part.IsPrecopy() && s.targetMayBeOlder():
		s.checkTargetFormat(topology.ShardID(to))
	case part.IsPrecopy() && (part.Last || s.copyStalled()) && s.r.machine.CanFreeze():
		s.submitSplitStep(&queue.FreezeCommand{})
	case !part.IsPrecopy() || !part.Last:
		s.sendPart(part, topology.ShardID(to))
	case part.Until != part.After: // the cutover waits for transfers, whose messages may return
		s.sendChanges(part, topology.ShardID(to))
	}

	s.r.machineOK()
}

func (s *service) nextChunk() (part *queue.IngestCommand, to uint32) {
	part, to = s.r.machine.NextChunk(s.splits.after, s.r.cfg.SnapshotChunkBytes)
	if part != nil && s.r.env.Hooks.Fires(hook.ShortSplitChunk) {
		return s.r.machine.NextChunk(s.splits.after, 1)
	}
	return part, to
}

// copyStalled reports whether writes outpace the copy, so that delaying the cutover would not shorten it.
func (s *service) copyStalled() bool {
	t := &s.splits
	lag := s.r.machine.CopyLag(s.splits.after)
	if lag < t.minLag || lag == math.MaxUint64 {
		t.minLag, t.minLagAt = lag, s.r.elapsed()
	}
	return s.r.elapsed()-t.minLagAt > s.r.cfg.CallTimeout
}

// submitSplitStep submits a command of the split to this shard. The next step starts once its entry is applied.
func (s *service) submitSplitStep(cmd wire.Request) {
	s.splits.next = s.r.elapsed() + s.r.cfg.CallTimeout
	s.start(&Call{Request: cmd, Done: func(res Result) {
		s.splits.next = 0
		if res.Err != nil {
			s.splits.next = s.r.elapsed() + s.r.cfg.Tick
		}
	}})
}

// sendPart sends a chunk of the moving queue to the new shard. Chunks before the cutover share the rate limit of snapshots, to protect the
// clients of both shards.
func (s *service) sendPart(part *queue.IngestCommand, to topology.ShardID) {
	t := &s.splits
	due := s.r.elapsed()
	if part.IsPrecopy() && s.r.cfg.Throttle != nil {
		due += s.r.cfg.Throttle(s.r.cfg.SnapshotChunkBytes)
	}

	t.next = s.r.elapsed() + s.r.cfg.CallTimeout
	s.r.probe(ProbeSplitChunkSent)
	s.callShard(&t.calls, to, part, func(res Result) {
		switch has, ok := res.Response.(*queue.IngestResponse); {
		case ok && has.Ingested >= part.Number:
			s.r.probe(ProbeCutoverSubmitted)
			s.submitSplitStep(&queue.CutoverCommand{Barrier: has.Barrier, Number: part.Number})
		case ok && has.After != t.after:
			t.after = has.After
			t.next = due
			s.noteChunk(part)
		default:
			t.next = s.r.elapsed() + s.r.cfg.Tick
		}
	})
}

// sendChanges keeps a complete copy up to date, once per tick, so that each step reads only the changes since the previous one. Such a
// copy has no backlog, and therefore does not throttle sends.
func (s *service) sendChanges(part *queue.IngestCommand, to topology.ShardID) {
	t := &s.splits
	due := s.r.elapsed() + s.r.cfg.Tick
	if size, _ := part.Size(s.r.cfg.SnapshotChunkBytes); s.r.cfg.Throttle != nil {
		due += s.r.cfg.Throttle(size)
	}

	t.next = s.r.elapsed() + s.r.cfg.CallTimeout
	part.Last = false // the last chunk would complete the migration
	s.callShard(&t.calls, to, part, func(res Result) {
		if has, ok := res.Response.(*queue.IngestResponse); ok {
			t.after = has.After
		}
		t.next = due
	})
}

// dropSplit resets the split's volatile state and returns the waiting operations. The next leader resumes the split.
func (s *service) dropSplit() []operation {
	waiting := s.splits.waiting
	s.splits.calls.drop(s)
	s.splits = splitTable{}
	return waiting
}

// isAdded reports whether a split has added the replica's shard.
func (c *Config) isAdded() bool { return int(c.Shard) >= c.Shards && c.Shard != topology.ControlShard }
