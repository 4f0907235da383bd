package replica

import (
	"slices"
	"strings"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"sqsd/node/disk/pebbledisk"
	"sqsd/node/topology"
	"sqsd/wire"
)

func TestStartStateCoversAck(t *testing.T) {
	const self = 2 // the recipient of the acknowledgements
	for _, c := range []struct {
		name   string
		acked  peerAck
		disk   startState
		covers bool
	}{
		{"nothing acknowledged", peerAck{}, startState{}, true},
		{"later term, shorter log", peerAck{term: 3, last: 9, own: true}, startState{term: 4, last: 5}, true},
		{"earlier term", peerAck{term: 3}, startState{term: 2, last: 9}, false},
		{"vote kept", peerAck{term: 3, voted: true}, startState{term: 3, vote: self}, true},
		{"vote lost", peerAck{term: 3, voted: true}, startState{term: 3}, false},
		{"vote changed", peerAck{term: 3, voted: true}, startState{term: 3, vote: 1}, false},
		{"entries kept", peerAck{term: 3, last: 9, own: true}, startState{term: 3, lastTerm: 3, last: 9}, true},
		{"last entry lost", peerAck{term: 3, last: 9, own: true}, startState{term: 3, lastTerm: 3, last: 8}, false},
		{"same length, earlier last term", peerAck{term: 3, last: 9, own: true}, startState{term: 3, lastTerm: 2, last: 9}, false},
		{"only inherited entries acknowledged", peerAck{term: 3, last: 9}, startState{term: 3, lastTerm: 2, last: 9}, true},
	} {
		if got := c.disk.covers(c.acked, self); got != c.covers {
			t.Errorf("%s: %+v covers %+v = %t", c.name, c.disk, c.acked, got)
		}
	}
}

// Node 2 acknowledges a vote under one member id, and restarts with an empty disk under the same or another one.
func TestRollbackCheckIsPerMember(t *testing.T) {
	first, again := topology.MemberID(2), rejoinedID(2)
	for _, c := range []struct {
		name          string
		before, after topology.MemberID
		accepted      bool
	}{
		{"same member id", first, first, false},
		{"later member id", first, again, true},
		{"earlier member id", again, first, false},
	} {
		r := openSingleNode(t, openTestStore(t, pebbledisk.Log), openTestStore(t, pebbledisk.State))
		r.peer(2).noteAck(&raftpb.Message{Type: raftpb.MsgVoteResp.Enum(), From: new(uint64(c.before)), Term: new(uint64(5))}, &r.lead)
		r.checkStartState(c.after, 1, startState{})
		if accepted := r.peer(2).incarnation == 1; accepted != c.accepted {
			t.Errorf("%s: accepted %t", c.name, accepted)
		}
	}
}

// The exchange of startStates may succeed in one direction only, if a pong is lost.
func TestStaleIncarnationTriggersPing(t *testing.T) {
	c := singleNodeConfig()
	c.Node, c.Peers, c.Join = 4, nil, true
	var sent [][]byte
	r := openNode(t, c, openTestStore(t, pebbledisk.Log), openTestStore(t, pebbledisk.State))
	r.env.Network = frameRecorder{stubEnv{t}, &sent}
	r.Deliver(1, newFrame(framePong, &clockFrame{pong: true, incarnation: 1})) // the first incarnation of node 1 is accepted
	r.Advance()
	sent = nil
	m := &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), From: new(uint64(1)), To: new(uint64(4)), Term: new(uint64(5))}
	frame, err := appendProto(newFrame(frameRaft, &incarnations{1, c.Incarnation - 1}), m)
	if err != nil {
		t.Fatal(err)
	}
	r.Deliver(1, frame)
	r.Advance()
	if len(sent) != 1 || frameKind(sent[0][1]) != framePing || r.Status().Term != 0 {
		t.Errorf("sent %x in term %d, want one ping in term 0", sent, r.Status().Term)
	}
}

