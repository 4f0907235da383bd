package world

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// Blind spots: a queue's size is an estimate, so its limit is checked only within bounds, unless all messages of a run have one size. A
// throttled copy, changing filters and overload must justify their rejections, but only the bounds on a split's time and on memory require
// any. After a recovery, rejections of redrive policies and move tasks need no reason.

var limitWorkload = workload{stream: "limits", draw: (*Plan).drawLimits, setUp: checkAdmission}

// checkAdmission gives the specification the rejections, and what leaders can have seen, so that it checks each limit in both directions.
func checkAdmission(w *World) {
	a := &model.Admission{LeaderEntry: w.seen.Tenures.LeaderEntry, CommitsBefore: func(at int64) int {
		n, _ := slices.BinarySearch(w.seen.Log.AppliedAt, time.Duration(at))
		return n
	}}

	w.on.reporting.Subscribe(func(r *Report) { r.History.Admission = a })
	w.on.Responded.Subscribe(func(e event.Response) {
		if slices.ContainsFunc(w.processes, func(p *process) bool { return p.isFenced() && p.ledAt >= e.Since() }) {
			return // the response may come from a state that no log records
		}
		checkWaitsForImport(w, e)
		if limit := limitOf(e.Result.Err); limit != "" {
			r := model.Rejection{Operation: *e.Op, Limit: limit}
			r.Return = int64(w.Now())
			a.Rejections = append(a.Rejections, r)
		}
	})
}

// checkWaitsForImport checks that a shard which was restarted empty serves no read or listing. workload_disaster_restore.go checks its log.
func checkWaitsForImport(w *World, e event.Response) {
	resource := e.Op.Request.Resource()
	for _, shard := range w.imports.restores.waiting() {
		isListed := e.Result.Err == nil && mustList(w, e.Op, shard)
		isRead := e.Result.At.Read && e.Result.At.Shard == shard && !isBarred(e.Result)
		if w.imports.restores.waits[shard].since < e.Since() && (isListed || isRead) {
			engine.Violate(model.Durable, resource.Key(), "%v served %s, operation %d, while it waited for an import", model.Shard(shard),
				e.Op.Request.Action(), model.OperationID(e.Op.ID))
		}
	}
}

// mustList reports whether an operation is a listing that needs a shard. An added shard never has topics, and may have no queues until its
// split is complete: until the old shard has moved all its queues, and no longer rejects a recently deleted name.
func mustList(w *World, op *model.Operation, shard topology.ShardID) bool {
	switch op.Request.(type) {
	case *wire.ListTopicsRequest, *wire.ListSubscriptionsRequest:
		return int(shard) < w.plan.cluster.first()
	case *wire.ListQueuesRequest:
		return int(shard) < w.plan.cluster.shards && w.splits.settled[shard] <= time.Duration(op.Call)
	}
	return false
}

// onlyTagLimits is a default size limit that no run reaches. Nodes then run without one, as they do by default, and clients set tags.
const onlyTagLimits = 1 << 30

// drawLimits adds the runs in which size limits are checked most strictly: without faults, or with exact sizes.
func (p *Plan) drawLimits(r engine.Random) {
	c := &p.cluster
	if p.hasLoad() || p.solo.until != 0 {
		return
	}

	percent := 25
	if len(p.work.topics.names) > 0 { // faults excuse most stalls of copies, so only these runs show that a full queue causes none
		percent = 65
	}
	if p.faultFree && r.Chance(percent) {
		c.maxQueue = oneOf(r, 3000, 9000)
	}

	if c.maxQueue == 0 {
		return
	}
	p.work.sameSize = p.work.sameSize || r.Chance(50)
	if p.work.topics.refuses && r.Chance(35) {
		c.maxQueue = onlyTagLimits
	}
}

// defaultSizeLimit returns the value of --max-queue-bytes.
func (p *Plan) defaultSizeLimit() uint64 {
	if p.cluster.maxQueue == onlyTagLimits {
		return 0
	}
	return uint64(p.cluster.maxQueue)
}
