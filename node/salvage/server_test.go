package salvage

import (
	"math/rand/v2"
	"testing"
	"time"

	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/wire"
)

// server is a single-node server with one shard, and its environment. Time passes only when a test sets now or ticks.
type server struct {
	t     *testing.T
	r     *replica.Replica
	state *stallingStore
	now   wire.Time
	ticks time.Duration
}

func (s *server) Now() wire.Time                               { return s.now }
func (s *server) Elapsed() time.Duration                       { return time.Hour + s.ticks }
func (*server) WakeAt(time.Duration)                           {}
func (*server) Send(topology.NodeID, topology.ShardID, []byte) {}
func (*server) Warnf(topology.ShardID, string, ...any)         {}
func (*server) Logf(topology.ShardID, string, ...any)          {}
func (*server) Debugf(topology.ShardID, string, ...any)        {}
func (*server) Probe(string)                                   {}
func (s *server) Fail(_ topology.ShardID, err error)           { s.t.Errorf("the replica failed: %v", err) }

// open starts the replica at a given time and waits until it leads.
func (s *server) open(c replica.Config, d disk.Disk, now wire.Time) {
	s.t.Helper()
	s.now, s.state = now, &stallingStore{Store: d.State}
	d.State = s.state
	r, err := replica.Open(c, replica.Env{Clock: s, Network: s, Random: rand.NewChaCha8([32]byte{byte(now)}), Host: s, Disk: d})
	if err != nil {
		s.t.Fatal(err)
	}
	for s.r = r; !r.Status().Leading; {
		r.Advance()
	}
}

// stopCheckpoints keeps all further entries in the log.
func (s *server) stopCheckpoints() { s.state.stalled = true }

// stallingStore is a store whose syncs never complete once it is stalled.
type stallingStore struct {
	disk.Store
	stalled bool
}

func (s *stallingStore) Sync(b *disk.Batch, done func(error)) {
	if !s.stalled {
		s.Store.Sync(b, done)
	}
}

// newStore returns an empty store whose syncs complete before Sync returns.
func newStore() disk.Store { return memdisk.Open(func(done func()) { done() }).Log }

// singleNodeConfig returns the configuration of a single-node server that takes no checkpoints.
func singleNodeConfig() replica.Config {
	c := replica.DefaultConfig()
	c.Node, c.Incarnation, c.Shards, c.Peers, c.Account, c.Region = 1, 1, 1, []topology.NodeID{1}, "000000000000", "us-east-1"
	c.Tick, c.CallTimeout, c.MaxSkew, c.CheckpointBytes = time.Second, time.Minute, time.Minute, 1<<30
	return c
}

// clientCall is a request and its outcome.
type clientCall struct {
	res   replica.Result
	ended bool
}

func submit(r *replica.Replica, req wire.Request) *clientCall {
	c := &clientCall{}
	r.Submit(&replica.Call{Request: req, Done: func(res replica.Result) { c.res, c.ended = res, true }})
	return c
}

// do executes a request that must succeed.
func do(t *testing.T, r *replica.Replica, req wire.Request) {
	t.Helper()
	c := submit(r, req)
	if r.Advance(); !c.ended || c.res.Err != nil {
		t.Fatalf("%s: ended %t, %v", req.Action(), c.ended, c.res.Err)
	}
}

func refTo(queue string) wire.QueueRef { return wire.QueueRef{Name: queue} }

func sendTo(queue, body string) *wire.SendMessageRequest {
	return &wire.SendMessageRequest{QueueRef: refTo(queue), NewMessage: wire.NewMessage{MessageBody: body}}
}
