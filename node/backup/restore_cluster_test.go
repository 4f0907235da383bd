package backup

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"sync"
	"testing"
	"time"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/salvage"
	"sqsd/node/store"
	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
	"sqsd/wire"
)

// testCluster is unreplicated state machines, two of them initial shards. Nothing drives their transfers, so copies stay pending.
type testCluster struct {
	t         *testing.T
	mu        sync.Mutex
	machines  []*queue.Machine
	now       time.Time
	lead      time.Duration // of queue time over now
	format    codec.Format
	keys      Keys
	authorize func(topic, queue, policy string) bool
	calls     int
	accepts   int
	largest   int                 // the bytes of the largest AcceptCommand
	fails     func(call int) bool // the response to a call is lost; may be nil
}

const initialShards = 2

func newTestCluster(t *testing.T, shards int, waiting ...topology.ShardID) *testCluster {
	c := &testCluster{t: t, now: time.Now(), format: codec.NewestFormat, machines: make([]*queue.Machine, shards)}
	for shard := range topology.ShardID(shards) {
		c.open(shard)
	}
	for _, shard := range waiting {
		c.lose(shard)
	}
	return c
}

func (c *testCluster) open(shard topology.ShardID) {
	cfg := replica.Config{Shard: shard, Shards: initialShards, Account: wire.DefaultAccount, Region: "r"}
	m, err := queue.Open(store.NewReadOnlyState(salvage.Unreadable{}, shard, 0), cfg.Machine(nil))
	if err != nil {
		c.t.Fatal(err)
	}
	c.machines[shard] = m
}

// lose restarts a shard empty.
func (c *testCluster) lose(shard topology.ShardID) {
	epoch := c.machines[shard].Epoch() + 1
	c.open(shard)
	c.apply(shard, &queue.RecoverCommand{Epoch: epoch, Empty: true})
}

func (c *testCluster) apply(shard topology.ShardID, req wire.Request) queue.Result {
	m, stamp := c.machines[shard], queue.Stamp{Time: wire.Time(c.now.Add(c.lead).UnixMilli()), Limits: queue.DefaultLimits()}
	if accept, ok := req.(*queue.AcceptCommand); m.NeedsImport(req) || (ok && m.SkipsImported(accept)) ||
		queue.MinFormat(req) > byte(c.format) {
		return queue.Result{Err: wire.Errorf(wire.InternalFailure, "The leader rejects the request.")}
	}
	stamp.Format = byte(c.format)
	if c.lead > 0 {
		stamp.ExpiryDeferral = &queue.ExpiryDeferral{Lead: wire.Time(c.lead.Milliseconds())}
	}
	copy(stamp.Seed[:], fmt.Sprint(c.calls))
	m.Begin(stamp)
	defer m.Flush()
	return m.Apply(req, true)
}

func (c *testCluster) doIn(_ context.Context, shard topology.ShardID, req wire.Request) (wire.Response, *wire.Error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	res := c.apply(shard, req)
	if _, ok := req.(*queue.AcceptCommand); ok {
		c.accepts++
		c.largest = max(c.largest, len(queue.AppendCommand(nil, req)))
	}
	if c.calls++; c.fails != nil && c.fails(c.calls) {
		return nil, wire.Errorf(wire.InternalFailure, "The response is lost.")
	}
	return res.Response, res.Err
}

func (c *testCluster) execute(ctx context.Context, req wire.Request) (res replica.Result) {
	key := req.Resource().Key()
	for res.At.Shard = topology.ShardOf(key, initialShards); ; res.At.Shard = topology.NextShard(key, initialShards, res.At.Shard) {
		if res.Response, res.Err = c.doIn(ctx, res.At.Shard, req); !replica.IsRedirect(res) {
			return res
		}
	}
}

func (c *testCluster) survey(context.Context) (all []replica.Status, _ error) {
	for i, m := range c.machines {
		all = append(all, replica.Status{
			Shard: topology.ShardID(i), Format: c.format, AwaitsImport: m.AwaitsImport(), Epoch: m.Epoch(), TimeAhead: c.lead,
		})
	}
	return all, nil
}

func (c *testCluster) do(req wire.Request) wire.Response {
	c.t.Helper()
	res := c.execute(c.t.Context(), req)
	if res.Err != nil {
		c.t.Fatalf("%s: %v", req.Action(), res.Err)
	}
	return res.Response
}

// fill creates a queue with some messages.
func (c *testCluster) fill(name string, messages int, attributes ...wire.Pair) {
	c.do(&wire.CreateQueueRequest{QueueName: name, Attributes: attributes})
	for i := range messages {
		c.do(&wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: name}, NewMessage: wire.NewMessage{MessageBody: fmt.Sprint(i)}})
	}
}

func (c *testCluster) backup(o Options, shards ...topology.ShardID) []byte {
	c.t.Helper()
	var file bytes.Buffer
	var machines []*queue.Machine
	for _, shard := range shards {
		machines = append(machines, c.machines[shard])
	}
	header := NewHeader(goroutine.Runtime{}, wire.DefaultAccount, "r")
	if _, err := Write(&file, header, []Part{Local(machines, func(error) {})}, o); err != nil {
		c.t.Fatal(err)
	}
	return file.Bytes()
}

// content returns the records of some shards.
func (c *testCluster) content(shards ...topology.ShardID) string {
	file := c.backup(Options{}, shards...)
	return string(file[bytes.IndexByte(file, '\n'):bytes.LastIndex(file, []byte(`{"end"`))])
}

func (c *testCluster) topics(context.Context) (all []queue.TopicStatus, _ error) {
	for _, m := range c.machines {
		all = append(all, m.TopicStatuses("", 100)...)
	}
	return all, nil
}

func (c *testCluster) blockedNames(context.Context) map[string]wire.Time {
	all := map[string]wire.Time{}
	for _, m := range c.machines {
		maps.Copy(all, m.BlockedNames())
	}
	return all
}

func (c *testCluster) cluster() Cluster {
	return Cluster{
		Runtime: goroutine.Runtime{}, Shards: initialShards, Settled: initialShards, Account: wire.DefaultAccount, Region: "r", Keys: c.keys,
		Survey: c.survey, Execute: c.execute, DoIn: c.doIn, Topics: c.topics, BlockedNames: c.blockedNames, AuthorizeCopy: c.authorize,
	}
}

func (c *testCluster) tryRestore(file []byte, s Selection) (Restored, error) {
	return Restore(c.t.Context(), c.cluster(), s, bytes.NewReader(file))
}

func (c *testCluster) restore(file []byte, s Selection) Restored {
	c.t.Helper()
	got, err := c.tryRestore(file, s)
	if err != nil {
		c.t.Fatal(err)
	}
	return got
}

// nameIn returns a key that belongs to one of three shards.
func nameIn(shard topology.ShardID, pattern string) string {
	for i := 0; ; i++ {
		if key := fmt.Sprintf(pattern, i); topology.OwnerOf(key, initialShards, 3) == shard {
			return wire.ResourceOf(key).Name
		}
	}
}
