package queue

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// TestTransferExactlyOnce checks that every undeleted message is always in exactly one queue or transfer (G7). It runs
// two shards whose queues dead-letter to each other, with queue deletions, move tasks, restarts, repairs, and lost,
// duplicated and delayed transfer commands.
func TestTransferExactlyOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newTwoShards(t)
		actions := w.actions()
		actions["lose transfer numbers"], actions["upgrade"] = w.loseTransferNumbers, w.upgrade
		t.Repeat(actions)
		w.finish(t)
	})
}

// twoShards holds two machines and every command sent between them, any of which may arrive again at any time.
type twoShards struct {
	stores   [2]*memoryStore
	machines [2]*Machine
	formats  [2]byte  // each shard's entry format
	hasOld   bool     // an entry predates the size bounds
	names    []string // queue names
	clock    wire.Time
	entry    uint64
	sent     int
	places   map[string]int // the messages that must exist, by body
	handles  []heldHandle
	accepts  []*AcceptCommand
	settles  []*SettleCommand
	settler  []uint32 // settler[i] is the shard that applies settles[i]
	splits   bool     // if set, all queues start on shard 0 and some migrate to shard 1
	steps    []migrationStep
}

type heldHandle struct{ queue, handle, body string }

// actions returns the operations from which rapid chooses.
func (w *twoShards) actions() map[string]func(*rapid.T) {
	return map[string]func(*rapid.T){
		"": w.checkPlaces, "send": w.send, "receive": w.receive, "again": w.receive, "delete": w.deleteMessage, "gone": w.deleteQueue,
		"create": w.create, "task": w.task, "advance": w.advance, "restart": w.restart, "pack": w.pack, "accept": w.accept, "settle": w.settle,
		"restore": w.restore,
	}
}

// newTwoShards returns two shards with either standard or FIFO queues.
func newTwoShards(t *rapid.T) *twoShards {
	w := openTwoShards(t, "a", "b", "far-a", "far-b")
	if rapid.Bool().Draw(t, "FIFO") {
		w.names = []string{"a.fifo", "b.fifo", "far-a.fifo", "far-b.fifo"}
	}
	for range w.names {
		w.create(t)
	}
	return w
}

// openTwoShards returns two empty shards.
func openTwoShards(t *rapid.T, names ...string) *twoShards {
	w := &twoShards{clock: 1000, places: map[string]int{}, names: names}
	for i := range w.machines {
		w.stores[i] = newMemoryStore()
		w.formats[i] = rapid.SampledFrom([]byte{1, 2, 4, newestFormat, newestFormat}).Draw(t, "format")
		w.open(t, uint32(i))
	}
	return w
}

const newestFormat = byte(codec.NextFormat - 1)

func (w *twoShards) upgrade(t *rapid.T) {
	format := &w.formats[rapid.IntRange(0, 1).Draw(t, "shard")]
	*format = max(*format, rapid.SampledFrom([]byte{2, newestFormat}).Draw(t, "format"))
}

func (w *twoShards) open(t *rapid.T, shard uint32) {
	c := Config{Account: pairAccount, Region: pairRegion, Shard: shard, ShardOf: scriptShard}
	c.PageKeys = rapid.SampledFrom([]int{2, defaultPageKeys}).Draw(t, "page")
	if w.splits {
		c.ShardOf = func(string) uint32 { return 0 }
		c.NextShard = func(name string, from uint32) uint32 {
			if from < scriptShard(name) {
				return 1
			}
			return math.MaxUint32
		}
	}
	m, err := Open(w.stores[shard], c)
	if err != nil {
		t.Fatal(err)
	}
	w.machines[shard] = m
}

// home returns the shard that serves a queue name.
func (w *twoShards) home(name string) uint32 {
	switch {
	case !w.splits:
		return scriptShard(name)
	case w.machines[0].place(name) == Migrated:
		return 1
	}
	return 0
}

// apply applies a command to a shard and checks the shard's consistency.
func (w *twoShards) apply(t *rapid.T, shard uint32, cmd wire.Request) Result {
	w.entry++
	limits := DefaultLimits()
	limits.DeletedQueueWindow = 0
	s := Stamp{Time: w.clock, Limits: limits, Format: w.formats[shard]}
	binary.BigEndian.PutUint64(s.Seed[:], w.entry)
	m := w.machines[shard]
	checkRejections := w.rejectionCheck(m, cmd)
	m.Begin(s)
	result := m.Apply(cmd, true)
	m.Flush()
	if err := m.Check(); err != nil {
		t.Fatalf("%s: %v", cmd.Action(), err)
	}
	checkRejections(t)
	w.hasOld = w.hasOld || s.Format < byte(codec.FormatLargestMessage)
	checkSizeBounds(t, m, !w.hasOld)
	return result
}

