package replica

import (
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/wire"
)

const olderFormat = codec.ServedFormat - 1

// newOlderWorld returns a cluster whose nodes announce a format that this release does not serve. Node 1 has just stored a message in it.
func newOlderWorld(t *testing.T, nodes int, format codec.Format) *world {
	w := openWorld(t, nodes, func(*Config) {})
	for _, r := range w.replicas {
		r.cfg.Format = format
	}
	w.run(3 * DefaultConfig().Tick)

	leader := w.replicas[0]
	w.campaign(leader)
	for _, commands := range [][]wire.Request{nil, {&wire.CreateQueueRequest{QueueName: "q"}, sendTo("q", "a")}} {
		header := store.EntryHeader{Format: format, Proposer: 1, Boot: leader.boot, Seq: 1, Count: len(commands)}
		header.Stamp = queue.Stamp{Time: leader.now(), Limits: queue.DefaultLimits()}
		data := codec.Append(nil, &header)
		for _, c := range commands {
			data = codec.AppendBytes(data, queue.AppendCommand(nil, c))
		}
		if err := leader.raft.Propose(data); err != nil {
			t.Fatal(err)
		}
		p := &leader.service.proposer
		p.inFlight = append(p.inFlight, ownEntry{term: leader.lead.term})
	}
	w.settle()
	return w
}

func (w *world) upgrade(ids ...topology.NodeID) {
	for _, id := range ids {
		w.replicas[id-1].cfg.Format = codec.NewestFormat
	}
}

func (w *world) wantFormat(want codec.Format) {
	w.t.Helper()
	if got := w.replicas[0].Status().Format; got != want {
		w.t.Errorf("the shard has format %d, want %d", got, want)
	}
}

func TestQuorumUpgradesOldDataToServedFormat(t *testing.T) {
	w := newOlderWorld(t, 3, olderFormat)
	w.upgrade(1, 2)
	w.isolate(3)
	w.run(time.Second)

	w.wantFormat(codec.ServedFormat)
	if got := w.receiveNow(30); !slices.Equal(got, []string{"a"}) {
		t.Errorf("received %q", got)
	}
}

func TestSoleVoterUpgradesOldDataOnlyWithMajorityOfNodes(t *testing.T) {
	w, hasMajority := newOlderWorld(t, 1, olderFormat), false
	c := &w.replicas[0].cfg
	c.KnownNodes = func() []topology.NodeID { return []topology.NodeID{1, 2, 3} }
	c.ClusterFormat = func() codec.Format { return olderFormat }
	c.MajorityIsUpgraded = func() bool { return hasMajority }
	w.upgrade(1)
	w.run(time.Second)
	w.wantFormat(olderFormat)

	hasMajority = true
	w.run(time.Second)
	w.wantFormat(codec.ServedFormat)
}

func TestLeaderYieldsToOlderRelease(t *testing.T) {
	w, offered := newOlderWorld(t, 3, olderFormat), false
	w.upgrade(1)
	last := w.replicas[0].log.Last()
	w.lose = func(p packet) bool {
		offered = offered || (p.from == 1 && raftMessage(p.frame).GetType() == raftpb.MsgTimeoutNow)
		return false
	}
	w.run(5 * DefaultConfig().Tick)

	if appended := w.replicas[0].log.Last() - last; !offered || appended != 0 {
		t.Errorf("leadership was offered: %t; the log has %d new entries", offered, appended)
	}
}

func TestFollowerOfOlderReleaseDeclinesLeadership(t *testing.T) {
	w := newOlderWorld(t, 3, olderFormat)
	w.upgrade(2)
	w.replicas[0].transferLeadershipTo(2)
	w.run(5 * DefaultConfig().Tick)
	if leader := w.replicas[1].Status().Leader; leader != 1 {
		t.Errorf("node %d is the leader", leader)
	}
}

func TestOverdueUpgradeRejectsCallsSoon(t *testing.T) {
	w := newOlderWorld(t, 3, olderFormat)
	w.upgrade(2)
	w.run(3 * w.replicas[1].electionTimeout())

	call := submit(w.replicas[1], sendTo("q", "b"))
	if w.run(time.Second); call.res.Err.Reason() != wire.ReasonNeedsUpgrade {
		t.Errorf("the send got %+v", call.res)
	}
}

func TestNodeBesideOlderReleaseSaysWhatToDo(t *testing.T) {
	w := newOlderWorld(t, 3, olderFormat)
	w.upgrade(2)
	call := submit(w.replicas[1], sendTo("q", "b"))
	w.run(2 * DefaultConfig().CallTimeout)

	if call.res.Err.Reason() != wire.ReasonNeedsUpgrade {
		t.Errorf("the send got %+v", call.res)
	}
	saysSo := func(s string) bool { return strings.HasPrefix(s, "node 2: ") && strings.Contains(s, "stop all nodes") }
	if !slices.ContainsFunc(w.warnings, saysSo) {
		t.Errorf("the warnings are %q", w.warnings)
	}
}

func TestUpgradeAtStartupWithClockAheadExpiresNothing(t *testing.T) {
	for from := codec.OldestFormat; from < codec.ServedFormat; from++ {
		w := newOlderWorld(t, 1, from)
		w.upgrade(1)
		w.clockJump = 5 * 24 * time.Hour
		w.restart()
		if got := w.receiveNow(30); len(got) != 1 || len(w.warnings) != 1 {
			t.Errorf("from format %d: received %q, with warnings %q", from, got, w.warnings)
		}
	}
}

// convertibleLog records the permission to change its layout.
type convertibleLog struct {
	disk.Store
	mayConvert bool
}

func (l *convertibleLog) Upgrade() { l.mayConvert = true }

func TestLogKeepsItsLayoutUntilTheUpgradeRulesOutARollback(t *testing.T) {
	w := newOlderWorld(t, 3, olderFormat)
	r := w.replicas[0]
	log := &convertibleLog{Store: r.env.Disk.Log}
	r.env.Disk.Log = log
	r.upgradeLog() // as at a start
	if log.mayConvert {
		t.Fatalf("the log may be converted in format %d", olderFormat)
	}

	w.upgrade(1, 2, 3)
	w.run(time.Second)
	if !log.mayConvert {
		t.Errorf("the log may not be converted in format %d", r.Status().Format)
	}
}
