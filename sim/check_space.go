package sim

import (
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// checkSpace checks each send against the free space of the disks. What a leader knows of other disks may be as old as noticeTime.
func checkSpace(w *World) {
	w.on.Responded.Subscribe(func(e event.Response) {
		if !wire.IsSend(e.Op.Request) {
			return
		}
		resource := e.Op.Request.Resource()
		least, most := w.seen.Sizes.Range(resource.Key(), e.Since())
		isSmall := func(bytes int) bool { return resource.Kind == wire.QueueKind && bytes < w.plan.cluster.smallQueue }
		switch err := e.Result.Err; {
		case err == nil && e.Result.At.Proposer != 0:
			checkAcceptedSend(w, e.Op, e.Result, isSmall(least))
		case err != nil && strings.Contains(err.Text, "low on disk space") && isSmall(most):
			checkRejectedSend(w, e.Op, most)
		}
	})
}

// checkRejectedSend checks that a small queue rejects a send only if a disk is full, or a shard has an older format.
func checkRejectedSend(w *World, op *model.Operation, bytes int) {
	since := time.Duration(op.Call) - w.plan.failover() - w.noticeTime()
	wasFull := func(f *cause) bool { return f.what == fullDiskCause && f.overlaps(since, w.Now()) }
	if slices.Max(w.seen.Formats.Format4At[:w.shards()]) <= since && !slices.ContainsFunc(w.causes.all, wasFull) {
		w.findings.Unavailable(op.Request.Resource().Key(),
			"operation %d was rejected for lack of space, although no disk was full and the queue held at most %d bytes",
			model.OperationID(op.ID), bytes)
	}
}

// checkAcceptedSend checks that a leader accepts no message while its own disk is full, or while it and every quorum are low on space.
func checkAcceptedSend(w *World, op *model.Operation, result node.Result, wasSmall bool) {
	leader := w.byNode(result.At.Proposer)
	if d := leader.disk; d.Space() == node.SpaceFull && time.Duration(op.Call) > d.LowSince {
		engine.Violate(model.NoSilentCorruption, op.Request.Resource().Key(),
			"operation %d was accepted although the disk of the leader, node %d, is full",
			op.ID, leader.id)
	}
	hadSpace := func(id node.NodeID) bool {
		d := w.machineOf(id).disk
		return d.Space() == node.SpaceOK || wasSmall && d.Space() == node.SpaceLow || d.LowSince > time.Duration(op.Call)-w.noticeTime()
	}
	voters := w.seen.Members.Of[result.At.Shard].Voters
	withSpace := slices.DeleteFunc(slices.Clone(voters), func(id node.NodeID) bool { return !hadSpace(id) })
	if !result.At.Read && !hadSpace(result.At.Proposer) && len(withSpace) < check.Quorum(len(voters)) &&
		w.causes.votersSince(result.At.Shard) < time.Duration(op.Call) {
		engine.Violate(model.NoSilentCorruption, op.Request.Resource().Key(),
			"operation %d was accepted although only nodes %v of %v have disk space",
			model.OperationID(op.ID), withSpace, voters)
	}
}
