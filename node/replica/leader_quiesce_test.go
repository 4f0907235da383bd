package replica

import (
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/wire"
)

// quiesce creates the queue "q" and idles until all replicas are quiesced. The leader must be node 1, the preferred voter.
func (w *world) quiesce() {
	w.t.Helper()
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	w.run(30 * time.Second)
	for _, r := range w.replicas {
		if !r.Status().Asleep {
			w.t.Fatalf("node %d is not quiesced", r.cfg.Node)
		}
	}
}

// countRaftMessages advances time by d and returns the number of raft messages sent.
func (w *world) countRaftMessages(d time.Duration) (n int) {
	before := w.lose
	defer func() { w.lose = before }()
	w.lose = func(f packet) bool {
		if raftMessage(f.frame) != nil {
			n++
		}
		return before(f)
	}
	w.run(d)
	return n
}

func TestQuiesceStopsHeartbeats(t *testing.T) {
	w := newWorld(t, 3)
	w.quiesce()
	if n := w.countRaftMessages(time.Minute); n > 0 {
		t.Errorf("%d raft messages in a minute, want 0", n)
	}
}

func TestQuiesceEndsOnRequest(t *testing.T) {
	for _, through := range []int{0, 1} {
		w := newWorld(t, 3)
		w.quiesce()
		c := submit(w.replicas[through], sendTo("q", "a"))
		w.settle()
		if !c.ended || c.res.Err != nil || w.leader().Status().Asleep {
			t.Errorf("send through node %d: ended %t with %v, want success and an awake leader", through+1, c.ended, c.res.Err)
		}
	}
}

// The leader's machine stops responding, and the followers get no PeerExited hint.
func TestQuiescedLeaderFailover(t *testing.T) {
	w := newWorld(t, 3)
	w.quiesce()
	term := w.leader().Status().Term
	w.isolate(1)
	w.run(10 * time.Second) // allow for several split votes
	if s := w.replicas[1].Status(); s.Leader <= 1 || s.Term == term {
		t.Errorf("node %d leads term %d, want a new leader in a later term", s.Leader, s.Term)
	}
	if w.replicas[0].Status().Leading {
		t.Error("node 1 still leads")
	}
}

func TestQuiesceSurvivesLostHeartbeat(t *testing.T) {
	w := newWorld(t, 3)
	lost := false
	w.lose = func(f packet) bool {
		m := raftMessage(f.frame)
		is := f.to == 3 && m != nil && varintField(m, quiesceField) > 0 && !lost
		lost = lost || is
		return is
	}
	term := w.leader().Status().Term
	w.quiesce()
	if now := w.leader().Status().Term; !lost || now != term {
		t.Errorf("heartbeat dropped: %t; term = %d, want %d", lost, now, term)
	}
}

// A delayed heartbeat wakes one follower, which must not cause an election.
func TestQuiesceSurvivesDelayedHeartbeat(t *testing.T) {
	w := newWorld(t, 3)
	var old *packet
	w.lose = func(f packet) bool {
		if m := raftMessage(f.frame); f.to == 3 && m.GetType() == raftpb.MsgHeartbeat && old == nil {
			old = &packet{f.from, f.to, append([]byte(nil), f.frame...)}
		}
		return false
	}
	w.quiesce()
	term := w.leader().Status().Term
	w.replicas[2].Deliver(old.from, old.frame)
	w.run(30 * time.Second)
	if s := w.leader().Status(); s.Term != term || !s.Asleep {
		t.Errorf("term = %d, want %d; quiesced = %t, want true", s.Term, term, s.Asleep)
	}
}

func TestQuiesceWaitsForLaggingVoter(t *testing.T) {
	w := newWorld(t, 3)
	w.lose = func(f packet) bool { m := raftMessage(f.frame); return f.to == 3 && len(m.GetEntries()) > 0 }
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	w.run(30 * time.Second)
	if w.leader().Status().Asleep {
		t.Error("the leader quiesced although node 3 is behind")
	}
}

func TestQuiescedLeaderStepsDownForRemoval(t *testing.T) {
	w := newWorld(t, 3)
	w.quiesce()
	for range 10 {
		w.replicas[0].ChangeMembers(MemberChange{Kind: RemoveMember, Member: 1}, func(error) {})
		w.run(time.Second)
	}
	if w.leader() == w.replicas[0] {
		t.Error("node 1 is still the leader")
	}
}