// rejectionCheck must be called before cmd is applied. The returned function fails the test if cmd has rejected a
// transfer to an existing queue.
func (w *twoShards) rejectionCheck(m *Machine, cmd wire.Request) func(*rapid.T) {
	exists := func(name string) bool {
		_, here := w.machines[0].names.Get(name)
		_, there := w.machines[1].names.Get(name)
		return here || there
	}
	switch cmd := cmd.(type) {
	case *AcceptCommand:
		before := m.inboxFrom(cmd.From)
		return func(t *rapid.T) {
			box := m.inboxFrom(cmd.From)
			for n := max(before.next(), cmd.First); n < box.next(); n++ {
				if to := cmd.Transfers[n-cmd.First].Target; box.outcomes[n-box.first] == Rejected && exists(to) {
					t.Fatalf("a transfer to the existing queue %s was rejected", to)
				}
			}
		}
	case *SettleCommand:
		var passed []outboxEntry
		for i, outcome := range cmd.Outcomes {
			var o outboxEntry
			if m.get(keys.ForOutboxEntry(nil, cmd.To, cmd.First+uint64(i)), &o) && outcome == Forwarded && o.Source != o.Target && exists(o.Target) {
				passed = append(passed, o)
			}
		}
		return func(t *rapid.T) {
			for _, o := range passed {
				if slices.Contains(w.bodies(t, o.Source), o.record.body) {
					t.Fatalf("a transfer to the existing queue %s returned to queue %s", o.Target, o.Source)
				}
			}
		}
	}
	return func(*rapid.T) {}
}

func (w *twoShards) ref(t *rapid.T) wire.QueueRef {
	return wire.QueueRef{Name: rapid.SampledFrom(w.names).Draw(t, "queue")}
}

func (w *twoShards) create(t *rapid.T) { w.createQueue(t, w.ref(t).Name) }

func (w *twoShards) createQueue(t *rapid.T, name string) {
	policy := redriveTo(rapid.SampledFrom(w.names).Draw(t, "target"), rapid.IntRange(1, 2).Draw(t, "receives"))
	attributes := wire.Pairs{{Name: wire.AttrRedrivePolicy, Value: policy}}
	attributes = wire.MergeAttributes(wire.DefaultAttributes(wire.IsFIFO(name)), attributes)
	result := w.apply(t, w.home(name), &wire.CreateQueueRequest{QueueName: name, Attributes: attributes})
	if result.Err != nil && rapid.Bool().Draw(t, "set") {
		ref := wire.QueueRef{Name: name}
		w.apply(t, w.home(name), &wire.SetQueueAttributesRequest{QueueRef: ref, Attributes: attributes})
	}
}

func (w *twoShards) send(t *rapid.T) {
	req := &wire.SendMessageRequest{QueueRef: w.ref(t)}
	w.sent++
	req.MessageBody = strings.Repeat("0", rapid.IntRange(0, 9).Draw(t, "padding")) + strconv.Itoa(w.sent)
	if wire.IsFIFO(req.Name) {
		req.MessageDeduplicationID = req.MessageBody
		req.MessageGroupID = rapid.SampledFrom([]string{"g", "h"}).Draw(t, "group")
	} else {
		req.DelaySeconds = wire.Int(rapid.SampledFrom([]int32{0, 0, 0, 1}).Draw(t, "delay"))
		req.MessageGroupID = rapid.SampledFrom([]string{"", "", "g", "h"}).Draw(t, "group")
	}
	if _, sent := w.apply(t, w.home(req.Name), req).Response.(*wire.SendMessageResponse); sent {
		w.places[req.MessageBody] = 1
	}
}

func (w *twoShards) receive(t *rapid.T) {
	req := &wire.ReceiveMessageRequest{QueueRef: w.ref(t), MaxNumberOfMessages: wire.Int(10)}
	req.VisibilityTimeout = wire.Int(rapid.SampledFrom([]int32{0, 0, 1}).Draw(t, "timeout"))
	got, _ := w.apply(t, w.home(req.Name), req).Response.(*wire.ReceiveMessageResponse)
	if got == nil {
		return
	}
	for i := range got.Messages {
		w.handles = append(w.handles, heldHandle{req.Name, got.Messages[i].ReceiptHandle, got.Messages[i].Body})
	}
}

