package replica

import (
	"math"
	"strings"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/topology"
	"sqsd/wire"
)

// absence is a cluster with 40 KB of messages, half of which node 3 has missed. Snapshots are throttled to one message per second.
type absence struct {
	*world
	spare uint64
	left  uint64 // the last entry of node 3
}

func newAbsence(t *testing.T) *absence {
	a := &absence{spare: math.MaxInt64}
	a.world = newConfiguredWorld(t, 3, func(c *Config) {
		c.CheckpointBytes, c.KeepBytes, c.SnapshotChunkBytes = 2000, 0, 1000
		c.Throttle, c.DiskSpace = func(int) time.Duration { return time.Second }, func() (uint64, uint64) { return a.spare, 0 }
	})
	a.do(a.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	a.send(20)
	a.left, a.lose = a.leader().applied.Index, func(p packet) bool { return p.from == 3 || p.to == 3 }
	a.send(20)
	return a
}

func (a *absence) send(messages int) {
	for range messages {
		a.do(a.leader(), sendTo("q", strings.Repeat("m", 1000)))
	}
	a.run(time.Second)
}

func (a *absence) end() {
	a.lose = func(packet) bool { return false }
	a.run(2 * time.Second)
}

func (a *absence) wantRetained(want bool) {
	a.t.Helper()
	for _, r := range a.replicas[:2] {
		if start := r.log.Meta().Index; (start <= a.left) != want {
			a.t.Fatalf("the log of node %d begins after entry %d, and node 3 left at entry %d", r.cfg.Node, start, a.left)
		}
	}
}

// endWithSnapshot lets node 3 return after a lack of disk space has released the log.
func (a *absence) endWithSnapshot() {
	a.spare = 10_000
	a.run(time.Second)
	a.wantRetained(false)
	a.spare = math.MaxInt64
	a.end()
}

func TestIdleShardReleasesTheLogOnceTheMemberHasCaughtUp(t *testing.T) {
	a := newAbsence(t)
	a.wantRetained(true)
	a.end()
	a.wantRetained(false)
}

func TestRestartedReplicasKeepTheRetainedLog(t *testing.T) {
	a := newAbsence(t)
	for id := range topology.NodeID(2) {
		a.reconfigure(id+1, func(*Config) {})
	}
	a.run(10 * time.Second)
	a.send(5)
	a.wantRetained(true)
}

// newThrottledReplay returns a cluster in which node 3 needs hours to replay the log.
func newThrottledReplay(t *testing.T) *world {
	w := newConfiguredWorld(t, 3, func(c *Config) {
		c.CheckpointBytes, c.Throttle = 1<<20, func(int) time.Duration { return time.Hour }
	})
	leader := w.leader()
	isolate := func(id topology.NodeID) { w.lose = func(p packet) bool { return p.from == id || p.to == id } }
	w.do(leader, &wire.CreateQueueRequest{QueueName: "q"})
	isolate(3)
	for range 30 {
		w.do(leader, sendTo("q", strings.Repeat("m", 1e6)))
	}
	isolate(0)
	for range 50 { // ticks must pass during the replay
		w.now += leader.cfg.Tick / 2
		w.round()
	}
	if w.replicas[2].applied.Index == leader.applied.Index {
		t.Fatal("node 3 has caught up in spite of the throttle")
	}
	return w
}

func TestCatchUpIsThrottledUntilTheQuorumNeedsIt(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for source, begin := range map[string]func(*testing.T) *world{
		"log":      newThrottledReplay,
		"snapshot": func(t *testing.T) *world { a := newAbsence(t); a.endWithSnapshot(); return a.world },
	} {
		t.Run(source+", silent voter", func(t *testing.T) {
			w := begin(t)
			w.isolate(2)
			if w.run(2 * time.Second); w.replicas[2].applied.Index != w.leader().applied.Index {
				t.Error("node 3 has not caught up, although the quorum needs it")
			}
		})
		t.Run(source+", voter with a stalled disk", func(t *testing.T) {
			w := begin(t)
			w.replicas[1].stallDisk()
			send := submit(w.leader(), sendTo("q", "m"))
			if w.run(2 * time.Second); !send.ended || send.res.Err != nil {
				t.Errorf("the send has ended: %t, with %v", send.ended, send.res.Err)
			}
		})
	}
}

func TestStatusReportsTheProgressOfASnapshot(t *testing.T) {
	a := newAbsence(t)
	a.endWithSnapshot()
	a.run(18 * time.Second)
	c := a.leader().Status().Lags[1].CatchUp
	if c == nil || !c.Snapshot || c.Done < 15_000 || c.Remaining < 15_000 || c.Rate < 700 || c.Rate > 1400 ||
		c.Seconds < 15 || c.Seconds > 35 {
		t.Errorf("halfway through 40 KB at 1 KB/s, the catch-up is %+v", c)
	}
	if a.run(30 * time.Second); a.leader().Status().Lags[1].CatchUp != nil {
		t.Error("the catch-up is still reported after its end")
	}
}

// newUninstalledSnapshot returns a cluster in which node 3 has acknowledged a whole snapshot, but its stalled log has yet to record that.
func newUninstalledSnapshot(t *testing.T) *absence {
	a := newAbsence(t)
	a.endWithSnapshot()
	a.replicas[2].stallDisk()
	for a.leader().outgoingTo(3) != nil {
		if a.run(time.Second); a.now > time.Hour {
			t.Fatal("the snapshot does not end")
		}
	}
	return a
}

func TestLateRejectionDoesNotRepeatASnapshot(t *testing.T) {
	a := newUninstalledSnapshot(t)
	leader := a.leader()
	leader.Deliver(3, raftFrame(t, &raftpb.Message{
		Type: raftpb.MsgAppResp.Enum(), From: new(uint64(3)), To: new(uint64(1)), Term: new(leader.lead.term),
		Index: new(leader.peer(3).has), Reject: new(true), RejectHint: &a.left,
	}))
	if leader.Advance(); leader.outgoingTo(3) != nil {
		t.Error("the leader sends another snapshot")
	}
}

func TestHeldAcknowledgementDoesNotRepeatASnapshot(t *testing.T) {
	a := newUninstalledSnapshot(t)
	leader := a.leader()
	leader.catchUps[3].throttle.Hold(&raftpb.Message{
		Type: raftpb.MsgAppResp.Enum(), From: new(uint64(3)), To: new(uint64(1)), Term: new(leader.lead.term), Index: new(a.left + 1),
	})
	if leader.Advance(); leader.outgoingTo(3) != nil {
		t.Error("the leader sends another snapshot")
	}
}

func TestSnapshotIsRepeatedIfARestartPreventsItsInstallation(t *testing.T) {
	a := newUninstalledSnapshot(t)
	a.replicas[2].env.Disk.Log = a.replicas[2].env.Disk.Log.(stalledStore).Store
	a.reconfigure(3, func(*Config) {})
	if a.run(time.Second); a.leader().outgoingTo(3) == nil {
		t.Error("the leader does not send another snapshot")
	}
}

func TestLeaderBalancingWaitsForASnapshot(t *testing.T) {
	a := newAbsence(t)
	a.replicas[0].Drain(true)
	a.endWithSnapshot()
	a.replicas[0].Drain(false)
	if a.run(20 * time.Second); a.leader().cfg.Node != 2 {
		t.Error("node 2 gave up leadership during its snapshot")
	}
	if a.run(30 * time.Second); a.leader().cfg.Node != 1 {
		t.Error("the preferred node does not lead after the snapshot")
	}
}

func TestSnapshotBypassesTheThrottleBeforeItsLogOutgrowsTheDisk(t *testing.T) {
	a := newAbsence(t)
	a.endWithSnapshot()
	a.spare = 30_000
	if a.send(10); a.replicas[2].applied.Index != a.leader().applied.Index {
		t.Error("node 3 has not caught up")
	}
}

func TestSnapshotIsReportedBlockedOnlyIfDroppingStateWouldMakeItFit(t *testing.T) {
	r := newWorld(t, 3).replicas[2]
	r.cfg.StateSize = func(_, _ []byte) uint64 { return 900 }
	r.cfg.DiskSpace = func() (free, reserve uint64) { return 70, 80 }
	for offer, want := range map[snapshotOffer]bool{
		{99, 20, true}: false, {99, 910, true}: true, {99, 930, true}: false, {r.applied.Index, 910, true}: false,
	} {
		if r.lead.asFollower.offer = offer; r.Status().BlocksSnapshot != want {
			t.Errorf("%+v: blocked %t, want %t", offer, !want, want)
		}
	}
}

func TestPositionsKeepTheirEncoding(t *testing.T) {
	r := &Replica{members: topology.Members{Voters: []topology.NodeID{1, 2}},
		peers: map[topology.NodeID]*peerState{1: {has: 300}, 2: {has: 7}}}
	if got, want := string(r.appendPositions(nil)), "\xf2\x3e\x05\x01\xac\x02\x02\x07"; got != want {
		t.Errorf("got %x, want %x", got, want)
	}
}

func FuzzPositions(f *testing.F) {
	f.Add([]byte("\xf2\x3e\x05\x01\xac\x02\x03\x07"))
	f.Fuzz(func(t *testing.T, fields []byte) {
		r, m := &Replica{members: topology.Members{Voters: []topology.NodeID{1}}, peers: map[topology.NodeID]*peerState{}}, &raftpb.Message{}
		m.ProtoReflect().SetUnknown(fields)
		if r.notePositions(m); len(r.peers) > 1 {
			t.Errorf("%d peers have a position, but the shard has one member", len(r.peers))
		}
	})
}
