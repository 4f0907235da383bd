package replica

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/wire"
)

func copyStore(t *testing.T, from disk.Store, role pebbledisk.Role) disk.Store {
	t.Helper()
	var b disk.Batch
	to := openTestStore(t, role)
	err := from.Scan(nil, []byte{0xff}, func(key, value []byte) bool {
		b.Set(key, value)
		return true
	})
	if err != nil || to.Apply(&b) != nil {
		t.Fatal("cannot copy the store")
	}
	return to
}

func copyDisk(t *testing.T, r *Replica) disk.Disk {
	return disk.Disk{Log: copyStore(t, r.env.Disk.Log, pebbledisk.Log), State: copyStore(t, r.env.Disk.State, pebbledisk.State)}
}

func (w *world) restartOn(id topology.NodeID, d disk.Disk) *Replica {
	w.replicas[id-1].env.Disk = d
	r := w.reconfigure(id, func(*Config) {})
	w.run(3 * r.cfg.Tick)
	return r
}

const forgottenSends = 5

// forkedWorld returns a cluster in which node 2 leads on an older copy of its disk, and has committed some other sends with node 3. Node 1
// has crashed with the only copy of the forgotten sends, and is still unreachable.
func forkedWorld(t *testing.T, otherSends int, truncated, sameTerm bool) *world {
	w := newWorld(t, 3)
	w.run(2 * time.Second) // for the format upgrade
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	w.do(w.leader(), &wire.DiscardRequest{QueueRef: refTo("q"), Messages: []wire.MessageRef{{Position: 1}}}) // it needs a prefetch

	// With a small MaxEntryBytes, each of these is a batch of the replay.
	for range 20 {
		w.do(w.leader(), sendTo("q", strings.Repeat("x", 3<<10)))
	}
	w.do(w.leader(), &wire.PurgeQueueRequest{QueueRef: refTo("q")})

	older := copyDisk(t, w.replicas[1])
	if w.isolate(3); sameTerm { // node 2 will forget this vote
		r := w.reconfigure(1, func(*Config) {})
		w.run(3 * r.cfg.Tick)
		w.elect(r)
	}
	for range forgottenSends {
		w.do(w.leader(), sendTo("q", "forgotten"))
	}
	w.isolate(1)
	w.restartOn(1, copyDisk(t, w.replicas[0]))
	w.restartOn(2, older)
	w.elect(w.replicas[1])
	for range otherSends {
		w.do(w.leader(), sendTo("q", "other"))
	}
	if r := w.leader(); truncated && r.log.TrimTo(r.applied.Index) != nil {
		t.Fatal("cannot truncate the log")
	}
	return w
}

func (w *world) reconnect() {
	w.lose = func(packet) bool { return false }
	w.run(time.Second)
}

func eachFork(t *testing.T, test func(*testing.T, *world)) {
	for _, otherSends := range []int{0, 2 * forgottenSends} {
		for _, truncated := range []bool{false, true} {
			t.Run(fmt.Sprintf("sends=%d,truncated=%t", otherSends, truncated), func(t *testing.T) {
				test(t, forkedWorld(t, otherSends, truncated, false))
				if otherSends > 0 { // until then, the leader's log is a prefix of the follower's
					test(t, forkedWorld(t, otherSends, truncated, true))
				}
			})
		}
	}
}

func TestForkedFollowerDoesNotCountTowardQuorum(t *testing.T) {
	eachFork(t, func(t *testing.T, w *world) {
		w.reconnect()
		w.isolate(3)
		send := submit(w.leader(), sendTo("q", "new"))
		if w.run(time.Second); send.ended && send.res.Err == nil {
			t.Error("a send was acknowledged with one copy")
		}
	})
}

func TestForkedFollowerKeepsEveryAcknowledgedSend(t *testing.T) {
	eachFork(t, func(t *testing.T, w *world) {
		w.reconnect()
		wantForgottenSends(t, w.replicas[0])
	})
}

func TestForkIsNoticedAfterASlowReplay(t *testing.T) {
	for _, removed := range []bool{false, true} {
		eachFork(t, func(t *testing.T, w *world) {
			if removed {
				w.changeMembers(RemoveMember, 1)
			}
			w.replicas[0].env.Disk.State = openTestStore(t, pebbledisk.State) // it crashed before its first checkpoint
			r, reads := w.reconfigure(1, func(*Config) {}), &heldReads{}
			r.background.disk = reads
			if w.reconnect(); len(*reads) == 0 {
				t.Fatal("the replay does not wait")
			}
			if match := w.leader().progressOf(r.member).Match; match > r.applied.Index {
				t.Errorf("the leader counts the forked log up to entry %d", match)
			}
			reads.release()
			w.run(3 * time.Second)
			wantForgottenSends(t, r)
		})
	}
}

