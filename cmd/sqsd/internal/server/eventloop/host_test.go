package eventloop

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"log/slog"
	"os"
	"path"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"sqsd/cmd/sqsd/internal/server/transport"
	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/host"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
	"sqsd/wire"
)

// timeout limits the wait for an expected event.
const timeout = 20 * time.Second

// nowhere loses all frames.
type nowhere struct{}

func (nowhere) Send(topology.NodeID, []transport.Frame) {}

// testNode is a single-node server with an in-memory disk that can be made to fail.
type testNode struct {
	*host.Host
	*Loops
	disk  *pebbledisk.Disk
	full  atomic.Bool // the log's disk
	fails chan error
}

func (n *testNode) String() string { return "a disk that is full when told" }

func (n *testNode) MaybeError(op errorfs.Op) error {
	if n.full.Load() && (op.Kind == errorfs.OpFileWrite || op.Kind == errorfs.OpFileWriteAt) && path.Dir(op.Path) == "disk/log" {
		return &os.PathError{Op: "write", Path: op.Path, Err: syscall.ENOSPC}
	}
	return nil
}

func startNode(t *testing.T, shards int) *testNode {
	t.Helper()
	n := &testNode{fails: make(chan error, shards)}
	d, err := pebbledisk.OpenDisk(pebbledisk.Settings{Dir: "disk", FS: errorfs.Wrap(vfs.NewMem(), n), CacheBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	c := replica.DefaultConfig()
	c.Node, c.Incarnation, c.Shards, c.Peers, c.Account, c.Region = 1, 1, shards, []topology.NodeID{1}, "000000000000", "us-east-1"
	c.Tick, c.ElectionTicks = 5*time.Millisecond, 2
	running, stop := context.WithCancel(context.Background())
	n.disk, n.Loops = d, New(Config{
		Count: 2, Disk: d.Shard, Peers: nowhere{}, Logger: slog.New(slog.DiscardHandler),
		OnFail: func(err error) {
			stop()
			n.fails <- err
		},
	})
	n.Host, err = host.Open(running, host.Config{
		Replica: c, Runtime: goroutine.Runtime{}, Loops: n.Loops, Log: d.Shard(func(func()) {}).Log, StateSize: d.StateSizeOf,
	})
	if err != nil {
		t.Fatal(err)
	}
	n.Start()
	t.Cleanup(func() {
		n.Stop()
		stop()
		if err := d.Close(); err != nil && !n.full.Load() {
			t.Error(err)
		}
	})
	return n
}

func (n *testNode) do(t *testing.T, req wire.Request) wire.Response {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	resp, err := n.Do(ctx, req)
	if err != nil {
		t.Fatalf("%s: %v", req.Action(), err)
	}
	return resp
}

func queueRef(name string) wire.QueueRef { return wire.QueueRef{QueueURL: name, Name: name} }

func (n *testNode) receive(wait int32) (*wire.ReceiveMessageResponse, *wire.Error) {
	req := &wire.ReceiveMessageRequest{QueueRef: queueRef("q"), WaitTimeSeconds: wire.Int(wait)}
	resp, err := n.Do(context.Background(), req)
	got, _ := resp.(*wire.ReceiveMessageResponse)
	return got, err
}

// waitPolls waits until the given number of long polls are waiting.
func (n *testNode) waitPolls(t *testing.T, want int) {
	t.Helper()
	for deadline := time.Now().Add(timeout); time.Now().Before(deadline); {
		all, err := n.Status()
		polls := 0
		for _, s := range all {
			polls += s.Polls
		}
		if err == nil && polls == want {
			return
		}
	}
	t.Fatalf("there are never %d receives in line", want)
}

func TestQueuesOfAllShardsAreServed(t *testing.T) {
	n := startNode(t, 5)
	shards := map[topology.ShardID]bool{}
	for i := range 40 {
		name := strings.Repeat("q", i+1)
		shards[topology.ShardOf(name, 5)] = true
		n.do(t, &wire.CreateQueueRequest{QueueName: name})
	}
	if len(shards) != 5 {
		t.Fatalf("the names hit %d of 5 shards", len(shards))
	}
	list := n.do(t, &wire.ListQueuesRequest{}).(*wire.ListQueuesResponse)
	if len(list.QueueURLs) != 40 {
		t.Errorf("%d of 40 queues are listed", len(list.QueueURLs))
	}
}

func TestLongPollIsWokenByASend(t *testing.T) {
	n := startNode(t, 1)
	n.do(t, &wire.CreateQueueRequest{QueueName: "q"})
	got := make(chan *wire.ReceiveMessageResponse)
	go func() {
		r, _ := n.receive(20)
		got <- r
	}()
	n.waitPolls(t, 1)
	n.do(t, &wire.SendMessageRequest{QueueRef: queueRef("q"), NewMessage: wire.NewMessage{MessageBody: "hello"}})
	select {
	case r := <-got:
		if r == nil || len(r.Messages) != 1 || r.Messages[0].Body != "hello" {
			t.Errorf("the poll received %+v", r)
		}
	case <-time.After(timeout / 2):
		t.Fatal("the poll was not woken")
	}
}

func TestEndedPollsReturnEmpty(t *testing.T) {
	n := startNode(t, 1)
	n.do(t, &wire.CreateQueueRequest{QueueName: "q"})
	type outcome struct {
		resp *wire.ReceiveMessageResponse
		err  *wire.Error
	}
	got := make(chan outcome)
	started := time.Now()
	for range 3 {
		go func() {
			resp, err := n.receive(20)
			got <- outcome{resp, err}
		}()
	}
	n.waitPolls(t, 3)
	n.EndPolls()
	for range 3 {
		if o := <-got; o.err != nil || o.resp == nil || len(o.resp.Messages) != 0 {
			t.Errorf("a poll ended with %+v", o)
		}
	}
	if took := time.Since(started); took >= 20*time.Second { // their wait time
		t.Errorf("polls ended only after %v", took)
	}
	n.do(t, &wire.SendMessageRequest{QueueRef: queueRef("q"), NewMessage: wire.NewMessage{MessageBody: "kept"}})
	if r, err := n.receive(0); err != nil || len(r.Messages) != 1 {
		t.Errorf("a plain receive after that got %+v, %v; want the message", r, err)
	}
}

func TestEndedPollsDependOnTheQueuesWaitTime(t *testing.T) {
	n := startNode(t, 1)
	n.do(t, &wire.CreateQueueRequest{QueueName: "short"})
	n.do(t, &wire.CreateQueueRequest{QueueName: "long", Attributes: wire.Pairs{{Name: wire.AttrReceiveMessageWaitTime, Value: "20"}}})
	n.EndPolls()
	receive := func(name string) []wire.Message {
		return n.do(t, &wire.ReceiveMessageRequest{QueueRef: queueRef(name)}).(*wire.ReceiveMessageResponse).Messages
	}

	for range 20 {
		n.do(t, &wire.SendMessageRequest{QueueRef: queueRef("short"), NewMessage: wire.NewMessage{MessageBody: "m"}})
		if got := receive("short"); len(got) != 1 {
			t.Fatalf("a short poll got %d messages, want the visible one", len(got))
		}
	}

	if got := receive("long"); len(got) != 0 { // n.do gives up before the wait time ends
		t.Errorf("a long poll of an empty queue got %+v", got)
	}
}

func TestDisconnectCancelsLongPoll(t *testing.T) {
	n := startNode(t, 1)
	n.do(t, &wire.CreateQueueRequest{QueueName: "q"})
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan *wire.Error)
	go func() {
		_, err := n.Do(ctx, &wire.ReceiveMessageRequest{QueueRef: queueRef("q"), WaitTimeSeconds: wire.Int(20)})
		ended <- err
	}()
	n.waitPolls(t, 1)
	cancel()
	if err := <-ended; err == nil || err.Code != wire.ServiceUnavailable {
		t.Errorf("the call ended with %v", err)
	}
	n.waitPolls(t, 0)
}

func TestFullDiskStopsTheNodeAndAcknowledgesNothing(t *testing.T) {
	n := startNode(t, 1)
	n.do(t, &wire.CreateQueueRequest{QueueName: "q"})
	n.full.Store(true)
	send := &wire.SendMessageRequest{QueueRef: queueRef("q"), NewMessage: wire.NewMessage{MessageBody: "x"}}
	_, refused := n.Do(t.Context(), send)
	if refused == nil || refused.Code != wire.ServiceUnavailable {
		t.Errorf("a send to a full disk ended with %v", refused)
	}
	select {
	case err := <-n.fails:
		if !errors.Is(err, disk.ErrNoSpace) {
			t.Errorf("OnFail was told %v", err)
		}
	case <-time.After(timeout):
		t.Fatal("OnFail was not called")
	}
	if _, err := n.Status(); err == nil {
		t.Error("a failed node still reports its status")
	}
}

func TestPanicDuringApplyNamesCommandAndQueue(t *testing.T) {
	n := startNode(t, 1)
	n.do(t, &wire.CreateQueueRequest{QueueName: "jobs"})
	n.post(0, event{submit: &replica.Call{
		Request: &wire.SendMessageRequest{QueueRef: queueRef("jobs"), NewMessage: wire.NewMessage{MessageBody: "secret"}},
		Done:    func(replica.Result) { panic("a bug") }, // it is called as soon as the command has its result
	}})
	select {
	case err := <-n.fails:
		if said := err.Error(); !errors.Is(err, queue.ErrInvariant) || !strings.Contains(said, "SendMessage of queue jobs") ||
			!strings.Contains(said, "a bug") || strings.Contains(said, "secret") {
			t.Errorf("OnFail was told %v", err)
		}
	case <-time.After(timeout):
		t.Fatal("OnFail was not called")
	}
}

func TestReplicaPanicStopsAllLoops(t *testing.T) {
	n := startNode(t, 3)
	n.do(t, &wire.CreateQueueRequest{QueueName: "q"})
	broken := n.replicas.Load().of(1)
	broken.loop.post(event{member: broken, run: func() { panic("entry 7 behind entry 3") }})
	select {
	case err := <-n.fails:
		if !errors.Is(err, queue.ErrInvariant) || !strings.Contains(err.Error(), "shard 1") ||
			!strings.Contains(err.Error(), "entry 7 behind entry 3") {
			t.Errorf("OnFail was told %v", err)
		}
	case <-time.After(timeout):
		t.Fatal("OnFail was not called")
	}
	for _, l := range n.loops {
		<-l.ended // the loops of healthy replicas stop too
	}
	for name := range 20 {
		_, err := n.Do(t.Context(), &wire.CreateQueueRequest{QueueName: strings.Repeat("q", name+1)})
		if err == nil || err.Code != wire.ServiceUnavailable {
			t.Errorf("a call afterwards ended with %v", err)
		}
	}
}

func TestTotalsReportShardSizes(t *testing.T) {
	n := startNode(t, 1)
	n.do(t, &wire.CreateQueueRequest{QueueName: "q"})
	body := make([]byte, 200_000)
	rand.Read(body)
	send := &wire.SendMessageRequest{QueueRef: queueRef("q")}
	send.MessageBody = hex.EncodeToString(body)
	n.do(t, send)
	// A replica buffers state changes until its next tick.
	saved := make(chan struct{})
	n.Inspect(n.ShardIDs(), func(_ int, r *replica.Replica) { r.Save() }, func() { close(saved) })
	<-saved
	flushed := make(chan error, 1)
	n.disk.Shard(func(event func()) { event() }).State.Sync(&disk.Batch{}, func(err error) { flushed <- err })
	if err := <-flushed; err != nil {
		t.Fatal(err)
	}
	all, err := n.Totals(n.ShardIDs())
	if err != nil {
		t.Fatal(err)
	}
	if has := all[0].Bytes; has < 200_000 || has > 500_000 {
		t.Errorf("the shard of a message of 400 kB, which can be compressed to half of that, has %d bytes", has)
	}
}

func TestAddedShardRunsOnAnIdleLoop(t *testing.T) {
	n := startNode(t, 1)
	if err := n.AddShards([][]topology.NodeID{{1}}); err != nil {
		t.Fatal(err)
	}
	if all := n.replicas.Load().shards; all[0].loop == all[1].loop {
		t.Error("both shards run on one of the two loops")
	}
	if all, err := n.Status(); err != nil || len(all) != 2 || all[1].Shard != 1 {
		t.Errorf("the status is %+v, %v, want both shards", all, err)
	}
}
