package salvage

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/raft/v3/raftpb"
	"pgregory.net/rapid"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/wire"
)

// splitNode is the disk of a node that has grown from two shards to four. Shard 0 has two queues and a topic, whose messages go to a
// queue that has migrated from the old shard to the new one. A test runs each step of a transfer itself.
type splitNode struct {
	t          rapid.TB
	cfg        replica.Config
	log, state disk.Store
	synced     disk.Store // the state that survives a crash
	shards     [4]loggedShard
	now        wire.Time
	limits     queue.Limits
	sent       []string
}

type loggedShard struct {
	*queue.Machine
	log   *store.Log
	state *store.State
	saved uint64 // the applied index in the state store
}

const oldShard, newShard = 1, 3

var (
	sourceQueues = [2]string{nameIn(0, "a", ""), nameIn(0, "b", "")}
	farQueue     = nameIn(newShard, "far", "")
	sourceTopic  = wire.TopicRef{Name: nameIn(0, "news", "~")}
)

// nameIn returns a name whose key belongs to a shard of a splitNode.
func nameIn(shard topology.ShardID, name, keyPrefix string) string {
	for i := 0; ; i++ {
		if numbered := fmt.Sprint(name, i); topology.OwnerOf(keyPrefix+numbered, 2, 4) == shard {
			return numbered
		}
	}
}

