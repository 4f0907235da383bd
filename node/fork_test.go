package node

import (
	"fmt"
	"testing"
	"time"

	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk"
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

func (w *world) restartOn(id NodeID, d disk.Disk) *Replica {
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
				w.changeMembers(AddMember, MemberID(1).Next())
			}
			w.reconnect()
			r := w.replicas[0]
			wantForgottenSends(t, r)
			r.MarkSaved()
			if w.run(time.Second); r.Status().Forked || r.member != MemberID(1).Next() {
				t.Errorf("the saved replica was not deleted: %+v", r.Status())
			}
		})
	}
}

// The others repeat node 1's terms, because node 2 has an older disk, and propose no command in them.
func TestRemovedReplicaNoticesForkWithoutCommands(t *testing.T) {
	w := newWorld(t, 3)
	w.run(2 * time.Second) // for the format upgrade
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	older := copyDisk(t, w.replicas[1])
	w.isolate(3)
	for range 2 {
		w.elect(w.restartOn(1, w.replicas[0].env.Disk))
	}
	for range forgottenSends {
		w.do(w.leader(), sendTo("q", "forgotten"))
	}
	w.isolate(1)
	w.restartOn(1, copyDisk(t, w.replicas[0]))
	w.run(3 * w.restartOn(2, older).electionTimeout())
	w.changeMembers(RemoveMember, 1)
	w.reconnect()
	wantForgottenSends(t, w.replicas[0])
}