// deleteMessage deletes with any handle issued so far, and uses the queue's counters to detect whether that removed a message.
func (w *twoShards) deleteMessage(t *rapid.T) {
	if len(w.handles) == 0 {
		t.Skip("no handle")
	}
	h := rapid.SampledFrom(w.handles).Draw(t, "handle")
	before := w.stored(h.queue)
	w.apply(t, w.home(h.queue), &wire.DeleteMessageRequest{
		QueueRef: wire.QueueRef{Name: h.queue}, ReceiptHandle: h.handle,
	})
	if w.stored(h.queue) < before {
		delete(w.places, h.body)
	}
}

// stored returns a queue's message count.
func (w *twoShards) stored(name string) int {
	q, ok := w.machines[w.home(name)].names.Get(name)
	if !ok {
		return 0
	}
	return q.stored()
}

func (w *twoShards) deleteQueue(t *rapid.T) {
	if rapid.IntRange(0, 2).Draw(t, "skip") > 0 {
		return
	}
	ref := w.ref(t)
	if w.machines[0].place(ref.Name) == Frozen {
		return
	}
	for _, body := range w.bodies(t, ref.Name) {
		delete(w.places, body)
	}
	w.apply(t, w.home(ref.Name), &wire.DeleteQueueRequest{QueueRef: ref})
}

func (w *twoShards) task(t *rapid.T) {
	source, to := w.ref(t).Name, w.ref(t).Name
	req := &wire.StartMessageMoveTaskRequest{SourceARN: wire.QueueARN(pairRegion, pairAccount, source), Source: source}
	if rapid.Bool().Draw(t, "to") && to != source {
		req.DestinationARN, req.Destination = wire.QueueARN(pairRegion, pairAccount, to), to
	}
	w.apply(t, w.home(source), req)
}

func (w *twoShards) advance(t *rapid.T) {
	w.clock += wire.Time(rapid.IntRange(0, 700).Draw(t, "ms"))
	w.apply(t, 0, &TickCommand{})
	w.apply(t, 1, &TickCommand{})
}

func (w *twoShards) restart(t *rapid.T) { w.open(t, uint32(rapid.IntRange(0, 1).Draw(t, "shard"))) }

// loseTransferNumbers settles all transfers, deletes some outbox and inbox records, and repairs both shards.
func (w *twoShards) loseTransferNumbers(t *rapid.T) {
	if rapid.IntRange(0, 9).Draw(t, "skip") > 0 {
		return
	}
	w.finish(t)
	w.accepts, w.settles, w.settler = nil, nil, nil
	for shard, store := range w.stores {
		for _, key := range [][]byte{keys.InShard(nil, keys.Outboxes), keys.ForRoute(nil, keys.Inbox, uint32(1-shard))} {
			if rapid.Bool().Draw(t, "lost") {
				store.Delete(key)
			}
		}
		if losses, err := Repair(store, w.machines[shard].config, func() {}); err != nil || len(losses) > 0 {
			t.Fatalf("repaired %+v, %v", losses, err)
		}
	}
	if err := ReconcileTransfers([]Store{w.stores[0], w.stores[1]}); err != nil {
		t.Fatal(err)
	}
	w.open(t, 0)
	w.open(t, 1)
}

func (w *twoShards) pack(t *rapid.T) {
	shard := uint32(rapid.IntRange(0, 1).Draw(t, "shard"))
	limit := rapid.SampledFrom([]int{1, 1 << 20}).Draw(t, "bytes")
	if cmd := w.nextTransfers(shard, limit); cmd != nil {
		w.accepts = append(w.accepts, cmd)
	}
}

func (w *twoShards) nextTransfers(shard uint32, limit int) *AcceptCommand {
	if !slices.Contains(w.machines[shard].TransferTargets(), 1-shard) {
		return nil
	}
	return w.machines[shard].NextTransfers(1-shard, limit)
}

// accept applies the latest or an earlier AcceptCommand and saves the response.
func (w *twoShards) accept(t *rapid.T) {
	if len(w.accepts) == 0 {
		t.Skip("no command was sent")
	}
	cmd := w.accepts[len(w.accepts)-1]
	if rapid.Bool().Draw(t, "old") {
		cmd = rapid.SampledFrom(w.accepts).Draw(t, "command")
	}
	resp := w.apply(t, cmd.To, cmd).Response.(*AcceptResponse)
	w.settles = append(w.settles, &SettleCommand{To: cmd.To, First: resp.First, Outcomes: resp.Outcomes})
	w.settler = append(w.settler, cmd.From)
}