func TestForkIsNoticedBetweenTheBatchesOfAReplay(t *testing.T) {
	for _, removed := range []bool{false, true} {
		eachFork(t, func(t *testing.T, w *world) {
			if removed {
				w.changeMembers(RemoveMember, 1)
			}
			w.replicas[0].env.Disk.State = openTestStore(t, pebbledisk.State)
			r := w.reconfigure(1, func(c *Config) { c.MaxEntryBytes = 16 << 10 })
			reads := &heldReads{}
			r.background.disk = reads
			w.reconnect() // it yields only once it has a leader

			r.background.disk = nil
			reads.release()
			w.run(5 * time.Second)
			if match := w.leader().progressOf(r.member).Match; match > 0 {
				t.Errorf("the leader counts the forked log up to entry %d", match)
			}
			wantForgottenSends(t, r)
		})
	}
}

// The leader has probed node 1 in vain, and omits large entries when it repeats that probe.
func TestForkIsNoticedAfterAnEmptyProbe(t *testing.T) {
	for _, sameTerm := range []bool{false, true} {
		t.Run(fmt.Sprintf("sameTerm=%t", sameTerm), func(t *testing.T) {
			w := forkedWorld(t, 2*forgottenSends, false, sameTerm)
			w.do(w.leader(), sendTo("q", strings.Repeat("x", 100<<10)))
			w.do(w.leader(), &wire.DeleteQueueRequest{QueueRef: refTo("q")})

			w.reconnect()
			r := w.replicas[0]
			if match := w.leader().progressOf(r.member).Match; match >= w.leader().lead.asLeader.first {
				t.Errorf("the leader counts the forked log up to entry %d", match)
			}
			wantForgottenSends(t, r)
		})
	}
}

// The frame is meant for node 1's previous process, and reaches the next one before its first Advance.
func TestForkIsNoticedBeforeTheReplayBegins(t *testing.T) {
	for _, removed := range []bool{false, true} {
		t.Run(fmt.Sprintf("removed=%t", removed), func(t *testing.T) {
			w := forkedWorld(t, 2*forgottenSends, true, false)
			if removed {
				w.changeMembers(RemoveMember, 1)
			}
			deliver := w.hold(func(p packet) bool { return p.to == 1 && (removed || p.kind() == frameChunk) })
			w.leader().service.announceLeader(1)
			w.run(time.Second)
			deliver()

			w.replicas[0].env.Disk.State = openTestStore(t, pebbledisk.State)
			r := w.reconfigure(1, func(*Config) {})
			reads := &heldReads{}
			r.background.disk = reads
			for _, p := range w.inFlight {
				r.Deliver(p.from, p.frame)
			}
			w.settle()

			r.background.disk = nil
			reads.release()
			w.run(5 * time.Second)
			wantForgottenSends(t, r)
		})
	}
}

// Both logs begin the term with raft's empty entry, and the leader's next one is too large for the same append.
func TestForkIsNoticedAfterAnAppendOfIdenticalEntries(t *testing.T) {
	w := forkedWorld(t, 0, false, true)
	w.do(w.leader(), sendTo("q", strings.Repeat("x", wire.MaxMessageBytes)))
	for range 2 * forgottenSends {
		w.do(w.leader(), sendTo("q", "other"))
	}
	w.do(w.leader(), &wire.DeleteQueueRequest{QueueRef: refTo("q")})

	w.reconnect()
	wantForgottenSends(t, w.replicas[0])
}

// The leader of a later term finds that node 1's last entry has the same term as its own, and sends only the entries after it.
func TestForkIsNoticedInAnEarlierTermWithTwoLeaders(t *testing.T) {
	w := forkedWorld(t, 2*forgottenSends, false, true)
	w.elect(w.restartOn(2, w.replicas[1].env.Disk))
	w.do(w.leader(), &wire.DeleteQueueRequest{QueueRef: refTo("q")})

	w.reconnect()
	wantForgottenSends(t, w.replicas[0])
}

// Both leaders of the term wrote the same number of entries, so the later term continues node 1's log without a conflict.
func TestForkIsNoticedWhereTwoLeadersOfATermEndAtTheSameIndex(t *testing.T) {
	w := forkedWorld(t, 0, false, true)
	for w.leader().log.Last() < w.replicas[0].log.Last() {
		w.do(w.leader(), sendTo("q", "other"))
	}
	w.elect(w.restartOn(2, w.replicas[1].env.Disk))
	w.do(w.leader(), &wire.DeleteQueueRequest{QueueRef: refTo("q")})

	w.reconnect()
	wantForgottenSends(t, w.replicas[0])
}

