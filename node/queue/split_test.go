package queue

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// TestSplitPreservesQueueState runs random commands and occasionally migrates all queues to the next shard, copying the first queue between
// commands. The specification is not told of the splits, so they must be unobservable.
func TestSplitPreservesQueueState(t *testing.T) {
	skipIfShort(t)
	for _, queues := range [][]string{{"a", "b", "ab"}, {"a.fifo", "b.fifo"}} {
		t.Run(queues[0], rapid.MakeCheck(func(t *rapid.T) {
			p := &splitPair{pair: newPair(t, queues...)}
			p.limits.DeletedQueueWindow = 0 // tombstones do not migrate
			p.resetSpec()
			// Map nonexistent queues to the latest shard, so that no move needs a transfer.
			p.config.ShardOf = func(string) uint32 { return p.config.Shard }
			p.config.NextShard = func(name string, shard uint32) uint32 {
				if _, exists := p.both[1].names.Get(name); exists { // the twin is the last to drop the queue
					return shard + 1
				}
				return math.MaxUint32
			}
			p.open(t, 0)
			p.open(t, 1)
			p.beginShard(t)
			actions := p.actions()
			actions["copy"], actions["copy more"], actions["split"], actions["list"] = p.copy, p.copy, p.split, p.list
			if !wire.IsFIFO(queues[0]) {
				actions["send backlog"], actions["receive many"] = p.sendBacklog, p.receiveMany
			}
			create := actions["create"]
			actions["create"] = func(t *rapid.T) { // reindex, because NextShard changes once the twin also has the queue
				create(t)
				for _, q := range p.both[0].names.Values() {
					p.both[0].index(q)
				}
			}
			t.Repeat(actions)
			p.endRound(t)
		}))
	}
}

// splitPair is a pair whose queues migrate to the machines in next, which then replace the pair's own.
type splitPair struct {
	*pair
	next       [2]*Machine
	nextStores [2]*memoryStore
}

// beginShard opens the empty machines of the next shard.
func (p *splitPair) beginShard(t *rapid.T) {
	for i := range p.next {
		c := p.config
		c.Shard++
		p.nextStores[i] = newMemoryStore()
		var err error
		if p.next[i], err = Open(p.nextStores[i], c); err != nil {
			t.Fatal(err)
		}
	}
}

// list lists queues, except during a split, when a listing spans several shards.
func (p *splitPair) list(t *rapid.T) {
	if p.both[0].split.migrateBelow == 0 {
		p.pair.list(t)
	}
}

// copy copies one chunk of the oldest queue to the next shard, without freezing the queue.
func (p *splitPair) copy(t *rapid.T) {
	p.endRound(t)
	names, maxBytes := inOrderOfCreation(p.both[0]), rapid.SampledFrom([]int{100, 1000}).Draw(t, "bytes")
	for i, parent := range p.both {
		if chunk, _ := parent.NextChunk("", maxBytes); chunk == nil && len(names) > 0 {
			p.beginCopy(t, parent, names[0])
		}
		p.migrateStep(t, i, maxBytes, false)
	}
}

func (p *splitPair) beginCopy(t *rapid.T, m *Machine, name string) {
	p.applyEntry(t, m, m.Now(), &SplitCommand{Shards: m.config.Shard + 2, Migrate: true})
	p.applyEntry(t, m, m.Now(), &CopyCommand{QueueName: name})
}

// migrateStep runs the next step of machine i's migration and reports whether the migration is complete. It freezes the queue only if
// mayFreeze is set.
func (p *splitPair) migrateStep(t *rapid.T, i, maxBytes int, mayFreeze bool) (done bool) {
	parent, next := p.both[i], p.next[i]
	now := max(parent.Now(), next.Now())
	has := p.applyEntry(t, next, now, &IngestCommand{}).Response.(*IngestResponse)
	chunk, _ := parent.NextChunk(has.After, maxBytes)
	switch {
	case chunk == nil:
		return true
	case has.Ingested == chunk.Number:
		p.applyEntry(t, parent, parent.Now(), &CutoverCommand{Number: chunk.Number})
	case !chunk.IsPrecopy() || !chunk.Last:
		if need := chunk.minFormat(); need > max(codec.Format(p.format), codec.FormatSplits) {
			t.Fatalf("a chunk from format %d needs format %d", p.format, need)
		}
		p.applyEntry(t, next, now, chunk)
	case mayFreeze:
		if res := p.applyEntry(t, parent, parent.Now(), &FreezeCommand{}); res.Err != nil {
			t.Fatal(res.Err)
		}
	}
	return false
}

