package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/cmd/sqsd/internal/server/eventloop"
	"sqsd/cmd/sqsd/internal/server/transport"
	"sqsd/jepsen/harness"
	"sqsd/node/backup"
	"sqsd/node/control/gather"
	"sqsd/node/daemon"
	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/host"
	"sqsd/node/identity"
	"sqsd/node/peers"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
	"sqsd/wire"
)

// timeout limits the wait for an expected event.
const timeout = 20 * time.Second

const (
	testNodes  = 5
	testShards = 10
	testQueues = 60
)

// testNode is one of five nodes, each of which has six of ten shards.
type testNode struct {
	*gather.Gatherer
	self  topology.NodeID
	host  *host.Host
	stop  func()
	hangs atomic.Bool // the node does not respond to queries
}

func startNodes(t *testing.T) (all []*testNode) {
	t.Helper()
	at, listeners := cluster.Peers{}, map[topology.NodeID]net.Listener{}
	for id := topology.NodeID(1); id <= testNodes; id++ {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		at[id], listeners[id] = l.Addr().String(), l
	}
	for id := topology.NodeID(1); id <= testNodes; id++ {
		all = append(all, startNode(t, id, at, listeners[id]))
	}
	for shard := range topology.ShardID(testShards) {
		for away := range topology.NodeID(2) {
			removeFrom(t, all, shard, (topology.NodeID(shard)+away)%testNodes+1)
		}
	}
	return all
}

func startNode(t *testing.T, id topology.NodeID, at cluster.Peers, l net.Listener) *testNode {
	t.Helper()
	fail := func(err error) { t.Errorf("node %d: %v", id, err) }
	d, err := pebbledisk.OpenDisk(pebbledisk.Settings{Dir: "disk", FS: vfs.NewMem(), CacheBytes: 1 << 20})
	must(t, err)
	table, err := peers.Open(t.Context(), peers.Config{
		Identity: identity.Config{Node: id, Peers: at.IDs(), Address: at[id], Fail: fail}, Cluster: cluster.New(at, testShards), Hints: at,
		Runtime: goroutine.Runtime{}, Log: func(post func(func())) disk.Store { return d.Shard(post).Log },
	})
	must(t, err)
	n := &testNode{self: id}
	v := &Server{daemon: &daemon.Daemon{}}
	logger := slog.New(slog.DiscardHandler)
	v.peers = transport.New(transport.Config{
		Table: table, Logger: logger,
		Deliver: func(ctx context.Context, from topology.NodeID, frames []transport.Frame) {
			v.loops.Deliver(ctx, from, frames)
		},
		HTTP: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if n.hangs.Load() {
				<-r.Context().Done()
			}
			v.servePeer(w, r)
		}),
		OnPeerDown: func(id topology.NodeID) { n.host.PeerDown(id) },
	})
	c := replica.DefaultConfig()
	c.Node, c.Incarnation, c.Shards, c.Peers, c.Account, c.Region = id, 1, testShards, at.IDs(), "000000000000", "us-east-1"
	v.loops = eventloop.New(eventloop.Config{Count: 1, Disk: d.Shard, Peers: v.peers, OnFail: fail, Logger: logger})
	running, stop := context.WithCancel(t.Context())
	n.host, err = host.Open(running, host.Config{
		Replica: c, Runtime: goroutine.Runtime{}, Loops: v.loops, Log: d.Shard(func(func()) {}).Log, StateSize: d.StateSizeOf,
	})
	must(t, err)
	n.Gatherer = gather.New(goroutine.Runtime{}, id, n.host, struct {
		network
		*peers.Table
	}{network{v.peers}, table})
	v.daemon.Gather = n.Gatherer
	v.loops.Start()
	v.peers.Start(l)
	n.stop = sync.OnceFunc(func() {
		v.peers.Close()
		n.host.Close()
		v.loops.Stop()
		stop()
		must(t, d.Close())
	})
	t.Cleanup(n.stop)
	return n
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// eventually waits until a condition holds.
func eventually(t *testing.T, what string, is func() error) {
	t.Helper()
	var err error
	for deadline := time.Now().Add(timeout); time.Now().Before(deadline); {
		if err = is(); err == nil {
			return
		}
	}
	t.Fatalf("%s: %v", what, err)
}

// removeFrom removes a node from a shard, and waits until it knows that.
func removeFrom(t *testing.T, all []*testNode, shard topology.ShardID, id topology.NodeID) {
	t.Helper()
	eventually(t, "removal", func() error {
		err := replica.ErrBusy
		for _, n := range all {
			if led, _ := n.host.ShardsWhere(host.IsLeader); slices.Contains(led, shard) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				err = n.host.ChangeMembers(ctx, shard, replica.MemberChange{Kind: replica.RemoveMember, Member: topology.MemberID(id)})
			}
		}
		if errors.Is(err, replica.ErrWasRemoved) {
			return nil
		}
		return err
	})
	eventually(t, "the removed node hears of it", func() error {
		if held, err := all[id-1].host.ShardsWhere(host.IsMember); err != nil || slices.Contains(held, shard) {
			return fmt.Errorf("node %d holds %v, %v", id, held, err)
		}
		return nil
	})
}