// forgetCommit restarts node 1 as if it had not learned that any entry of its last term is committed. Its log ends without a command.
func (w *world) forgetCommit() *Replica {
	r := w.replicas[0]
	term, commit := r.applied.Term, r.applied.Index
	for own := term; own == term; own, _ = r.log.Term(commit) {
		commit--
	}

	var b disk.Batch
	r.log.Append(&b, []*raftpb.Entry{{Index: new(r.log.Last() + 1), Term: &term}})
	r.log.SetHardState(&b, &raftpb.HardState{Term: &term, Vote: r.log.HardState().Vote, Commit: &commit})
	if err := r.env.Disk.Log.Apply(&b); err != nil {
		w.t.Fatal(err)
	}
	return w.restartOn(1, disk.Disk{Log: r.env.Disk.Log, State: openTestStore(w.t, pebbledisk.State)})
}

func TestForkOfUncommittedEntriesIsSavedWhole(t *testing.T) {
	for _, by := range []string{"append", "snapshot", "removal"} {
		t.Run(by, func(t *testing.T) {
			w := forkedWorld(t, 2*forgottenSends, by == "snapshot", true)
			if by == "removal" {
				w.changeMembers(RemoveMember, 1)
			}
			r := w.forgetCommit()
			r.lastAtOpen = r.applied.Index // the entries have arrived since its start

			w.reconnect()
			w.run(3 * time.Second)
			wantForgottenSends(t, r)
		})
	}
}

func TestForkedLeaderAcknowledgesNoProposal(t *testing.T) {
	w := newWorld(t, 3)
	w.run(2 * time.Second) // for the format upgrade
	r := w.leader()
	w.do(r, &wire.CreateQueueRequest{QueueName: "q"})
	older := copyDisk(t, w.replicas[1])
	w.isolate(3)
	for range forgottenSends - 1 {
		w.do(r, sendTo("q", "forgotten"))
	}

	w.isolate(1)
	w.restartOn(2, older)
	w.elect(w.replicas[2])
	send := submit(r, sendTo("q", "saved, but not stored"))
	w.settle()

	w.lose = func(p packet) bool { return p.from+p.to == 1+2 } // node 1 would expose the older disk
	w.run(time.Second)
	wantForgottenSends(t, r)
	if !send.ended || send.res.Err == nil {
		t.Errorf("the send has ended: %t, with %+v", send.ended, send.res)
	}
}

func wantForgottenSends(t *testing.T, r *Replica) {
	t.Helper()
	if total, _ := r.Total(); !r.Status().Forked || total.Visible != forgottenSends {
		t.Errorf("forked: %t, with %d messages", r.Status().Forked, total.Visible)
	}
}

func TestRemovedForkedReplicaIsDeletedOnlyOnceSaved(t *testing.T) {
	for _, addedAgain := range []bool{false, true} {
		eachFork(t, func(t *testing.T, w *world) {
			if w.changeMembers(RemoveMember, 1); addedAgain {
				w.changeMembers(AddMember, topology.MemberID(1).Next())
			}
			w.reconnect()
			r := w.replicas[0]
			wantForgottenSends(t, r)
			r.MarkSaved()
			if w.run(time.Second); r.Status().Forked || r.member != topology.MemberID(1).Next() {
				t.Errorf("the saved replica was not deleted: %+v", r.Status())
			}
		})
	}
}

// The others repeat node 1's terms, because node 2 has an older disk, and propose no command in them.
func TestRemovedReplicaNoticesForkWithoutCommands(t *testing.T) {
	w := forgottenTermsWorld(t, 2)
	w.changeMembers(RemoveMember, 1)
	w.reconnect()
	wantForgottenSends(t, w.replicas[0])
}

// forgottenTermsWorld is like forkedWorld, but node 2 has also forgotten some elections of node 1.
func forgottenTermsWorld(t *testing.T, elections int) *world {
	w := newWorld(t, 3)
	w.run(2 * time.Second) // for the format upgrade
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	older := copyDisk(t, w.replicas[1])
	w.isolate(3)
	for range elections {
		w.elect(w.restartOn(1, w.replicas[0].env.Disk))
	}
	for range forgottenSends {
		w.do(w.leader(), sendTo("q", "forgotten"))
	}
	w.isolate(1)
	w.restartOn(1, copyDisk(t, w.replicas[0]))
	w.run(3 * w.restartOn(2, older).electionTimeout())
	return w
}