// split migrates all queues to the next shard.
func (p *splitPair) split(t *rapid.T) {
	p.endRound(t)
	later := wire.Time(rapid.SampledFrom([]int{0, 0, 1, 3000}).Draw(t, "later"))
	p.both[0].names.Scan(func(_ string, q *queue) bool {
		needsSteps := p.format >= byte(codec.FormatDueSteps) && p.limits.DueBatch < maxStep && q.nextTimeout() <= p.both[0].Now()+later
		if needsSteps || q.activeTask() != nil || (q.delayed.Len() > 0 && q.isFIFO) || q.firstExpiry(&ExpiryDeferral{}) <= p.both[0].Now()+later {
			later = 0 // a clock jump would leave stepwise work behind the specification
		}
		return true
	})
	maxBytes := rapid.SampledFrom([]int{100, 1 << 20}).Draw(t, "bytes")
	p.config.Shard++
	for i, parent := range p.both {
		p.applyEntry(t, p.next[i], parent.Now()+later, &TickCommand{})
		for !p.migrateStep(t, i, maxBytes, true) {
		}
		for _, name := range inOrderOfCreation(parent) {
			p.beginCopy(t, parent, name)
			for !p.migrateStep(t, i, maxBytes, true) {
			}
		}
		if len(parent.queues) > 0 || len(parent.keyspaces()) > 0 {
			t.Fatal("the parent shard still has queues or keyspaces")
		}
	}
	p.both, p.stores = p.next, p.nextStores
	p.beginShard(t)
}

// applyEntry applies an entry with a command to one machine.
func (p *splitPair) applyEntry(t *rapid.T, m *Machine, at wire.Time, cmd wire.Request) Result {
	m.Begin(Stamp{Time: at, Limits: p.limits, Format: p.format})
	decoded, err := DecodeCommand(AppendCommand(nil, cmd))
	if err != nil {
		t.Fatal(err)
	}
	result := m.Apply(decoded, true)
	m.Flush()
	if chunk, ok := cmd.(*IngestCommand); !ok || chunk.Last { // Check reads the whole store, so skip it for intermediate chunks
		if err := m.Check(); err != nil {
			t.Fatalf("%s: %v", cmd.Action(), err)
		}
	}
	return result
}

func inOrderOfCreation(m *Machine) (names []string) {
	m.names.Scan(func(name string, _ *queue) bool {
		names = append(names, name)
		return true
	})
	slices.SortFunc(names, func(a, b string) int {
		q, _ := m.names.Get(a)
		other, _ := m.names.Get(b)
		return cmp.Compare(q.id, other.id)
	})
	return names
}

// TestTransferFollowsMigratedQueue is [TestTransferExactlyOnce] during a split. One queue migrates up front, because transfers occur only
// once both shards have queues.
func TestTransferFollowsMigratedQueue(t *testing.T) {
	skipIfShort(t)
	rapid.Check(t, func(t *rapid.T) {
		w := &twoShards{clock: 1000, places: map[string]int{}, names: []string{"a", "far-a", "far-b", "far-c"}, splits: true}
		if rapid.Bool().Draw(t, "FIFO") {
			w.names = []string{"a.fifo", "far-a.fifo", "far-b.fifo", "far-c.fifo"}
		}
		for shard := range w.machines {
			w.stores[shard], w.formats[shard] = newMemoryStore(), rapid.SampledFrom([]byte{byte(codec.FormatSplits), newestFormat}).Draw(t, "format")
			w.open(t, uint32(shard))
		}
		for _, name := range w.names {
			w.createQueue(t, name)
		}
		for range 20 {
			w.send(t)
		}
		w.apply(t, 0, &SplitCommand{Shards: 2, Migrate: true})
		for w.machines[0].place(w.names[1]) != Migrated {
			w.migrate(t)
		}
		actions, migrate := w.actions(), func(t *rapid.T) { w.migrate(t) }
		actions["migrate"], actions["migrate more"] = migrate, migrate
		t.Repeat(actions)
		w.finish(t)
		if n, _ := w.machines[0].PendingMigrations(); n > 0 {
			t.Fatalf("%d queues have not migrated", n)
		}
		w.drain(t)
	})
}

