package replica

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// stubEnv provides a frozen clock, a network that drops all frames, constant randomness, and a Host that fails the test on Fail.
type stubEnv struct{ t *testing.T }

func (stubEnv) Now() wire.Time                                 { return 1_000_000 }
func (stubEnv) Elapsed() time.Duration                         { return time.Hour }
func (stubEnv) WakeAt(time.Duration)                           {}
func (stubEnv) Send(topology.NodeID, topology.ShardID, []byte) {}
func (stubEnv) Warnf(topology.ShardID, string, ...any)         {}
func (stubEnv) Logf(topology.ShardID, string, ...any)          {}
func (stubEnv) Debugf(topology.ShardID, string, ...any)        {}
func (stubEnv) Probe(string)                                   {}
func (s stubEnv) Fail(shard topology.ShardID, err error) {
	s.t.Errorf("shard %d failed: %v", shard, err)
}
func (stubEnv) Read(random []byte) (n int, _ error) {
	return copy(random, bytes.Repeat([]byte{7}, len(random))), nil
}

// testStore is a store whose syncs complete before Sync returns.
type testStore struct{ *pebbledisk.DB }

func (s testStore) Sync(b *disk.Batch, done func(error)) { done(s.Commit(b)) }

func openTestStore(t testing.TB, role pebbledisk.Role) testStore {
	db, err := pebbledisk.Open(pebbledisk.Options{Dir: "store", FS: vfs.NewMem(), MemTableBytes: 1 << 20}, role)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	return testStore{db}
}

// measuredStore counts writes and syncs, and records the size of the largest batch.
type measuredStore struct {
	testStore
	largest, sum, syncs int
}

func (s *measuredStore) Apply(b *disk.Batch) error {
	s.largest, s.sum = max(s.largest, b.Len()), s.sum+b.Len()
	return s.testStore.Apply(b)
}

func (s *measuredStore) Sync(b *disk.Batch, done func(error)) {
	s.syncs++
	s.testStore.Sync(b, done)
}

// singleNodeConfig returns the configuration of a single-node shard.
func singleNodeConfig() Config {
	return Config{
		Node: 1, Incarnation: 1, Shards: 1, Peers: []topology.NodeID{1}, Account: "000000000000", Region: "us-east-1",
		Limits: queue.DefaultLimits(),
		Tick:   time.Second, ElectionTicks: 10, CallTimeout: time.Minute, MaxSkew: time.Minute, MaxEntryBytes: 1 << 20,
		MaxPendingBytes: 1 << 30, CheckpointBytes: 1 << 30, KeepEntries: 1 << 20, KeepBytes: 1 << 30, SnapshotChunkBytes: 1 << 20,
		StateBatchKeys: 1000, Format: codec.NewestFormat,
	}
}

func openSingleNode(t *testing.T, log testStore, state disk.Store) *Replica {
	t.Helper()
	return openNode(t, singleNodeConfig(), log, state)
}

func openNode(t *testing.T, c Config, log testStore, state disk.Store) *Replica {
	t.Helper()
	world := stubEnv{t}
	r, err := Open(c, Env{Clock: world, Network: world, Random: world, Host: world, Disk: disk.Disk{Log: log, State: state}})
	if err != nil {
		t.Fatal(err)
	}
	r.Advance()
	return r
}

// do executes a request, and fails the test unless it succeeds within one Advance.
func do(t *testing.T, r *Replica, req wire.Request) {
	t.Helper()
	responded := false
	r.Submit(&Call{Request: req, Done: func(res Result) {
		responded = true
		if res.Err != nil {
			t.Errorf("%s: %v", req.Action(), res.Err)
		}
	}})
	r.Advance()
	if !responded {
		t.Fatalf("no response to %s", req.Action())
	}
}

// A replica that restarts with an empty state store replays its whole log in one Advance.
func TestReplayUsesBoundedBatches(t *testing.T) {
	log, state := openTestStore(t, pebbledisk.Log), openTestStore(t, pebbledisk.State)
	r := openSingleNode(t, log, state)
	do(t, r, &wire.CreateQueueRequest{QueueName: "q"})
	const sends, each = 500, wire.MaxBatchEntries
	for i := range sends {
		req := &wire.SendMessageBatchRequest{QueueRef: wire.QueueRef{Name: "q"}}
		for j := range each {
			req.Entries = append(req.Entries, wire.SendMessageBatchEntry{ID: fmt.Sprint(j),
				NewMessage: wire.NewMessage{MessageBody: fmt.Sprint(i, j)}})
		}
		do(t, r, req)
	}
	before, err := r.state.Hash()
	if err != nil {
		t.Fatal(err)
	}
	again := &measuredStore{testStore: openTestStore(t, pebbledisk.State)}
	after, err := openSingleNode(t, log, again).state.Hash()
	if err != nil {
		t.Fatal(err)
	}
	if after != before {
		t.Error("the state hash differs after the replay")
	}
	if again.sum < sends*each || again.largest > 2*r.cfg.StateBatchKeys {
		t.Errorf("%d writes, up to %d of them in one batch", again.sum, again.largest)
	}
}

func TestOpenRejectsMissingStore(t *testing.T) {
	log, state := openTestStore(t, pebbledisk.Log), openTestStore(t, pebbledisk.State)
	c := singleNodeConfig()
	c.CheckpointBytes, c.KeepEntries = 1, 0
	r := openNode(t, c, log, state)
	do(t, r, &wire.CreateQueueRequest{QueueName: "q"})
	do(t, r, &wire.PurgeQueueRequest{QueueRef: wire.QueueRef{Name: "q"}})
	for _, test := range []struct {
		name    string
		disk    disk.Disk
		wantErr string
	}{
		{"state", disk.Disk{Log: openTestStore(t, pebbledisk.Log), State: state}, "the log ends at entry 1"},
		{"log", disk.Disk{Log: log, State: openTestStore(t, pebbledisk.State)}, "the log begins after entry"},
	} {
		t.Run(test.name, func(t *testing.T) {
			world := stubEnv{t}
			_, err := Open(c, Env{Clock: world, Network: world, Random: world, Host: world, Disk: test.disk})
			if !errors.Is(err, disk.ErrCorrupt) || !strings.Contains(err.Error(), test.wantErr) {
				t.Errorf("got %v, want %q", err, test.wantErr)
			}
		})
	}
}

func TestLogIsTruncatedDespiteRestarts(t *testing.T) {
	log, state := openTestStore(t, pebbledisk.Log), openTestStore(t, pebbledisk.State)
	c := singleNodeConfig()
	c.CheckpointBytes, c.KeepEntries = 1000, 0
	for range 100 {
		r := openNode(t, c, log, state)
		for !r.Status().Leading {
			r.Advance()
		}
		do(t, r, &wire.CreateQueueRequest{QueueName: "q"})
		r.Advance()
		if held := r.log.Last() - r.log.Meta().Index; held > 1000/32 {
			t.Fatalf("the log holds %d entries", held)
		}
	}
}
