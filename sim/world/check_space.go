package world

import (
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// checkSpace checks "Full disks" of docs/reference/capacity-rules.md. It returns the invariant that is in force while a node is low on
// space.
func checkSpace(w *World) *invariant[*process] {
	low := newBootInvariant(w, model.Live, "it ran low on disk space")
	full := newBootInvariant(w, model.NoSilentCorruption, "its disk filled up")
	w.on.spaceReported.Subscribe(func(p *process) {
		low.follow(p, p.disk.Space() != replica.SpaceOK)
		full.follow(p, p.disk.Space() == replica.SpaceFull)
	})

	low.probeNewGroups(probeGroupOnLowDisk)
	enforce(low, &w.on.MembersChanged, unlessSparedReplica)
	enforce(full, &w.on.Committed, unlessRefused)
	enforce(full, &w.on.Applying, unlessStopped)
	enforce(full, &w.on.SnapshotWriting, func(p *process, since time.Duration, r event.Replica) string {
		if r.Machine == p.id && p.resumedAt < since { // a pause delays the report
			return fmt.Sprintf("node %d stores a snapshot of %v", p.id, model.Shard(r.Shard))
		}
		return ""
	})

	checkSends(w)
	return low
}

// unlessSparedReplica checks that no rebalance moves a replica to a machine. A repair may have no other choice.
func unlessSparedReplica(p *process, since time.Duration, e event.Members) string {
	w := p.world
	replicas := w.plan.cluster.placement.replicas
	from := w.Now() - lateRequest
	switch id := p.metadata.Node; {
	case replicas == 0, e.Shard == topology.ControlShard: // only shards with a replication factor are checked
		return ""
	case !e.After.IsLearner(id), e.Before.IsMember(id): // the change does not add this node
		return ""
	case from <= since: // the decision may precede the lack of space
		return ""
	case len(e.Before.Voters) < replicas, slices.ContainsFunc(e.Before.Voters, w.leavers.mayLeave), !w.wasAllConnected(from):
		return "" // it may be a repair
	}
	return fmt.Sprintf("node %d receives a replica of the fully replicated %v", p.id, model.Shard(e.Shard))
}

// unlessRefused checks that a machine proposes no new messages, whether or not a client waits for them.
func unlessRefused(p *process, since time.Duration, e event.Command) string {
	w := p.world
	copies, isTransfer := e.Request.(*queue.AcceptCommand)
	if e.At.Proposer != p.metadata.Node || (!wire.IsSend(e.Request) && !(isTransfer && copies.HasCopies())) {
		return ""
	}

	if from := w.Now() - w.plan.failover() - w.noticeTime(); from > since && w.wasConnected(e.Shard, from) {
		return fmt.Sprintf("node %d accepted new messages for %v", p.id, model.Shard(e.Shard))
	}
	return ""
}

// unlessStopped checks that a follower stores no new entries while all other voters have space.
func unlessStopped(p *process, since time.Duration, e event.Entry) string {
	w := p.world
	from := w.Now() - w.plan.failover() - w.noticeTime()
	if e.Machine != p.id || from < max(since, p.ledAt) || !w.wasConnected(e.Shard, from) {
		return ""
	}

	voters := w.having(int(e.Shard))
	isNeeded := slices.ContainsFunc(voters, func(q *process) bool { return q != p && !q.hadSpace(from) })
	if len(voters) >= 3 && slices.Contains(voters, p) && !isNeeded {
		return fmt.Sprintf("node %d has stored entry %d of %v", p.id, e.Index, model.Shard(e.Shard))
	}
	return ""
}

// checkSends checks each send against the free space of the disks. What a leader knows of other disks may be as old as noticeTime.
//
// A small queue accepts sends until a disk is full, not just low. Its size may change during a request, so an accepted send is checked
// against the least size that the leader may have seen, and a rejected one against the most. A topic's own size is 0. A
// leader admits a Publish by the sizes of the subscribers, so either response is allowed on low disks. Within a byte quota, a large queue
// may accept sends too.
func checkSends(w *World) {
	w.on.Responded.Subscribe(func(e event.Response) {
		if !wire.IsSend(e.Op.Request) {
			return
		}

		resource := e.Op.Request.Resource()
		least, most := w.seen.Sizes.Range(resource.Key(), e.Since())
		for _, name := range w.seen.Sizes.DeadLetterQueues(resource.Key(), e.Since()) {
			_, deadLetters := w.seen.Sizes.Range(name, w.measuredSince(e.Since()))
			most += deadLetters
		}

		// A topic is small if its subscribers are, which only the team scenario checks.
		isTopic := resource.Kind == wire.TopicKind
		small := w.plan.cluster.smallQueue
		switch err := e.Result.Err; {
		case e.Result.At.Proposer != 0 && (err == nil || (err.Code == wire.QueueDoesNotExist && !e.Result.At.Read)): // either fills the log
			mayHaveQuota := w.queueWithQuota != "" && resource.Key() == w.queueWithQuota
			checkAcceptedSend(w, e.Op, e.Result, least < small || mayHaveQuota)
		case saysLowSpace.matches(err):
			checkRejectedSend(w, e.Op, most, most < small && !isTopic)
		}
	})
}

// checkRejectedSend checks that a send is rejected only if a disk is low on space. For a small queue it must be full. bytes is the most
// that the queue and its dead-letter queues may have held.
func checkRejectedSend(w *World, op *model.Operation, bytes int, isSmall bool) {
	since := time.Duration(op.Call) - w.plan.failover() - w.noticeTime()
	lowSince := since
	if w.dependsOnOtherQueues(op.Request, since) {
		lowSince -= measurementLag
	}

	wasFull := func(f *cause) bool { return f.what == fullDiskCause && f.overlaps(since, w.Now()) }
	if !slices.ContainsFunc(w.processes, func(p *process) bool { return p.disk.LowUntil > max(lowSince, 0) || !p.hadSpace(lowSince) }) &&
		w.faults.longestFreeze == 0 {
		w.findings.Tolerable(model.Live, op.Request.Resource().Key(),
			"operation %d was rejected for lack of space, although all disks had space",
			model.OperationID(op.ID))
	}

	if isSmall && !slices.ContainsFunc(w.causes.all, wasFull) {
		w.findings.Tolerable(model.Live, op.Request.Resource().Key(),
			"operation %d was rejected for lack of space, although no disk was full and the queue held at most %d bytes",
			model.OperationID(op.ID), bytes)
	}
}

// checkAcceptedSend checks that a leader accepts no message while its own disk is full, or while every quorum is low on space. If wasSmall
// is set, a disk that is low but not full counts as having space.
func checkAcceptedSend(w *World, op *model.Operation, result replica.Result, wasSmall bool) {
	leader := w.byNode(result.At.Proposer)
	if d := leader.disk; d.Space() == replica.SpaceFull && time.Duration(op.Call) > d.LowSince {
		engine.Violate(model.NoSilentCorruption, op.Request.Resource().Key(),
			"operation %d was accepted although the disk of the leader, node %d, is full", model.OperationID(op.ID), leader.id)
	}

	hadSpace := func(id topology.NodeID) bool {
		d := w.machineOf(id).disk
		return d.Space() == replica.SpaceOK || (wasSmall && d.Space() == replica.SpaceLow) || d.LowSince > time.Duration(op.Call)-w.noticeTime()
	}
	voters := w.seen.Members.Of[result.At.Shard].Voters
	withSpace := lists.Filter(voters, hadSpace)
	if !result.At.Read && len(withSpace) < check.Quorum(len(voters)) &&
		(!hadSpace(result.At.Proposer) || w.wasConnected(result.At.Shard, time.Duration(op.Call)-w.noticeTime())) &&
		w.causes.votersSince(result.At.Shard) < time.Duration(op.Call) {
		engine.Violate(model.NoSilentCorruption, op.Request.Resource().Key(),
			"operation %d was accepted although only nodes %v of %v have disk space",
			model.OperationID(op.ID), withSpace, voters)
	}
}