// drain receives and deletes all messages.
func (w *twoShards) drain(t *rapid.T) {
	w.clock += wire.Time(time.Hour.Milliseconds())
	for _, name := range w.names {
		ref := wire.QueueRef{Name: name}
		w.apply(t, w.home(name), &wire.SetQueueAttributesRequest{QueueRef: ref, Attributes: wire.Pairs{{Name: wire.AttrRedrivePolicy}}})
		for w.stored(name) > 0 {
			got := w.apply(t, w.home(name), &wire.ReceiveMessageRequest{QueueRef: ref}).Response.(*wire.ReceiveMessageResponse)
			if len(got.Messages) == 0 {
				t.Fatalf("queue %s counts %d messages, but a receive returned none", name, w.stored(name))
			}
			w.apply(t, w.home(name), &wire.DeleteMessageRequest{QueueRef: ref, ReceiptHandle: got.Messages[0].ReceiptHandle})
		}
	}
}

// migrationStep is a migration command and the shard that applies it.
type migrationStep struct {
	shard uint32
	cmd   wire.Request
}

// migrate runs the next step of a migration to shard 1, sometimes after replaying an earlier step. It reports whether
// there was a next step.
func (w *twoShards) migrate(t *rapid.T) bool {
	if q := w.machines[0].migrating(); q == nil || !w.machines[0].isFrozen(q) {
		w.formats[1] = max(w.formats[0], w.formats[1]) // a leader copies and freezes a queue only for a shard that has its format
	}
	if len(w.steps) > 0 && rapid.IntRange(0, 3).Draw(t, "repeated") == 0 {
		s := rapid.SampledFrom(w.steps[max(0, len(w.steps)-10):]).Draw(t, "step")
		w.apply(t, s.shard, s.cmd)
	}
	from, has := w.machines[0], w.apply(t, 1, &IngestCommand{}).Response.(*IngestResponse)
	chunk, _ := from.NextChunk(has.After, rapid.SampledFrom([]int{1, 300, 1000, 1 << 20}).Draw(t, "bytes"))
	step := migrationStep{0, nil}
	switch _, name := from.PendingMigrations(); {
	case name != "":
		step.cmd = &CopyCommand{QueueName: name}
	case chunk == nil, chunk.IsPrecopy() && chunk.Last && !from.CanFreeze():
		return false
	case chunk.IsPrecopy() && chunk.Last:
		step.cmd = &FreezeCommand{}
	case has.Ingested == chunk.Number:
		step.cmd = &CutoverCommand{Number: has.Ingested}
	default:
		step = migrationStep{1, chunk}
	}
	w.steps = append(w.steps, step)
	w.apply(t, step.shard, step.cmd)
	return true
}

func TestChunkFormatIgnoresGroupIDs(t *testing.T) {
	for _, class := range []byte{keys.InFlight, keys.Delayed} {
		for length := range wire.MaxGroupIDLength + 1 {
			record := codec.Append(nil, withGroup{&state{group: strings.Repeat("g", length)}})
			chunk := IngestCommand{Keys: []StoredKey{{string(class), string(record)}}}
			if got := chunk.minFormat(); got != codec.FormatSplits {
				t.Fatalf("class %c with a group ID of %d bytes needs format %d", class, length, got)
			}
		}
	}
}