// settle applies the latest or an earlier response to its source shard.
func (w *twoShards) settle(t *rapid.T) {
	if len(w.settles) == 0 {
		t.Skip("no response")
	}
	i := len(w.settles) - 1
	if rapid.Bool().Draw(t, "old") {
		i = rapid.IntRange(0, i).Draw(t, "response")
	}
	w.forgetLost(w.settler[i], w.settles[i])
	w.apply(t, w.settler[i], w.settles[i])
}

// forgetLost stops expecting the rejected messages whose source queue was deleted, since settling drops them.
func (w *twoShards) forgetLost(shard uint32, cmd *SettleCommand) {
	for i, outcome := range cmd.Outcomes {
		value, err := w.stores[shard].Get(keys.ForOutboxEntry(nil, cmd.To, cmd.First+uint64(i)))
		if err != nil || outcome == Accepted {
			continue // already settled, or accepted
		}
		var o outboxEntry
		codec.Read(value, &o)
		if outcome == Forwarded && (shard == 0 || w.machines[1].targetQueue(&o.Transfer) != nil) {
			continue // the transfer is forwarded to the queue's new shard
		}
		if w.machines[shard].queues[o.origin] == nil {
			delete(w.places, o.record.body)
		}
	}
}

// bodies reads the messages of a queue from the store.
func (w *twoShards) bodies(t *rapid.T, name string) (bodies []string) {
	m := w.machines[w.home(name)]
	if q, ok := m.names.Get(name); ok {
		m.eachStored(q, 0, q.next, func(s stored) bool {
			r := m.readMessage(q, s.ordinal)
			bodies = append(bodies, r.body)
			return true
		})
	}
	if m.Err() != nil {
		t.Fatal(m.Err())
	}
	return bodies
}

// orphans returns the messages in transfer whose source queue was deleted and whose target has rejected or would reject
// them. A backup omits them.
func (w *twoShards) orphans() map[string]int {
	found := map[string]int{}
	for shard, m := range w.machines {
		other := w.machines[1-shard]
		box, in := m.outboxTo(other.config.Shard), other.inboxFrom(m.config.Shard)
		for n := box.first; n < box.next; n++ {
			o, _ := m.outboxEntry(box.to, n)
			_, exists := other.names.Get(o.Target)
			_, here := m.names.Get(o.Target)
			arrived, outcome := n < in.next(), Rejected
			if exists = exists || here; arrived && n >= in.first {
				outcome = in.outcomes[n-in.first]
			}
			if m.queues[o.origin] == nil && ((arrived && (outcome == Rejected || (outcome == Forwarded && !exists))) || (!arrived && !exists)) {
				found[o.record.body]++
			}
		}
	}
	return found
}

func (w *twoShards) checkPlaces(t *rapid.T) {
	found := w.orphans()
	var parts [2]*Backup // one backup per shard, as if they were on different nodes
	for shard, m := range w.machines {
		var err error
		if parts[shard], err = NewBackup([]*Machine{m}, w.machines[1-shard].Summary()); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range w.names {
		if bodies := w.bodies(t, name); len(bodies) != w.stored(name) {
			t.Fatalf("queue %s counts %d messages, and has %v", name, w.stored(name), bodies)
		}
		for shard, part := range parts {
			part.Queue(w.machines[shard], name, func(a *BackupMessage) bool {
				found[a.Body]++
				return true
			})
		}
	}
	for _, part := range parts {
		part.InTransfer(func(a *BackupMessage) { found[a.Body]++ })
	}
	if fmt.Sprint(found) != fmt.Sprint(w.places) {
		t.Fatalf("copies per message: got %v, want %v", found, w.places)
	}
}

// finish runs all transfers, tasks and migrations to completion, and checks that no message is lost or duplicated.
func (w *twoShards) finish(t *rapid.T) {
	for range 1000 {
		w.clock += 100
		moves := 0
		for shard := range uint32(2) {
			w.apply(t, shard, &TickCommand{})
			if w.splits && w.migrate(t) {
				moves++
			}
			if cmd := w.nextTransfers(shard, 1<<20); cmd != nil {
				moves++
				resp := w.apply(t, cmd.To, cmd).Response.(*AcceptResponse)
				settle := &SettleCommand{To: cmd.To, First: resp.First, Outcomes: resp.Outcomes}
				w.forgetLost(shard, settle)
				w.apply(t, shard, settle)
			}
			if _, busy := w.machines[shard].NextUrgent(); busy {
				moves++
			}
		}
		w.checkPlaces(t)
		if moves == 0 {
			return
		}
	}
	t.Fatal("transfers, tasks or migrations did not finish")
}
