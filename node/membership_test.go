package node

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

// Node 2 was removed. Node 1 asks it for its vote, as one that has restarted and does not know that the removal is committed.
func TestARemovedNodeTellsAMemberWhatIsCommitted(t *testing.T) {
	w := newWorld(t, 2)
	member, removed := w.replicas[0], w.replicas[1]
	ahead := removed.raft.BasicStatus().GetTerm() + 1
	before := removed.log.Last()
	member.ChangeMembers(MemberChange{Kind: RemoveMember, Member: 2}, func(err error) {
		if err != nil {
			t.Error(err)
		}
	})
	w.settle()
	if !removed.Status().Removed || removed.log.Last() <= before {
		t.Fatalf("node 2 is not removed: %+v", removed.Status())
	}
	ask := func(kind raftpb.MessageType, last, term uint64) (said []*raftpb.Message) {
		w.line = nil
		removed.Deliver(1, raftFrame(t, &raftpb.Message{
			Type: kind.Enum(), From: new(uint64(1)), To: new(uint64(2)), Term: &ahead, Index: &last, LogTerm: &term,
		}))
		removed.Advance()
		for _, f := range w.line {
			if m := raftMessage(f.frame); m != nil && m.GetType() == raftpb.MsgApp {
				said = append(said, m)
			}
		}
		return said
	}
	term := ahead - 1
	said := ask(raftpb.MsgPreVote, before, term)
	if len(said) != 1 || said[0].GetCommit() != before || said[0].GetIndex() != before || said[0].GetTerm() != term {
		t.Errorf("asked by one whose last entry is %d it says %v, want that this is committed", before, said)
	}
	for _, c := range []struct {
		name       string
		kind       raftpb.MessageType
		last, term uint64
	}{
		{"it would vote for one that lacks nothing", raftpb.MsgPreVote, removed.log.Last(), term},
		{"the election is under way", raftpb.MsgVote, before, term},
	} {
		if said := ask(c.kind, c.last, c.term); len(said) > 0 {
			t.Errorf("%s: it says %v, want nothing", c.name, said)
		}
	}
}

// Node 3 has an entry of node 1 on its disk, and in memory another one in its place, of node 2.
func TestAMemberDoesNotBelieveOneWhoseLogDiffers(t *testing.T) {
	w := newWorld(t, 3)
	member := w.replicas[2]
	term, last := member.raft.BasicStatus().GetTerm(), member.log.Last()
	next := last + 1
	hear := func(m *raftpb.Message) {
		m.To = new(uint64(3))
		member.Deliver(NodeID(m.GetFrom()), raftFrame(t, m))
		member.Advance()
		member.Advance()
	}
	appends := func(from, leads uint64) {
		last, before := last, term
		hear(&raftpb.Message{
			Type: raftpb.MsgApp.Enum(), From: &from, Term: &leads, Index: &last, LogTerm: &before,
			Entries: []*raftpb.Entry{{Index: &next, Term: &leads}},
		})
	}
	appends(1, term)
	if member.log.Last() != next {
		t.Fatalf("the disk has entries up to %d, want %d", member.log.Last(), next)
	}
	member.hang()
	appends(2, term+1)
	if err := member.raft.ForgetLeader(); err != nil {
		t.Fatal(err)
	}
	hear(&raftpb.Message{
		Type: raftpb.MsgPreVote.Enum(), From: new(uint64(1)), Term: new(term + 2), Index: &next, LogTerm: &term, Commit: &next,
	})
	if committed := member.raft.BasicStatus().GetCommit(); committed != last {
		t.Errorf("node 3 takes %d entries for committed, want %d", committed, last)
	}
}
