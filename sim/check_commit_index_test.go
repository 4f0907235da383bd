package sim

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/model"
	"sqsd/sim/internal/engine"
)

func TestWhatIsCalledCommittedIsHeldByAMajority(t *testing.T) {
	s := newScenario(t, 3, 1, 1<<20, 4096)
	last := uint64(len(s.observer.entries[0])) - 1
	say := func(kind raftpb.MessageType, from, index, commit uint64) *model.Violation {
		return engine.Catch(func() {
			s.network.checkCommitIndex(s.processes[from-1].id, 0, raftHeader{kind: kind, term: 9, index: index, commit: commit})
		})
	}
	if v := say(raftpb.MsgHeartbeat, 1, 0, last); v != nil {
		t.Errorf("of an entry that was applied: %v", v)
	}
	if v := say(raftpb.MsgHeartbeat, 1, 0, last+1); v == nil || v.Guarantee != model.Durable {
		t.Errorf("of an entry that nobody has: %v", v)
	}
	say(raftpb.MsgAppResp, 2, last+1, 0)
	if v := say(raftpb.MsgApp, 1, last, last+1); v != nil {
		t.Errorf("of an entry that another one has: %v", v)
	}
	if v := say(raftpb.MsgApp, 1, last, last+2); v == nil {
		t.Error("one has an entry, and so the next one counts")
	}
}

func TestAnIndexHasOneCommittedEntry(t *testing.T) {
	w := newWorld(quietPlan(1, 3), Options{})
	first, second := &replicaObserver{world: w, process: w.processes[0]}, &replicaObserver{world: w, process: w.processes[1]}
	first.Committed(0, 7, 2)
	if v := engine.Catch(func() { second.Committed(0, 7, 2) }); v != nil {
		t.Errorf("the same entry: %v", v)
	}
	if v := engine.Catch(func() { second.Committed(0, 7, 3) }); v == nil || v.Guarantee != model.Durable {
		t.Errorf("an entry of another term: %v", v)
	}
}
