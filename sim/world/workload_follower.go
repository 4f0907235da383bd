package world

import (
	"fmt"
	"math"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// A follower that has a sync notice responds before its leader knows that the entry is committed. A hook prolongs that moment: after a
// notice, the shard's acknowledgements of entries arrive up to a tick late. Clients use it for a request to the leader. The hook also
// prolongs each change of members, so that calls arrive during it.
//
// Blind spots: a follower whose log ends with an earlier leader's entries gets a notice only after a late pre-vote, which no seed aims at.
// One round trip is required only of sends, and only between three distant sites.

const (
	lateAcks = "late-acks"

	probeRacedLeader replica.Probe = "client asks the leader before it has applied what a follower acknowledged"
)

var followerWorkload = workload{
	stream: "followers", draw: (*Plan).drawLateAcks, setUp: checkFollowers,
	probes: rarities{probeRacedLeader: common},
}

// drawLateAcks enables the hook in more runs than others, because only some have both three voters and the newest format.
func (p *Plan) drawLateAcks(r engine.Random) {
	if p.Profile != Lite && p.solo.until == 0 && !p.hasLoad() && r.Chance(30) {
		h, _ := parseHook(lateAcks + ":25")
		p.hooks = append(slices.DeleteFunc(p.hooks, func(e enabledHook) bool { return e.point == lateAcks }), h)
	}
}

func checkFollowers(w *World) {
	forbid(w, &w.on.NoticeSent, model.Durable, noticeDuringChange)
	forbid(w, &w.on.Probed, model.NoSilentCorruption, divergedResponse)
	forbidOvertakingDeadLetters(w)
	if w.plan.faultFree {
		checkOneRoundTrip(w)
	} else {
		w.hooks.startLateAcks()
	}
}

func (h *hooks) startLateAcks() {
	w := h.world
	s := h.enabled[lateAcks]
	if s == nil {
		return
	}

	w.on.ended.Subscribe(h.noteHeldUp)
	w.on.NoticeSent.Subscribe(func(r event.Replica) {
		if h.fires(s, r) {
			h.report(r, lateAcks)
		}
	})
	w.on.ChangeAccepted.Subscribe(func(e event.Change) { // these are too rare to need a rate limit
		if !w.faults.stopped {
			s.recent[e.Shard] = appendBounded(s.recent[e.Shard], w.Now(), s.most)
			h.report(e.Replica, lateAcks)
		}
	})
}

// ackDelay returns how long the hook holds a frame that has just arrived.
func (h *hooks) ackDelay(shard topology.ShardID, frame []byte) time.Duration {
	tick := h.world.plan.cluster.tick
	if !h.firedWithin(tick, lateAcks, shard) {
		return 0
	}

	if m, _ := event.ReadRaftMessage(event.Replica{}, frame); m.Kind != raftpb.MsgAppResp {
		return 0
	}
	return slices.Max(h.enabled[lateAcks].recent[shard]) + tick - h.world.Now()
}

// noteHeldUp adds a tick to the limit of an operation that has just ended, for each firing that may have delayed its response.
func (h *hooks) noteHeldUp(op *operation) {
	w := h.world
	tick := w.plan.cluster.tick
	since := max(time.Duration(op.Call), w.Now()-w.plan.pollLimit()-tick)
	for _, shard := range w.oracle.shardsOf(op, op.inquiry(since, w.Now())) {
		overlaps := func(fired time.Duration) bool { return fired+tick > since }
		op.HeldUp += int64(tick) * int64(lists.Count(h.enabled[lateAcks].recent[topology.ShardID(shard)], overlaps))
	}
}

// raceLeader may follow a response with a request to the leader, if that has yet to apply the command. It reports whether it has.
func (c *client) raceLeader(op *operation) bool {
	const racePercent, publishPercent = 30, 30
	w := c.world
	if !op.isCommitted() || !w.isAheadOfLeader(op.result.At) || w.clients.stopped || w.plan.hasLoad() || !c.random.Chance(racePercent) {
		return false
	}

	name := op.Request.Resource().Name
	req := c.requestFor(oneOf(c.random, actAttributes, actAttributes, actReceive, actSend), name)
	if topics := w.plan.work.topics.names; len(topics) > 0 && c.random.Chance(publishPercent) {
		req = c.publish(topicRef(oneOf(c.random, topics...)), 1)
	}
	if w.disturbsSolo(req) {
		return false
	}
	w.probe(probeRacedLeader)
	c.drawVisibilityMode(req)
	c.begin(Step{Request: req, Node: w.machineOf(op.result.At.Proposer).id}, c.pause)
	return true
}

// isAheadOfLeader reports whether the proposer of a command still leads, and has not applied it.
func (w *World) isAheadOfLeader(at replica.Position) bool {
	if at.Proposer == 0 {
		return false
	}
	s := w.machineOf(at.Proposer).status(int(at.Shard))
	return s.Leading && s.Applied < at.Index
}

// checkOneRoundTrip checks that followers do not wait for their leader's response. Between distant sites with fast disks, they respond to
// most sends before it has applied them.
func checkOneRoundTrip(w *World) {
	const sample = 20
	if link := w.plan.link; link.FarZones != "abc" || link.FarLatency < 8*w.plan.disk.latency {
		return
	}
	if w.plan.hasLoad() || w.plan.cluster.maxQueue > 0 { // the leader responds for a follower that lags, and for a queue near its limit
		return
	}

	// The leader must be the first to apply an entry that changes a queue, topic or user (docs/reference/performance.md).
	changesSettings := map[replica.Position]bool{}
	entryOf := func(at replica.Position) replica.Position { return replica.Position{Shard: at.Shard, Index: at.Index} }
	w.on.Committed.Subscribe(func(e event.Command) {
		if !slices.Contains(messageActions, e.Request.Action()) {
			changesSettings[entryOf(e.At)] = true
		}
	})

	late := 0
	w.on.Responded.Subscribe(func(e event.Response) {
		at := e.Result.At
		p := w.machine(e.Machine)
		if _, isSend := e.Op.Request.(*wire.SendMessageRequest); !isSend || e.Result.Err != nil || at.Read || at.Proposer == p.metadata.Node {
			return
		}
		if s := p.status(int(at.Shard)); len(s.Members.Voters) > 3 || !s.Members.IsVoter(p.metadata.Node) {
			return
		}

		if w.isAheadOfLeader(at) {
			late = 0
		} else if !changesSettings[entryOf(at)] {
			late++
		}
		if late == sample {
			w.findings.Unavailable("", "followers have waited for their leader to apply %d sends in a row, which takes two round trips", sample)
		}
	})
}

// messageActions are the commands of ordinary traffic, which change only messages.
var messageActions = []string{
	"SendMessage", "SendMessageBatch", "Publish", "PublishBatch", "ReceiveMessage", "DeleteMessage", "DeleteMessageBatch",
	"ChangeMessageVisibility", "ChangeMessageVisibilityBatch", "Tick", "Release", "Accept", "Settle",
}

// noticeDuringChange: a leader never sends a notice before it has applied an entry that follows the latest change of members in its log.
// Raft's own rules would keep that safe, but only because successive quorums overlap.
func noticeDuringChange(w *World, r event.Replica) (how string) {
	p := w.machine(r.Machine)
	applied := p.member(int(r.Shard)).replica.BasicStatus().Applied
	_ = store.ScanReadable(p.disk.Log.Visible, r.Shard, applied, math.MaxUint64, codec.NextFormat, func(e *raftpb.Entry) bool {
		if e.GetType() != raftpb.EntryNormal {
			how = fmt.Sprintf("node %d sends a sync notice while entry %d changes the members of %v", p.id, e.GetIndex(), model.Shard(r.Shard))
		}
		return true
	})
	return how
}

// divergedResponse: a follower never responds from its own state once it knows that it has diverged.
func divergedResponse(w *World, e event.Probe) string {
	if e.Name == replica.ProbeFollowerResponded && w.machine(e.Machine).status(int(e.Shard)).Diverged {
		return fmt.Sprintf("node %d responds from its replica of %v, which has diverged", e.Machine, model.Shard(e.Shard))
	}
	return ""
}

// forbidOvertakingDeadLetters: a receive that sends dead letters to another shard never ends before the leader has begun that transfer.
func forbidOvertakingDeadLetters(w *World) {
	transfers := map[replica.Position]bool{}
	w.on.Committed.Subscribe(func(e event.Command) {
		if _, isReceive := e.Request.(*wire.ReceiveMessageRequest); isReceive && e.Result.Transferred != (queue.OutboxPosition{}) {
			transfers[e.At] = true
		}
	})
	forbid(w, &w.on.Responded, model.Linearizable, func(_ *World, e event.Response) string {
		if transfers[e.Result.At] && w.isAheadOfLeader(e.Result.At) {
			return fmt.Sprintf("node %d responds to operation %d before its dead letters have left", e.Machine, model.OperationID(e.Op.ID))
		}
		return ""
	})
}
