package salvage

import (
	"errors"
	"io"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/backup"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/wire"
)

// saved returns the stores of a stopped server that has one queue, q.
func saved(t *testing.T) disk.Disk {
	s, d := &server{t: t}, disk.Disk{Log: newStore(), State: newStore()}
	s.open(singleNodeConfig(), d, 1_000_000)
	do(t, s.r, &wire.CreateQueueRequest{QueueName: "q"})
	s.r.Save()
	return d
}

func TestReadSavedStateWithoutLog(t *testing.T) {
	m, _, err := Read(singleNodeConfig(), newStore(), saved(t).State)
	if _, found := m.Lookup("q"); !found || !errors.Is(err, disk.ErrCorrupt) {
		t.Errorf("queue found: %t, error %v; want the queue and an error about the missing log", found, err)
	}
}

func TestCheckStateAheadOfLog(t *testing.T) {
	d := saved(t)
	if affected, err := CheckState(singleNodeConfig(), d.Log, d.State); len(affected) > 0 || err != nil {
		t.Errorf("intact stores: %v, %v", affected, err)
	}
	shorter := disk.Disk{Log: newStore(), State: newStore()}
	(&server{t: t}).open(singleNodeConfig(), shorter, 1_000_000)
	if err := CheckLog(singleNodeConfig(), shorter.Log); err != nil {
		t.Errorf("intact log: %v", err)
	}
	if m, _, err := Read(singleNodeConfig(), shorter.Log, d.State); m == nil || !errors.Is(err, ErrLogBehind) {
		t.Errorf("Read returned %v, want the state and ErrLogBehind", err)
	}
	if _, err := CheckState(singleNodeConfig(), shorter.Log, d.State); !errors.Is(err, ErrLogBehind) {
		t.Errorf("got %v, want %v", err, disk.ErrCorrupt)
	}
}

func TestHasDataWithEitherStore(t *testing.T) {
	cfg, d, lost := singleNodeConfig(), saved(t), Unreadable{}
	if log, state, none := HasData(cfg, d.Log, lost), HasData(cfg, lost, d.State), HasData(cfg, lost, lost); !log || !state || none {
		t.Errorf("with the log: %t, with the state: %t, with neither: %t", log, state, none)
	}
}

func TestRecoveredReplicaIsNotTreatedAsRemoved(t *testing.T) {
	cfg, d := singleNodeConfig(), saved(t)
	l, _, err := store.OpenLog(0, d.Log, 0, cfg.Format)
	if err != nil {
		t.Fatal(err)
	}
	var b disk.Batch
	l.Recover(&b, topology.MemberID(1).Next(), 2, 9, []*raftpb.Entry{{}})
	if err := d.Log.Apply(&b); err != nil || HasLeft(cfg, d.Log, d.State) {
		t.Errorf("the replica counts as removed (error: %v)", err)
	}
}

func TestRemovedReplicaHasData(t *testing.T) {
	cfg, d := singleNodeConfig(), saved(t)
	s := store.NewState(d.State, 0, 1)
	s.SetMembers(topology.Members{Voters: []topology.NodeID{2}, Removed: []topology.MemberID{1}})
	if err := s.Commit(store.Applied{Index: 1, Term: 1, Format: cfg.Format}); err != nil {
		t.Fatal(err)
	}
	if left, data := HasLeft(cfg, d.Log, d.State), HasData(cfg, d.Log, d.State); !left || !data {
		t.Errorf("left: %t, has data: %t; want both", left, data)
	}
}

// Without the applied record, a replay on top of the remaining state would duplicate messages.
func TestReadWithoutAppliedRecord(t *testing.T) {
	for _, isTruncated := range []bool{false, true} {
		cfg, s, d := singleNodeConfig(), &server{t: t}, saved(t)
		s.open(cfg, d, 1_000_001)
		do(t, s.r, sendTo("q", "once"))
		s.r.Save()
		var trim, lose disk.Batch
		l, _, err := store.OpenLog(0, d.Log, 0, cfg.Format)
		if err == nil && isTruncated {
			err = l.TrimTo(3)
			l.AddTrim(&trim)
		}
		lose.Delete(append(store.GenerationPrefix(0, 1), 'a'))
		if err := errors.Join(err, d.Log.Apply(&trim), d.State.Apply(&lose)); err != nil {
			t.Fatal(err)
		}
		m, _, err := Read(cfg, d.Log, d.State)
		got, failed := backup.Write(io.Discard, backup.Header{}, []backup.Part{backup.Local([]*queue.Machine{m}, nil)}, backup.Options{})
		if got.Messages != 1 || failed != nil || (err != nil) != isTruncated {
			t.Errorf("truncated log: %t: %d messages, errors %v and %v", isTruncated, got.Messages, err, failed)
		}
	}
}
