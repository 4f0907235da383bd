package replica

import (
	"strings"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/topology"
	"sqsd/wire"
)

// Node 2 was removed. Node 1 requests its vote, as it would after restarting without knowing that the removal is committed.
func TestShareCommittedFromRemovedNode(t *testing.T) {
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
	ask := func(kind raftpb.MessageType, last, term uint64) (sent []*raftpb.Message) {
		w.inFlight = nil
		removed.Deliver(1, raftFrame(t, &raftpb.Message{
			Type: kind.Enum(), From: new(uint64(1)), To: new(uint64(2)), Term: &ahead, Index: &last, LogTerm: &term,
		}))
		removed.Advance()
		for _, f := range w.inFlight {
			if m := raftMessage(f.frame); m != nil && m.GetType() == raftpb.MsgApp {
				sent = append(sent, m)
			}
		}
		return sent
	}
	term := ahead - 1
	sent := ask(raftpb.MsgPreVote, before, term)
	if len(sent) != 1 || sent[0].GetCommit() != before || sent[0].GetIndex() != before || sent[0].GetTerm() != term {
		t.Errorf("pre-vote with last index %d: sent %v, want one append that commits that index", before, sent)
	}
	for _, c := range []struct {
		name       string
		kind       raftpb.MessageType
		last, term uint64
	}{
		{"up-to-date candidate", raftpb.MsgPreVote, removed.log.Last(), term},
		{"vote instead of pre-vote", raftpb.MsgVote, before, term},
	} {
		if sent := ask(c.kind, c.last, c.term); len(sent) > 0 {
			t.Errorf("%s: sent %v, want no append", c.name, sent)
		}
	}
}

// Node 3 has an entry from node 1 on disk, which an unsynced entry from node 2 has replaced. Node 1's commit index must not commit the
// replacement.
func TestShareCommittedRequiresMatchingLog(t *testing.T) {
	w := newWorld(t, 3)
	member := w.replicas[2]
	term, last := member.raft.BasicStatus().GetTerm(), member.log.Last()
	next := last + 1
	deliver := func(m *raftpb.Message) {
		m.To = new(uint64(3))
		member.Deliver(topology.NodeID(m.GetFrom()), raftFrame(t, m))
		member.Advance()
		member.Advance()
	}
	appends := func(from, leads uint64) {
		last, before := last, term
		deliver(&raftpb.Message{
			Type: raftpb.MsgApp.Enum(), From: &from, Term: &leads, Index: &last, LogTerm: &before,
			Entries: []*raftpb.Entry{{Index: &next, Term: &leads}},
		})
	}
	appends(1, term)
	if member.log.Last() != next {
		t.Fatalf("last durable index = %d, want %d", member.log.Last(), next)
	}
	member.stallDisk()
	appends(2, term+1)
	if err := member.raft.ForgetLeader(); err != nil {
		t.Fatal(err)
	}
	deliver(&raftpb.Message{
		Type: raftpb.MsgPreVote.Enum(), From: new(uint64(1)), Term: new(term + 2), Index: &next, LogTerm: &term, Commit: &next,
	})
	if committed := member.raft.BasicStatus().GetCommit(); committed != last {
		t.Errorf("commit index of node 3 = %d, want %d", committed, last)
	}
}

// Node 5 learns from a pre-vote that an entry is committed. A deposed leader's append, which lacks that entry, arrives afterwards.
func TestSharedCommitIndexCausesNoFork(t *testing.T) {
	w := newWorld(t, 5)
	w.run(2 * time.Second) // for the format upgrade
	first, deposed, candidate, witness := w.replicas[0], w.replicas[1], w.replicas[3], w.replicas[4]
	w.do(first, &wire.CreateQueueRequest{QueueName: "q"})
	isAppend := func(p packet) bool { return raftMessage(p.frame).GetType() == raftpb.MsgApp }

	// Only node 5 gets the entry, which is too large to share an append.
	w.lose = func(p packet) bool { return p.to != 5 }
	submit(first, sendTo("q", strings.Repeat("x", wire.MaxMessageBytes)))
	w.settle()
	index := witness.log.Last()

	// Node 2 is elected without it.
	var delayed []packet
	w.lose = func(p packet) bool {
		if p.from == 2 && p.to == 5 && isAppend(p) {
			delayed = append(delayed, p)
		}
		return p.from == 1 || p.to == 5 || isAppend(p)
	}
	for _, r := range w.replicas {
		_ = r.raft.ForgetLeader()
	}
	_ = deposed.raft.Campaign()
	w.run(2 * first.cfg.Tick)

	// Node 1 commits the entry in its next term. Node 4 learns that, but gets no entry of that term.
	w.lose = func(p packet) bool {
		if p.to == 4 && isAppend(p) {
			return first.applied.Index < index || candidate.log.Last() == index
		}
		return p.to == 5 || (p.from == 2 && deposed.lead.leading)
	}
	w.elect(first)
	w.run(5 * first.cfg.Tick)

	w.lose = func(p packet) bool { return p.from != 4 || p.to != 5 }
	_ = candidate.raft.Campaign()
	w.settle()
	if witness.applied.Index != index || len(delayed) == 0 {
		t.Fatalf("node 5 has applied entry %d, want %d; %d appends are delayed", witness.applied.Index, index, len(delayed))
	}

	witness.Deliver(2, delayed[0].frame)
	w.settle()
	if witness.Status().Forked {
		t.Error("node 5 takes a deposed leader's entry for a fork")
	}
}