func newSplitNode(t rapid.TB) *splitNode {
	n := &splitNode{t: t, cfg: singleNodeConfig(), log: newStore(), now: 1_000_000, limits: queue.DefaultLimits()}
	n.cfg.Shards, n.cfg.Format = 2, codec.NewestFormat
	n.open(newStore())
	n.apply(oldShard, &queue.SplitCommand{Shards: 4, Migrate: true})
	n.apply(newShard, &wire.CreateQueueRequest{QueueName: farQueue})
	arn := wire.QueueARN(n.cfg.Region, n.cfg.Account, farQueue)
	policy := wire.Pairs{{Name: wire.AttrRedrivePolicy, Value: fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":1}`, arn)}}
	for _, name := range sourceQueues {
		n.apply(0, &wire.CreateQueueRequest{QueueName: name, Attributes: policy})
	}
	n.apply(0, &wire.CreateTopicRequest{Name: sourceTopic.Name})
	n.apply(0, &wire.SubscribeRequest{TopicRef: sourceTopic, Endpoint: arn})
	n.checkpoint()
	return n
}

func (n *splitNode) check(err error) {
	if n.t.Helper(); err != nil {
		n.t.Fatal(err)
	}
}

// open starts all shards on a state that has applied their logs.
func (n *splitNode) open(state disk.Store) {
	n.state = state
	for shard := range topology.ShardID(len(n.shards)) {
		cfg, s := n.cfg, &n.shards[shard]
		cfg.Shard = shard
		l, found, err := store.OpenLog(shard, n.log, cfg.LogCacheBytes, cfg.Format)
		if n.check(err); !found {
			var b disk.Batch
			l.Create(&b, []uint64{1})
			n.check(n.log.Apply(&b))
		}
		s.log, s.state = l, store.NewState(state, shard, l.Meta().Generation)
		s.Machine, err = queue.Open(s.state, cfg.Machine(nil))
		n.check(cmp.Or(err, s.Check()))
	}
}

// apply logs an entry and applies it. It returns the result of the last command.
func (n *splitNode) apply(shard uint32, commands ...wire.Request) (result queue.Result) {
	n.now++
	s := &n.shards[shard]
	stamp := queue.Stamp{Time: n.now, Limits: n.limits}
	binary.BigEndian.PutUint64(stamp.Seed[:], uint64(n.now))
	h := store.EntryHeader{Format: n.cfg.Format, Seq: uint64(n.now), Count: len(commands), Stamp: stamp}
	data, encoded := codec.Append(nil, &h), make([][]byte, len(commands))
	for i, cmd := range commands {
		encoded[i] = queue.AppendCommand(nil, cmd)
		data = codec.AppendBytes(data, encoded[i])
	}
	entries := []*raftpb.Entry{{Index: new(s.log.Last() + 1), Term: new(uint64(1)), Data: data}}
	var b disk.Batch
	s.log.Append(&b, entries)
	n.check(n.log.Apply(&b))
	s.log.Appended(entries)
	_, err := h.Run(s.Machine, encoded, func(_ int, cmd wire.Request) { result = s.Apply(cmd, true) })
	if s.Flush(); cmp.Or(err, s.Err()) != nil || result.Err != nil {
		n.t.Fatalf("%+v: %v, %v", commands, cmp.Or(err, s.Err()), result.Err)
	}
	return result
}

func (n *splitNode) save(shard int) {
	s := &n.shards[shard]
	s.saved = s.log.Last()
	n.check(s.state.Commit(store.Applied{Index: s.saved, Term: 1, Format: n.cfg.Format}))
}

func (n *splitNode) checkpoint() {
	n.save(0)
	n.checkpointTargets()
}

// checkpointTargets also syncs what shard 0 has saved, because all shards share the state store.
func (n *splitNode) checkpointTargets() {
	for shard := range n.shards {
		if shard > 0 {
			n.save(shard)
		}
		var b disk.Batch
		s := &n.shards[shard]
		n.check(s.log.TrimTo(s.saved))
		s.log.AddTrim(&b)
		n.check(n.log.Apply(&b))
	}
	n.synced = n.copyOf(n.state, func([]byte) bool { return true })
}

func (n *splitNode) copyOf(from disk.Reader, keep func(key []byte) bool) disk.Store {
	var b disk.Batch
	n.check(from.Scan([]byte{0}, []byte{0xff}, func(key, value []byte) bool {
		if keep(key) {
			b.Set(key, value)
		}
		return true
	}))
	to := newStore()
	n.check(to.Apply(&b))
	return to
}

// replicasOf returns the stores of a crashed cluster node that holds only some shards.
func (n *splitNode) replicasOf(shards ...topology.ShardID) Copy {
	keep := func(key []byte) bool {
		return slices.Contains(shards, topology.ShardID(binary.BigEndian.Uint32(key[1:])))
	}
	return Copy{Log: n.copyOf(n.log, keep), State: n.copyOf(n.synced, keep)}
}

func (n *splitNode) newBody() string {
	n.sent = append(n.sent, fmt.Sprintf("<%d>", len(n.sent)))
	return n.sent[len(n.sent)-1]
}

// exhaust sends a message that the next receive moves to the dead-letter queue.
func (n *splitNode) exhaust(source string) {
	n.apply(0, sendTo(source, n.newBody()))
	n.receive(source)
}

func (n *splitNode) receive(source string) {
	n.apply(0, &wire.ReceiveMessageRequest{QueueRef: refTo(source), VisibilityTimeout: wire.Int(0)})
}

func (n *splitNode) deadLetter(source string) {
	n.exhaust(source)
	n.receive(source)
}

func (n *splitNode) publish() {
	entry := wire.PublishEntry{NewMessage: wire.NewMessage{MessageBody: n.newBody()}}
	n.apply(0, &wire.PublishRequest{TopicRef: sourceTopic, Entries: []wire.PublishEntry{entry}})
}

// startTask starts a task that moves one message per step to the far queue.
func (n *splitNode) startTask(source string) wire.TaskHandle {
	arn := func(name string) string { return wire.QueueARN(n.cfg.Region, n.cfg.Account, name) }
	started := n.apply(0, &wire.StartMessageMoveTaskRequest{
		Source: source, SourceARN: arn(source), Destination: farQueue, DestinationARN: arn(farQueue),
		MaxNumberOfMessagesPerSecond: wire.Int(1),
	})
	handle, _ := wire.ParseTaskHandle(started.Response.(*wire.StartMessageMoveTaskResponse).TaskHandle)
	return handle
}

// step runs the tasks of shard 0 in an entry without commands.
func (n *splitNode) step() {
	n.now += 1000
	n.apply(0)
}

func (n *splitNode) reroute() { n.apply(0, &queue.RerouteCommand{Settled: 4}) }

// send lets the target accept the oldest transfer of an outbox, and returns the command that settles it.
func (n *splitNode) send(to uint32) *queue.SettleCommand {
	n.save(0)
	got := n.apply(queue.TargetShard(to), n.shards[0].NextTransfers(to, 1)).Response.(*queue.AcceptResponse)
	return &queue.SettleCommand{To: to, First: got.First, Outcomes: got.Outcomes}
}

func (n *splitNode) transfer(to uint32) { n.apply(0, n.send(to)) }

func (n *splitNode) drain() {
	for n.shards[0].Transfers() > 0 {
		targets := n.shards[0].TransferTargets()
		if len(targets) == 0 || queue.TargetShard(targets[0]) > newShard {
			n.t.Fatalf("%d transfers never end; their routes are %v", n.shards[0].Transfers(), targets)
		}
		n.transfer(targets[0])
	}
}

// outboxesRecord selects the record that has the numbers of shard 0's outboxes; see node/queue/internal/keys/keys.go.
const outboxesRecord = "\x00\x00\x00\x00\x00\x00\x00\x00p"

// corrupt returns the synced state without the records of shard 0 that have one of the bodies, or are the outboxesRecord.
func (n *splitNode) corrupt(lose ...string) *lossyStore {
	s, prefix := &lossyStore{Reader: n.synced, lost: map[string]bool{}}, store.GenerationPrefix(0, 1)
	n.check(n.synced.Scan([]byte{0}, []byte{0xff}, func(key, value []byte) bool {
		for _, text := range lose {
			if bytes.HasPrefix(key, prefix) && (strings.HasSuffix(string(key), text) || strings.Contains(string(value), text)) {
				s.lost[string(key)] = true
			}
		}
		return true
	}))
	return s
}

// repair continues on a rebuilt state, and returns the number of copies of each body once all transfers have ended.
func (n *splitNode) repair(lose ...string) map[string]int {
	repaired := newStore()
	_, _, err := Rebuild(n.cfg, n.log, n.corrupt(lose...), repaired, discard{})
	n.check(err)
	n.open(repaired)
	n.drain()
	return countBodies([]*queue.Machine{n.shards[0].Machine, n.shards[newShard].Machine})
}

// export returns the number of copies of each body in an export.
func (n *splitNode) export(copies ...Copy) map[string]int {
	e, err := Export(n.cfg, copies)
	n.check(err)
	return countBodies(e.Machines())
}

func countBodies(machines []*queue.Machine) map[string]int {
	counts := map[string]int{}
	b, _ := queue.NewBackup(machines) // the shards may be at different points
	for _, m := range machines {
		for _, name := range m.Summary().Queues {
			b.Queue(m, name, func(next *queue.BackupMessage) bool { counts[next.Body]++; return true })
		}
	}
	b.InTransfer(func(next *queue.BackupMessage) { counts[next.Body]++ })
	return counts
}