func TestRemovedReplicaNoticesForkOfLeaderInEarlierTerm(t *testing.T) {
	w := forgottenTermsWorld(t, 6)
	w.changeMembers(RemoveMember, 1)
	w.lose = func(p packet) bool { return p.from == 1 } // its term would depose the leader
	leader, r := w.leader(), w.replicas[0]
	if leader.applied.Term >= r.applied.Term {
		t.Fatalf("the leader has reached term %d", leader.applied.Term)
	}
	leader.service.announceLeader(1)
	w.run(2 * r.cfg.Tick)
	wantForgottenSends(t, r)
}

// unscannable is a store whose scans fail.
type unscannable struct{ disk.Store }

func (unscannable) Scan(_, _ []byte, _ func(key, value []byte) bool) error { return disk.ErrIO }

// mayFailHost is the host of a replica that is expected to fail.
type mayFailHost struct{ stubEnv }

func (mayFailHost) Fail(topology.ShardID, error) {}

func TestUnreadableHistoryDeletesNoReplica(t *testing.T) {
	for _, id := range []topology.NodeID{1, 2} { // the removed replica, or its leader
		w := forkedWorld(t, 0, false, false)
		w.changeMembers(RemoveMember, 1)
		broken, r := w.replicas[id-1], w.replicas[0]
		broken.Save()
		*broken.state = *store.NewState(unscannable{broken.env.Disk.State}, 0, broken.state.Generation())
		broken.env.Host, w.lose = mayFailHost{}, func(packet) bool { return false }
		w.leader().service.announceLeader(1)
		if id == 2 && len(w.inFlight) > 0 {
			t.Error("the leader has sent an incomplete history")
		}
		if w.settle(); !errors.Is(broken.failed, disk.ErrIO) || !r.log.Meta().Member.IsFirst() {
			t.Errorf("node %d failed with %v, and the removed replica's log is %+v", id, broken.failed, r.log.Meta())
		}
	}
}

// wantStoppedForked compares node 1's stores with the leader: both, and each as if the other were lost.
func wantStoppedForked(t *testing.T, w *world, want bool) {
	t.Helper()
	w.replicas[0].Save()
	d, lost := w.replicas[0].env.Disk, openTestStore(t, pebbledisk.State)
	for name, d := range map[string]disk.Disk{"both": d, "log": {Log: d.Log, State: lost}, "state": {Log: lost, State: d.State}} {
		own, err := store.ReadLineage(d.Log, d.State, 0, codec.NewestFormat, false)
		if got := own.Contradicts(w.leader().Lineage()); err != nil || got != want || own.Index <= 1 {
			t.Errorf("%s: forked at entry %d: %t, error %v", name, own.Index, got, err)
		}
	}
}

func TestStoppedReplicaShowsForkInEitherStore(t *testing.T) {
	eachFork(t, func(t *testing.T, w *world) { wantStoppedForked(t, w, true) })
}

func TestOverwrittenProposalIsNoFork(t *testing.T) {
	w := newWorld(t, 3)
	w.run(2 * time.Second) // for the format upgrade
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	w.isolate(1)
	submit(w.leader(), sendTo("q", "never acknowledged"))
	w.settle()
	w.restartOn(1, w.replicas[0].env.Disk)
	w.elect(w.replicas[1])
	wantStoppedForked(t, w, false)
}

// The commit index is stored only with the next write.
func TestStoppedLogShowsForkOfItsLastSend(t *testing.T) {
	w := newWorld(t, 3)
	w.run(2 * time.Second) // for the format upgrade
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	older := copyDisk(t, w.replicas[1])
	w.isolate(3)
	w.do(w.leader(), sendTo("q", "forgotten"))
	w.isolate(1)
	stopped := copyDisk(t, w.replicas[0])
	w.restartOn(1, w.replicas[0].env.Disk)
	w.elect(w.restartOn(2, older))
	own, err := store.ReadLineage(stopped.Log, openTestStore(t, pebbledisk.State), 0, codec.NewestFormat, true)
	if err != nil || !own.Contradicts(w.leader().Lineage()) {
		t.Errorf("no fork up to entry %d, error %v", own.Index, err)
	}
}

// Nodes 1 and 2 can commit nothing. A leader would hide that from the operator and from a recovery.
func TestForkedFollowerSupportsNoLeader(t *testing.T) {
	w := forkedWorld(t, 0, false, false)
	w.reconnect()
	w.isolate(3)
	leader := w.leader()
	term := leader.lead.term

	w.run(10 * leader.electionTimeout())
	if leader.lead.leading || leader.lead.term != term {
		t.Errorf("node 2 leads: %t, in term %d after term %d", leader.lead.leading, leader.lead.term, term)
	}
}