// Each rejection makes raft probe again, and each acknowledgement makes it resend everything that the follower lacks.
func TestDuplicateAppendsAreSuppressed(t *testing.T) {
	w := newWorld(t, 3)
	responses, copies := map[bool][]byte{}, 0 // node 3's latest responses, keyed by Reject
	missing := false
	w.lose = func(f packet) bool {
		m := raftMessage(f.frame)
		if f.from == 3 && m.GetType() == raftpb.MsgAppResp {
			responses[m.GetReject()] = slices.Clone(f.frame)
		}
		if missing && f.to == 3 && len(m.GetEntries()) > 0 {
			copies++
			return true
		}
		return false
	}
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	missing = true
	w.do(w.leader(), sendTo("q", "a"), sendTo("q", "b"))
	w.run(w.leader().cfg.Tick)
	if len(responses) < 2 {
		t.Fatal("want an acknowledgement and a rejection")
	}
	copies = 0
	for range 20 {
		w.leader().Deliver(3, slices.Clone(responses[false]))
		w.leader().Deliver(3, slices.Clone(responses[true]))
		w.settle()
	}
	if copies > 1 {
		t.Errorf("the entries were sent %d times, want at most once", copies)
	}
}

func TestFollowerSyncsOncePerEntry(t *testing.T) {
	w := newWorld(t, 3)
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	follower := w.replicas[slices.IndexFunc(w.replicas, func(r *Replica) bool { return r != w.leader() })]
	log := &measuredStore{testStore: follower.env.Disk.Log.(testStore)}
	follower.env.Disk.Log = log
	w.do(w.leader(), sendTo("q", "a"))
	w.settle()
	if applied := follower.Status().Applied; log.syncs != 1 || applied != w.leader().Status().Applied {
		t.Errorf("%d syncs and applied index %d, want 1 sync and the leader's index", log.syncs, applied)
	}
}

// raftMessage returns the raft message in a frame, or nil if there is none.
func raftMessage(frame []byte) *raftpb.Message {
	m := &raftpb.Message{}
	if payload := RaftPayload(frame); payload == nil || proto.Unmarshal(payload, m) != nil {
		return nil
	}
	return m
}

func TestLargeProbeIsNotRepeated(t *testing.T) {
	w := newWorld(t, 3)
	leader, copies := w.leader(), 0
	w.do(leader, &wire.CreateQueueRequest{QueueName: "q"})
	w.lose = func(p packet) bool {
		if p.to == 3 && len(p.frame) > 100<<10 {
			copies++
		}
		return p.to == 3 && ClassifyFrame(p.frame) == AppendFrame
	}
	leader.raft.ReportUnreachable(3)
	w.do(leader, sendTo("q", strings.Repeat("x", 100<<10)))
	if w.run(5 * leader.cfg.Tick); copies != 1 {
		t.Errorf("the entry was sent %d times, want once", copies)
	}
	w.lose = func(packet) bool { return false }
	if w.run(2 * leader.cfg.Tick); w.replicas[2].log.Last() != leader.log.Last() {
		t.Error("the lost entry was not resent")
	}
}

func TestRollbackIsDetectedDespiteReorderedAcknowledgements(t *testing.T) {
	for last, want := range map[uint64]bool{19: false, 20: true} {
		r := newWorld(t, 3).leader()
		term := r.lead.term
		for _, index := range []uint64{20, 19} {
			r.peer(2).noteAck(&raftpb.Message{Type: raftpb.MsgAppResp.Enum(), From: new(uint64(2)), Term: &term, Index: &index}, &r.lead)
		}
		r.checkStartState(2, 2, startState{term: term, vote: uint64(r.member), lastTerm: term, last: last})
		if accepted := r.peer(2).incarnation == 2; accepted != want {
			t.Errorf("a log that ends at %d: accepted %t, want %t", last, accepted, want)
		}
	}
}