func queueName(i int) string { return fmt.Sprintf("q%02d", i) }

// fill creates queues with a message each.
func fill(t *testing.T, n *testNode) {
	t.Helper()
	for i := range testQueues {
		ref := wire.QueueRef{QueueURL: queueName(i), Name: queueName(i)}
		send := &wire.SendMessageRequest{QueueRef: ref}
		send.MessageBody = strings.Repeat(queueName(i), 10_000)
		for _, req := range []wire.Request{&wire.CreateQueueRequest{QueueName: ref.Name}, send} {
			if _, err := n.host.Do(t.Context(), req); err != nil {
				t.Fatalf("%s: %v", req.Action(), err)
			}
		}
	}
}

// Only nodes 1 and 2 stay up. They have replicas of all shards but two.
func TestUnreachableShardsAreReported(t *testing.T) {
	nodes := startNodes(t)
	fill(t, nodes[0])
	for _, n := range nodes[2:] {
		n.stop()
	}
	var lost []topology.ShardID
	there := 0
	for shard := range topology.ShardID(testShards) {
		if shard%testNodes == 0 {
			lost = append(lost, shard)
		}
	}
	for i := range testQueues {
		if !slices.Contains(lost, topology.ShardOf(queueName(i), testShards)) {
			there++
		}
	}
	for _, n := range nodes[:2] {
		eventually(t, "the nodes are missed", func() error {
			queues, err := n.Queues(t.Context(), 1000, false)
			missing, ok := errors.AsType[*gather.PartialError](err)
			if !ok || !slices.Equal(missing.Shards, lost) || missing.Why[3] == nil || len(queues) != there {
				return fmt.Errorf("%d queues, %v; want %d, and that shards %v are missing", len(queues), err, there, lost)
			}
			return nil
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		if err := n.AtBarrier(ctx, false, func(gather.Snapshot) error { return nil }); err == nil {
			t.Error("there is a backup without some shards")
		}
		cancel()
	}
}

func TestHungNodeDoesNotDelayQueries(t *testing.T) {
	nodes := startNodes(t)
	nodes[1].hangs.Store(true)
	began := time.Now()
	totals, err := nodes[0].Totals(t.Context())
	if took := time.Since(began); err != nil || len(totals) != testShards || harness.TooSlow(took, 3*time.Second) { // the timeout of a query
		t.Errorf("after %v there are %d of %d shards, %v", took, len(totals), testShards, err)
	}
}

func TestNodeWithSomeShardsReportsWholeCluster(t *testing.T) {
	nodes := startNodes(t)
	fill(t, nodes[0])
	for _, n := range nodes {
		held, err := n.host.ShardsWhere(host.IsMember)
		if err != nil || len(held) != testShards*3/testNodes {
			t.Fatalf("node %d holds %v, %v", n.self, held, err)
		}
		eventually(t, "what is known", func() error { // followers lag slightly
			totals, err := n.Totals(t.Context())
			messages := 0
			for _, s := range totals {
				messages += s.Messages()
			}
			if err != nil || len(totals) != testShards || messages != testQueues {
				return fmt.Errorf("node %d knows %d shards with %d messages, %v", n.self, len(totals), messages, err)
			}
			return nil
		})
		queues, err := n.Queues(t.Context(), 1000, true)
		must(t, err)
		var names []string
		for i, q := range queues {
			if names = append(names, q.Name); q.Name != queueName(i) || q.Visible != 1 || q.Oldest == 0 {
				t.Errorf("node %d has %+v at place %d", n.self, q, i)
			}
		}
		sent, err := n.Oldest(t.Context(), names)
		if err != nil || len(sent) != testQueues || slices.Contains(sent, 0) {
			t.Errorf("node %d says that messages were sent at %v, %v", n.self, sent, err)
		}
		var b bytes.Buffer
		must(t, n.AtBarrier(t.Context(), false, func(at gather.Snapshot) error {
			_, err := backup.Write(&b, backup.NewHeader(goroutine.Runtime{}, "000000000000", "us-east-1"), at.Parts, backup.Options{})
			return err
		}))
		found := map[string]int{}
		_, err = backup.Read(&b, backup.Visitor{Message: func(m *queue.BackupMessage) error {
			found[m.Queue]++
			return nil
		}})
		if err != nil || len(found) != testQueues {
			t.Errorf("the backup of node %d has messages of %d queues, %v", n.self, len(found), err)
		}
	}
}
