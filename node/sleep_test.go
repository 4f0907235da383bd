package node

import (
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/wire"
)

// idle lets nothing happen for so long that the shard sleeps. Node 1 is preferred, and leads.
func (w *world) idle() {
	w.t.Helper()
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	w.run(30 * time.Second)
	for _, r := range w.replicas {
		if !r.Status().Asleep {
			w.t.Fatalf("node %d does not sleep", r.cfg.Node)
		}
	}
}

// beats counts the messages of raft that are sent while time goes on.
func (w *world) beats(d time.Duration) (n int) {
	before := w.lose
	defer func() { w.lose = before }()
	w.lose = func(f onTheWay) bool {
		if raftMessage(f.frame) != nil {
			n++
		}
		return before(f)
	}
	w.run(d)
	return n
}

func TestAShardInWhichNothingHappensSendsNoHeartbeats(t *testing.T) {
	w := newWorld(t, 3)
	w.idle()
	if n := w.beats(time.Minute); n > 0 {
		t.Errorf("%d messages in a minute", n)
	}
}

func TestACallWakesAShard(t *testing.T) {
	for _, through := range []int{0, 1} {
		w := newWorld(t, 3)
		w.idle()
		c := submit(w.replicas[through], sendTo("q", "a"))
		w.settle()
		if !c.ended || c.res.Err != nil || w.leader().Status().Asleep {
			t.Errorf("through node %d: ended %t, %v", through+1, c.ended, c.res.Err)
		}
	}
}

// Nobody tells the others that the machine of the leader does not answer any more.
func TestTheLeaderOfASleepingShardFallsSilent(t *testing.T) {
	w := newWorld(t, 3)
	w.idle()
	term := w.leader().Status().Term
	w.lose = func(f onTheWay) bool { return f.from == 1 || f.to == 1 }
	w.run(10 * time.Second) // elections may be drawn several times
	if s := w.replicas[1].Status(); s.Leader <= 1 || s.Term == term {
		t.Errorf("node %d is the leader for term %d", s.Leader, s.Term)
	}
	if w.replicas[0].Status().Leading {
		t.Error("node 1 still leads")
	}
}

func TestAFollowerThatMissedTheLastHeartbeatWakesTheLeader(t *testing.T) {
	w := newWorld(t, 3)
	lost := false
	w.lose = func(f onTheWay) bool {
		m := raftMessage(f.frame)
		is := f.to == 3 && m != nil && additional(m, sleepField) > 0 && !lost
		lost = lost || is
		return is
	}
	term := w.leader().Status().Term
	w.idle()
	if now := w.leader().Status().Term; !lost || now != term {
		t.Errorf("lost %t; term %d, was %d", lost, now, term)
	}
}

// A heartbeat that was on its way for long comes to a follower that sleeps.
func TestAFollowerThatWakesAloneElectsNobody(t *testing.T) {
	w := newWorld(t, 3)
	var old *onTheWay
	w.lose = func(f onTheWay) bool {
		if m := raftMessage(f.frame); f.to == 3 && m.GetType() == raftpb.MsgHeartbeat && old == nil {
			old = &onTheWay{f.from, f.to, append([]byte(nil), f.frame...)}
		}
		return false
	}
	w.idle()
	term := w.leader().Status().Term
	w.replicas[2].Deliver(old.from, old.frame)
	w.run(30 * time.Second)
	if s := w.leader().Status(); s.Term != term || !s.Asleep {
		t.Errorf("term %d, was %d; asleep: %t", s.Term, term, s.Asleep)
	}
}

func TestAShardDoesNotSleepWhileAVoterIsBehind(t *testing.T) {
	w := newWorld(t, 3)
	w.lose = func(f onTheWay) bool { m := raftMessage(f.frame); return f.to == 3 && len(m.GetEntries()) > 0 }
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	w.run(30 * time.Second)
	if w.leader().Status().Asleep {
		t.Error("it sleeps")
	}
}

func TestASleepingLeaderWhoseClockIsSetWrongHandsOver(t *testing.T) {
	w := newWorld(t, 3)
	w.idle()
	w.replicas[0].env.Clock = ahead{w.replicas[0].env.Clock}
	w.run(5 * time.Second)
	if w.leader() == w.replicas[0] {
		t.Error("it still leads")
	}
}

func TestASleepingLeaderThatIsToBeRemovedHandsOver(t *testing.T) {
	w := newWorld(t, 3)
	w.idle()
	for range 10 {
		w.replicas[0].ChangeMembers(MemberChange{Kind: RemoveMember, Member: 1}, func(error) {})
		w.run(time.Second)
	}
	if w.leader() == w.replicas[0] {
		t.Error("it still leads")
	}
}
