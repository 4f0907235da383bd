package sim

import (
	"errors"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/disk"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// Fault model of disk faults: a disk is slow for a while, fails or is full until the node restarts, stays full for a while across
// restarts, or runs low on space. See package simdisk for what the node observes.

var faultStall = &faultKind{
	name: "stall", about: "disk syncs are slow",
	fields: []string{"for"},
	inject: func(f *faults, e FaultEvent) {
		w, d := f.world, f.victim(e).disk
		if until := w.Now() + e.Duration; until > max(d.StalledUntil, w.Now()) {
			f.happens(e)
			d.StalledUntil = until
		}
	},
}

var faultDiskError = &faultKind{
	name: "disk error", formerly: "device", about: "the disk returns errors",
	fields: []string{"full", "for"}, disconnects: true,
	draw: func(f *faults, e *FaultEvent) { e.Full = f.random.Chance(50) },
	inject: func(f *faults, e FaultEvent) {
		err := disk.ErrIO
		if e.Full {
			err = disk.ErrNoSpace
		}
		p := f.victim(e)
		if p.alive || p.disk.FullUntil > f.world.Now() { // otherwise a restart makes it healthy
			f.happens(e)
		}
		p.disk.Fail(err, e.Duration)
	},
}

var faultLowSpace = &faultKind{
	name: "low space", formerly: "short",
	about:  "the node is low on disk space: it gives up leadership, and stops taking part if the disk is full",
	fields: []string{"full", "for"}, disconnects: true,
	draw: func(f *faults, e *FaultEvent) {
		if e.Full = f.random.Chance(50); f.random.Chance(20) {
			e.Duration += 15 * time.Second // long enough for the node to consider a rejoin
		}
	},
	inject: func(f *faults, e FaultEvent) {
		p := f.victim(e)
		if until := f.world.Now() + e.Duration; until > p.disk.LowUntil {
			f.happens(e)
			p.shorten(e.space(), until)
		}
	},
}

var faultAllLow = &faultKind{
	name: "all low", about: "all nodes are low on disk space, as when a backlog fills their replicas alike",
	fields: []string{"full", "for"}, everyone: true, betweenNodes: true, disconnects: true,
	draw: func(f *faults, e *FaultEvent) { e.Full, e.Duration = f.random.Chance(50), 2*e.Duration },
	inject: func(f *faults, e FaultEvent) {
		f.happens(e)
		for _, p := range f.world.cluster() {
			if until := f.world.Now() + e.Duration; until > p.disk.LowUntil {
				p.shorten(e.space(), until)
			}
		}
	},
}

func (e *FaultEvent) space() node.Space {
	if e.Full {
		return node.SpaceFull
	}
	return node.SpaceLow
}

// shorten leaves a node so much space for a while.
func (p *process) shorten(s node.Space, until time.Duration) {
	p.disk.Low, p.disk.LowSince, p.disk.LowUntil = s, p.world.Now(), until
	p.reportSpace()
	p.world.After(until-p.world.Now(), p.reportSpace)
}

// checkSpace checks that a leader accepts no message while its own disk is full, or while it is low on space and so is every quorum. What
// it knows of other disks may be as old as noticeTime.
func (w *World) checkSpace(op *operation, result node.Result) {
	if !isSend(op.Request) {
		return
	}
	wasSmall := op.Request.Resource().Kind == wire.QueueKind && w.checkSize(op, result)
	if result.Err != nil || result.At.Proposer == 0 {
		return
	}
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
	voters := w.observer.members[result.At.Shard].Voters
	withSpace := slices.DeleteFunc(slices.Clone(voters), func(id node.NodeID) bool { return !hadSpace(id) })
	if !result.At.Read && !hadSpace(result.At.Proposer) && len(withSpace) <= len(voters)/2 &&
		w.causes.votersSince(result.At.Shard) < time.Duration(op.Call) {
		engine.Violate(model.NoSilentCorruption, op.Request.Resource().Key(), "operation %d was accepted although only nodes %v of %v have disk space",
			model.OperationID(op.ID), withSpace, voters)
	}
}

// isSend says that a request brings messages, so that it needs space.
func isSend(req wire.Request) bool {
	switch req.(type) {
	case *wire.SendMessageRequest, *wire.SendMessageBatchRequest, *wire.PublishRequest:
		return true
	}
	return false
}

func (p *process) reportSpace() {
	if p.open {
		p.daemon.Host.SetSpace(p.disk.Space())
	}
}

// restarts is how often a node on a full device is started until there is space again.
const restarts = 4

var faultFull = &faultKind{
	name: "full", about: "the disk stays full, even across restarts",
	fields: []string{"for"}, disconnects: true,
	inject: func(f *faults, e FaultEvent) {
		f.happens(e)
		w, d := f.world, f.victim(e).disk
		d.Fail(disk.ErrNoSpace, e.Duration/restarts)
		d.FullUntil = max(d.FullUntil, w.Now()+e.Duration)
		w.After(e.Duration, func() {
			if d.FullUntil <= w.Now() && errors.Is(d.Failing, disk.ErrNoSpace) {
				d.Failing = nil
			}
		})
	},
}
