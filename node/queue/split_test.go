package queue

import (
	"cmp"
	"math"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"sqsd/node/codec"
	"sqsd/wire"
)

// TestAQueueThatChangesItsShardStaysWhatItIs drives queues with random commands, and lets all of them go to the next shard now and then.
// The first one is copied while commands go on. The specification knows nothing of that.
func TestAQueueThatChangesItsShardStaysWhatItIs(t *testing.T) {
	for _, queues := range [][]string{{"a", "b", "ab"}, {"a.fifo", "b.fifo"}} {
		t.Run(queues[0], rapid.MakeCheck(func(t *rapid.T) {
			p := &leavingPair{pair: newPair(t, queues...)}
			p.limits.DeletedQueueWindow = 0 // refused names stay where they are
			p.specify()
			// A queue that does not exist counts as one of the latest shard: that has nobody to ask.
			p.config.ShardOf = func(string) uint32 { return p.config.Shard }
			p.config.NextShard = func(name string, shard uint32) uint32 {
				if _, exists := p.both[1].names.Get(name); exists { // the twin lets it go last
					return shard + 1
				}
				return math.MaxUint32
			}
			p.open(t, 0)
			p.open(t, 1)
			p.beginShard(t)
			actions := p.actions()
			actions["copy"], actions["copy more"], actions["split"], actions["list"] = p.copy, p.copy, p.split, p.list
			create := actions["create"]
			actions["create"] = func(t *rapid.T) { // NextShard has another result once the twin has the queue, too
				create(t)
				for _, q := range p.both[0].names.Values() {
					p.both[0].index(q)
				}
			}
			t.Repeat(actions)
			p.round(t)
		}))
	}
}

// leavingPair is a pair whose queues go to those machines of the next shard, which then take its place.
type leavingPair struct {
	*pair
	next [2]*Machine
	made [2]*memoryStore // their stores
}

// beginShard begins the next shard.
func (p *leavingPair) beginShard(t *rapid.T) {
	for i := range p.next {
		c := p.config
		c.Shard++
		p.made[i] = newMemoryStore()
		var err error
		if p.next[i], err = Open(p.made[i], c); err != nil {
			t.Fatal(err)
		}
	}
}

// list lists queues, unless a shard has let some go: then it takes more than one to answer.
func (p *leavingPair) list(t *rapid.T) {
	if p.both[0].split.gives == 0 {
		p.pair.list(t)
	}
}

// copy brings a part of the oldest queue to the next shard, unless the queue would have to stand still for it.
func (p *leavingPair) copy(t *rapid.T) {
	p.round(t)
	names, most := inOrderOfCreation(p.both[0]), rapid.SampledFrom([]int{100, 1000}).Draw(t, "bytes")
	for i, parent := range p.both {
		if part, _ := parent.NextChunk("", most); part == nil && len(names) > 0 {
			p.beginCopy(t, parent, names[0])
		}
		p.bring(t, i, most, false)
	}
}

func (p *leavingPair) beginCopy(t *rapid.T, m *Machine, name string) {
	p.entryOf(t, m, m.Now(), &SplitCommand{Shards: m.config.Shard + 2, Migrate: true})
	p.entryOf(t, m, m.Now(), &CopyCommand{QueueName: name})
}

// bring brings the next part of the queue that is leaving to the next shard, and says whether nothing is left of it. The queue is frozen if
// it must and may.
func (p *leavingPair) bring(t *rapid.T, i, most int, mayStandStill bool) (done bool) {
	parent, next := p.both[i], p.next[i]
	now := max(parent.Now(), next.Now())
	has := p.entryOf(t, next, now, &IngestCommand{}).Response.(*IngestResponse)
	part, _ := parent.NextChunk(has.After, most)
	switch {
	case part == nil:
		return true
	case has.Ingested == part.Number:
		p.entryOf(t, parent, parent.Now(), &CutoverCommand{Number: part.Number})
	case !part.IsPrecopy() || !part.Last:
		p.entryOf(t, next, now, part)
	case mayStandStill:
		if res := p.entryOf(t, parent, parent.Now(), &FreezeCommand{}); res.Err != nil {
			t.Fatal(res.Err)
		}
	}
	return false
}

