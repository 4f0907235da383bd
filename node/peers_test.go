package node

import (
	"slices"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"sqsd/node/disk/pebbledisk"
	"sqsd/wire"
)

func TestAPromiseIsKeptByWhatTheDiskHas(t *testing.T) {
	const self = 2 // who the promises were made to
	for _, c := range []struct {
		name  string
		made  peerAck
		disk  startState
		keeps bool
	}{
		{"nothing was promised", peerAck{}, startState{}, true},
		{"a later term, a shorter log", peerAck{term: 3, last: 9, own: true}, startState{term: 4, last: 5}, true},
		{"an earlier term", peerAck{term: 3}, startState{term: 2, last: 9}, false},
		{"the vote", peerAck{term: 3, voted: true}, startState{term: 3, vote: self}, true},
		{"a vote for nobody", peerAck{term: 3, voted: true}, startState{term: 3}, false},
		{"a vote for another", peerAck{term: 3, voted: true}, startState{term: 3, vote: 1}, false},
		{"the entries", peerAck{term: 3, last: 9, own: true}, startState{term: 3, lastTerm: 3, last: 9}, true},
		{"one entry less", peerAck{term: 3, last: 9, own: true}, startState{term: 3, lastTerm: 3, last: 8}, false},
		{"as many entries, of an earlier term", peerAck{term: 3, last: 9, own: true}, startState{term: 3, lastTerm: 2, last: 9}, false},
		{"as many, promised before the first of the term", peerAck{term: 3, last: 9}, startState{term: 3, lastTerm: 2, last: 9}, true},
	} {
		if got := c.disk.keeps(c.made, self); got != c.keeps {
			t.Errorf("%s: %+v keeps %+v: %t", c.name, c.disk, c.made, got)
		}
	}
}

// Node 2 has been a member twice.
func TestWhatANodeHasPromisedBindsTheSameMember(t *testing.T) {
	first, again := MemberID(2), second(2)
	for _, c := range []struct {
		name          string
		before, after MemberID
		accepted      bool
	}{
		{"the same member has forgotten it", first, first, false},
		{"the next member knows nothing of it", first, again, true},
		{"a copy of the first one is older", again, first, false},
	} {
		r := openLone(t, openTestStore(t, pebbledisk.Log), openTestStore(t, pebbledisk.State))
		r.noteAck(c.before, &raftpb.Message{Type: raftpb.MsgVoteResp.Enum(), Term: new(uint64(5))})
		r.checkStartState(c.after, 1, startState{})
		if accepted := r.peer(2).incarnation == 1; accepted != c.accepted {
			t.Errorf("%s: accepted %t", c.name, accepted)
		}
	}
}

// The pong with this node's startState may have been lost, while that of the peer has arrived here.
func TestAPeerThatDoesNotKnowThisLifeIsPinged(t *testing.T) {
	c := lone()
	c.Node, c.Peers, c.Join = 4, nil, true
	var sent [][]byte
	r := openNode(t, c, openTestStore(t, pebbledisk.Log), openTestStore(t, pebbledisk.State))
	r.env.Network = outbox{still{t}, &sent}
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
		t.Errorf("sent %x, in term %d", sent, r.Status().Term)
	}
}

// Each rejection has raft begin anew, and each acknowledgement lets it send all that the follower lacks.
func TestAnswersThatComeTogetherGetTheEntriesOnce(t *testing.T) {
	w := newWorld(t, 3)
	answers, copies := map[bool][]byte{}, 0 // the latest ones of node 3, by whether they reject
	missing := false
	w.lose = func(f onTheWay) bool {
		m := raftMessage(f.frame)
		if f.from == 3 && m.GetType() == raftpb.MsgAppResp {
			answers[m.GetReject()] = slices.Clone(f.frame)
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
	if len(answers) < 2 {
		t.Fatal("want an acknowledgement and a rejection")
	}
	copies = 0
	for range 20 {
		w.leader().Deliver(3, slices.Clone(answers[false]))
		w.leader().Deliver(3, slices.Clone(answers[true]))
		w.settle()
	}
	if copies > 1 {
		t.Errorf("the entries are sent %d times", copies)
	}
}

func TestAFollowerSyncsOnceForAnEntry(t *testing.T) {
	w := newWorld(t, 3)
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	follower := w.replicas[slices.IndexFunc(w.replicas, func(r *Replica) bool { return r != w.leader() })]
	log := &measuredStore{testStore: follower.env.Disk.Log.(testStore)}
	follower.env.Disk.Log = log
	w.do(w.leader(), sendTo("q", "a"))
	w.settle()
	if applied := follower.Status().Applied; log.syncs != 1 || applied != w.leader().Status().Applied {
		t.Errorf("%d syncs, and it has applied entry %d", log.syncs, applied)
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