// split lets all queues go to the next shard.
func (p *leavingPair) split(t *rapid.T) {
	p.round(t)
	later := wire.Time(rapid.SampledFrom([]int{0, 0, 1, 3000}).Draw(t, "later"))
	p.both[0].names.Scan(func(_ string, q *queue) bool {
		if q.activeTask() != nil || q.delayed.count > 0 && q.isFIFO || q.firstExpiry() <= p.both[0].Now()+later {
			later = 0 // what has steps is behind then
		}
		return true
	})
	most := rapid.SampledFrom([]int{100, 1 << 20}).Draw(t, "bytes")
	p.config.Shard++
	for i, parent := range p.both {
		p.entryOf(t, p.next[i], parent.Now()+later, &TickCommand{})
		for !p.bring(t, i, most, true) {
		}
		for _, name := range inOrderOfCreation(parent) {
			p.beginCopy(t, parent, name)
			for !p.bring(t, i, most, true) {
			}
		}
		if len(parent.queues) > 0 || len(parent.keyspaces()) > 0 {
			t.Fatal("something is left in the old shard")
		}
	}
	p.both, p.stores = p.next, p.made
	p.beginShard(t)
}

// entryOf applies an entry with a command to one machine.
func (p *leavingPair) entryOf(t *rapid.T, m *Machine, at wire.Time, cmd wire.Request) Result {
	m.Begin(Stamp{Time: at, Limits: p.limits, Format: p.format})
	decoded, err := DecodeCommand(AppendCommand(nil, cmd))
	if err != nil {
		t.Fatal(err)
	}
	result := m.Apply(decoded, true)
	m.Flush()
	if part, ok := cmd.(*IngestCommand); !ok || part.Last { // it reads everything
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

// TestAMovedMessageFollowsItsQueue is [TestAMovedMessageIsInOnePlace] while queues go from one shard to the other. The first one has
// left at the beginning, as only then messages move between the shards.
func TestAMovedMessageFollowsItsQueue(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := &twoShards{clock: 1000, places: map[string]int{}, names: []string{"a", "far-a", "far-b", "far-c"}, splits: true}
		if rapid.Bool().Draw(t, "FIFO") {
			w.names = []string{"a.fifo", "far-a.fifo", "far-b.fifo", "far-c.fifo"}
		}
		for shard := range w.machines {
			w.stores[shard], w.formats[shard] = newMemoryStore(), byte(codec.FormatSplits)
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
			w.leave(t)
		}
		actions, leave := w.actions(), func(t *rapid.T) { w.leave(t) }
		actions["leave"], actions["leave soon"] = leave, leave
		t.Repeat(actions)
		w.finish(t)
		if n, _ := w.machines[0].PendingMigrations(); n > 0 {
			t.Fatalf("%d queues have not left", n)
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
				t.Fatalf("queue %s counts %d messages, and gives none", name, w.stored(name))
			}
			w.apply(t, w.home(name), &wire.DeleteMessageRequest{QueueRef: ref, ReceiptHandle: got.Messages[0].ReceiptHandle})
		}
	}
}

// leaveStep is a command about a queue that leaves, in a shard.
type leaveStep struct {
	shard uint32
	cmd   wire.Request
}

// leave takes the next step of a queue that goes to shard 1, or one again that was taken before. It says whether there was one to take.
func (w *twoShards) leave(t *rapid.T) bool {
	if len(w.steps) > 0 && rapid.IntRange(0, 3).Draw(t, "repeated") == 0 {
		s := rapid.SampledFrom(w.steps[max(0, len(w.steps)-10):]).Draw(t, "step")
		w.apply(t, s.shard, s.cmd)
	}
	from, has := w.machines[0], w.apply(t, 1, &IngestCommand{}).Response.(*IngestResponse)
	part, _ := from.NextChunk(has.After, rapid.SampledFrom([]int{1, 300, 1000, 1 << 20}).Draw(t, "bytes"))
	step := leaveStep{0, nil}
	switch _, name := from.PendingMigrations(); {
	case name != "":
		step.cmd = &CopyCommand{QueueName: name}
	case part == nil, part.IsPrecopy() && part.Last && !from.CanFreeze():
		return false
	case part.IsPrecopy() && part.Last:
		step.cmd = &FreezeCommand{}
	case has.Ingested == part.Number:
		step.cmd = &CutoverCommand{Number: has.Ingested}
	default:
		step = leaveStep{1, part}
	}
	w.steps = append(w.steps, step)
	w.apply(t, step.shard, step.cmd)
	return true
}
