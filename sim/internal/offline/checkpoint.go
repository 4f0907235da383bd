package offline

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/disk/memdisk"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/store"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// The replay of the log makes the result of a repair uncertain, so the specification checks only which messages it keeps. The step before
// the replay has an exact result: the checkpoint without what the lost records held. This file checks that step.

// These are classes of keys; see node/queue/internal/keys/keys.go. A key's class follows its keyspace. An expiry deferral postpones the
// expiry of a shard's messages while its time is in doubt, and may restart their retention periods.
const (
	classOffset = 8

	catalogKeys, counterKeys, timeKeys         = "q", "c", "s"
	messageKeys, dedupKeys, subscriptionKeys   = "m", "d", "S"
	messageStateKeys, moveTaskKeys, outboxKeys = "rvw", "kj", "op"
	namespaceKeys, deferralKeys, keptKeys      = "g", "E", "D"
)

// lostRecords have keys without the shard's prefix.
type lostRecords []memdisk.Record

// has reports whether a record of one of the classes is lost whose key and value contain the given bytes.
func (l lostRecords) has(classes string, inKey, inValue []byte) bool {
	return slices.ContainsFunc(l, func(r memdisk.Record) bool {
		return strings.IndexByte(classes, r.Key[classOffset]) >= 0 && bytes.Contains(r.Key[classOffset+1:], inKey) &&
			bytes.Contains(r.Value, inValue)
	})
}

func (l lostRecords) hasAny(classes string) bool { return l.has(classes, nil, nil) }

func (l lostRecords) hasName(name string) bool {
	return slices.ContainsFunc(l, func(r memdisk.Record) bool {
		isCatalog := strings.IndexByte(catalogKeys, r.Key[classOffset]) >= 0
		return isCatalog && bytes.HasPrefix(r.Value[1:], append([]byte{byte(len(name))}, name...)) // after the format byte
	})
}

func rawID(id string) []byte {
	raw, _ := hex.DecodeString(strings.ReplaceAll(id, "-", ""))
	return raw
}

func position(m wire.PeekedMessage) []byte { return binary.BigEndian.AppendUint64(nil, m.Position) }

func recordsByClass(s *store.State) map[byte][]memdisk.Record {
	byClass := map[byte][]memdisk.Record{}
	_ = s.Scan(nil, []byte{0xff}, func(key, value []byte) bool { // memory cannot fail
		byClass[key[classOffset]] = append(byClass[key[classOffset]], memdisk.Record{Key: slices.Clone(key), Value: slices.Clone(value)})
		return true
	})
	return byClass
}

// drawLoss draws the classes first, so that rare records are lost as often as messages.
func drawLoss(byClass map[byte][]memdisk.Record, r engine.Random) (lost lostRecords) {
	for n := r.Between(1, 3); n > 0 && len(byClass) > 0; n-- {
		all := byClass[engine.OneOf(r, slices.Sorted(maps.Keys(byClass))...)]
		first := r.IntN(len(all))
		lost = append(lost, all[first:min(len(all), first+engine.OneOf(r, 1, 3, 10))]...)
	}
	return lost
}

// shardContent is what clients and operators can read from a shard.
type shardContent struct {
	queues   []queue.BackupQueue
	topics   []queue.BackupTopic
	messages map[string][]wire.PeekedMessage // by queue
	kept     map[string][]wire.PeekedMessage // likewise
	sends    []queue.BackupSend
	tasks    []wire.MoveTaskResult
	now      wire.Time
	isBehind map[string]bool // by queue: it has due messages that wait for a later step
}

func contentOf(m *queue.Machine) shardContent {
	c := shardContent{messages: map[string][]wire.PeekedMessage{}, tasks: m.MoveTasks(), now: m.Now(), isBehind: map[string]bool{}}
	c.kept = map[string][]wire.PeekedMessage{}
	m.BackupQueues(func(q queue.BackupQueue) { c.queues = append(c.queues, q) })
	m.BackupTopics(func(t *queue.BackupTopic) { c.topics = append(c.topics, *t) })

	addSend := func(s *queue.BackupSend) bool { c.sends = append(c.sends, *s); return true }
	new(queue.Backup).TopicSends(m, addSend)

	for _, q := range c.queues {
		c.isBehind[q.Name] = m.IsBehind(q.Name)
		new(queue.Backup).Sends(m, q.Name, addSend)
		if all := peekAll(m, &wire.PeekRequest{QueueRef: wire.QueueRef{Name: q.Name}}); all != nil {
			c.messages[q.Name] = all
		}
		c.kept[q.Name] = peekAll(m, &wire.PeekRequest{QueueRef: wire.QueueRef{Name: q.Name}, Deleted: true})
	}
	return c
}

func peekAll(m *queue.Machine, req *wire.PeekRequest) (all []wire.PeekedMessage) {
	for {
		page, ok := m.Read(req).Response.(*wire.PeekResponse)
		if !ok || len(page.Messages) == 0 {
			return all
		}
		for _, seen := range page.Messages {
			if seen.State == wire.Delayed && seen.Until <= m.Now() { // it awaits its step
				seen.State = wire.Visible
				seen.Until = 0
			}
			all = append(all, seen)
			req.After = seen.Position
		}
	}
}

// interruptPercent is the chance that a checkpoint is also checked with interrupted move tasks, if it can have any.
const interruptPercent = 50

// CheckCheckpoint removes records from copies of a checkpoint, and repairs them. Each call of open returns a new copy.
func CheckCheckpoint(run Run, config replica.Config, open func() *store.State, r, moves engine.Random) {
	intact, err := queue.Open(open(), config.Machine(nil))
	engine.NoError(err, model.NoSilentCorruption, "cannot open a checkpoint of %v", model.Shard(config.Shard))
	if intact.Copying() != "" { // a frozen queue cannot be read
		return
	}

	want := contentOf(intact)
	checkSizeBounds(run, intact, want)
	checkCopyBounds(run, intact, want, r)
	checkChecksum(config, open)
	checkGrowingBound(run, continueCopy(config, open()), want, r)
	checkLosses(run, config, open, intact, want, recordsByClass(open()), r)

	if config.Shards == 1 || len(want.messages) == 0 || !moves.Chance(interruptPercent) {
		return
	}

	open = interruptMoves(run, config, open(), want, moves)
	engine.NoError(checkLateOutcomes(continueCopy(config, open())), model.AtomicMoves,
		"a copy of %v fails when its transfers are settled late", model.Shard(config.Shard))
	intact, _ = queue.Open(open(), config.Machine(nil)) // it has just been opened
	records := recordsByClass(open())
	classes := outboxKeys + counterKeys + engine.OneOf(moves, "", "", moveTaskKeys+catalogKeys+timeKeys)
	maps.DeleteFunc(records, func(class byte, _ []memdisk.Record) bool { return strings.IndexByte(classes, class) < 0 })
	checkLosses(run, config, open, intact, contentOf(intact), records, moves)
}

// checkLosses removes some of the records, and compares the repairs with an intact copy, which it changes.
func checkLosses(
	run Run, config replica.Config, open func() *store.State, intact *queue.Machine, want shardContent, records map[byte][]memdisk.Record,
	r engine.Random,
) {
	returning := rejectTransfers(intact)
	messages := recordsByClass(open())[messageKeys[0]]
	isRouted := func(queue string) bool {
		return run.Sharding.Owner(queue, max(config.Shards, int(config.Shard)+1)) == uint32(config.Shard)
	}

	for range Repairs {
		c := checkpointRepair{
			lost: drawLoss(records, r), messages: messages, want: want, returning: returning, isRouted: isRouted, isImported: run.IsImported,
		}
		if err := c.run(config.Machine(nil), open); err != nil {
			classes := lists.Map(c.lost, func(record memdisk.Record) byte { return record.Key[classOffset] })
			engine.Violate(model.NoSilentCorruption, "", "the repair of a checkpoint of %v that has lost keys of the classes %q is wrong: %v",
				model.Shard(config.Shard), string(slices.Compact(classes)), err)
		}
	}
}

// continueCopy opens a copy of an intact checkpoint, and begins an entry in it.
func continueCopy(config replica.Config, s *store.State) *queue.Machine {
	m, _ := queue.Open(s, config.Machine(nil))
	beginEntry(m, 0)
	return m
}

// checkChecksum checks that replicas whose writes differ in one byte get different checksums. Injected divergences change the checksum
// itself.
func checkChecksum(config replica.Config, open func() *store.State) {
	after := func(document string) uint64 {
		m := continueCopy(config, open())
		m.Apply(&queue.PutUsersCommand{Users: queue.Users{Version: 1 << 62, Document: document}}, false)
		return m.Checksum()
	}
	if after("a") == after("b") {
		engine.Violate(model.NoSilentCorruption, "", "different writes leave %v with the same checksum", model.Shard(config.Shard))
	}
}

type checkpointRepair struct {
	lost       lostRecords
	messages   []memdisk.Record // the intact checkpoint's messages
	want, got  shardContent
	returning  int // see rejectTransfers
	reported   []queue.Corruption
	isRouted   func(queue string) bool // requests for it reach the shard
	isImported func(topic string) bool
}

func (c *checkpointRepair) run(config queue.Config, open func() *store.State) error {
	examined, repaired := open(), open()
	for _, record := range c.lost {
		examined.Delete(record.Key)
		repaired.Delete(record.Key)
	}

	var m *queue.Machine
	announced, err := queue.Examine(examined, config)
	if err == nil {
		c.reported, err = queue.Repair(repaired, config, func() {})
	}
	if err == nil {
		m, err = queue.Open(repaired, config)
	}
	if err == nil {
		err = m.Check()
	}
	if err != nil {
		return err
	}

	named := slices.DeleteFunc(slices.Clone(c.reported), func(d queue.Corruption) bool { return d.Found })
	if inspect.JSON(announced) != inspect.JSON(named) {
		return fmt.Errorf("it reports %s, but sqsd check reports %s", inspect.JSON(named), inspect.JSON(announced))
	}

	c.got = contentOf(m)
	for _, q := range c.want.queues {
		if err := c.checkQueue(q); err != nil {
			return fmt.Errorf("queue %s %w", q.Name, err)
		}
	}
	return cmp.Or(c.checkOtherRecords(), c.checkFuture(m))
}

func (c *checkpointRepair) reportOf(name string) (d queue.Corruption) {
	if i := slices.IndexFunc(c.reported, func(d queue.Corruption) bool { return d.Queue == name }); i >= 0 {
		d = c.reported[i]
	}
	return d
}

// checkQueue checks that a repaired queue has its definition and every message whose record was not lost, and that the report counts the
// others. If its name was lost, a queue that the repair has created (Corruption.Found) must hold those messages.
func (c *checkpointRepair) checkQueue(q queue.BackupQueue) error {
	want := slices.DeleteFunc(slices.Clone(c.want.messages[q.Name]), func(m wire.PeekedMessage) bool {
		return c.lost.has(messageKeys, position(m), rawID(m.Message.MessageID))
	})
	holdsMessages := func(name string) bool { return slices.EqualFunc(c.got.messages[name], want, isSameMessage) }
	isHeir := func(d queue.Corruption) bool {
		return d.Found && wire.IsFIFO(d.Queue) == wire.IsFIFO(q.Name) && holdsMessages(d.Queue) && c.isRouted(d.Queue)
	}

	lost := len(c.want.messages[q.Name]) - len(want)
	reported := c.reportOf(q.Name).Lost
	switch {
	case c.lost.hasName(q.Name):
		if len(want) > 0 && !slices.ContainsFunc(c.reported, isHeir) {
			return fmt.Errorf("has lost its name, and no new queue has its %d readable messages", len(want))
		}
		return nil
	case !slices.ContainsFunc(c.got.queues, func(got queue.BackupQueue) bool { return reflect.DeepEqual(got, q) }):
		others := slices.DeleteFunc(slices.Clone(c.got.queues), func(got queue.BackupQueue) bool { return got.Name != q.Name })
		return fmt.Errorf("is missing or differs: %w", model.Compare("queues", others, []queue.BackupQueue{q}))
	case !holdsMessages(q.Name):
		return fmt.Errorf("has %d messages, which are not the %d readable ones: %w", len(c.got.messages[q.Name]), len(want),
			model.Compare("messages", c.got.messages[q.Name], want))
	case reported != lost && (reported != queue.Unknown || !c.lost.hasAny(counterKeys)):
		return fmt.Errorf("has lost %d messages, but the report says %d", lost, reported)
	}

	kept := slices.DeleteFunc(slices.Clone(c.want.kept[q.Name]), func(m wire.PeekedMessage) bool {
		return c.lost.has(keptKeys, position(m), rawID(m.Message.MessageID))
	})
	if !slices.EqualFunc(c.got.kept[q.Name], kept, isSameMessage) {
		return fmt.Errorf("keeps %d deleted messages, which are not the %d readable ones", len(c.got.kept[q.Name]), len(kept))
	}

	for i, got := range c.got.messages[q.Name] {
		if want[i].State == wire.Visible && c.hasCurrentDelay(q, got) {
			got.State = wire.Visible
			got.Until = 0
		}
		if got.State == wire.Visible {
			want[i] = endOverdueTimeout(q.Name, want[i], c.want.now)
		}
		// An overdue timeout may also turn into its backoff. A peek shows only when both have ended, and that time must stay the same.
		if got.InBackoff && c.want.isBehind[q.Name] {
			want[i].InBackoff = true
		}
		if c.lost.hasAny(deferralKeys) {
			got, want[i] = withoutRetentionStart(got), withoutRetentionStart(want[i])
		}

		mayDiffer := c.lost.hasAny(timeKeys+namespaceKeys) || c.lost.has(messageStateKeys, position(got), nil)
		if !mayDiffer && !reflect.DeepEqual(got, want[i]) {
			return fmt.Errorf("has the message %.20q, whose %w", got.Message.Body, model.Compare("", got, want[i]))
		}
	}
	return nil
}

func isSameMessage(a, b wire.PeekedMessage) bool {
	return a.Position == b.Position && a.Message.MessageID == b.Message.MessageID && a.Message.Body == b.Message.Body
}

func withoutRetentionStart(m wire.PeekedMessage) wire.PeekedMessage {
	m.Message.Attributes = m.Message.Attributes.Without(wire.AttrRetentionStart)
	return m
}

// endOverdueTimeout returns a message as it is once its queue has caught up ("Many messages due at once" in docs/reference/clock-rules.md).
// A repair that rebuilds the queue does not wait for that step.
func endOverdueTimeout(queue string, m wire.PeekedMessage, now wire.Time) wire.PeekedMessage {
	if m.State == wire.InFlight && m.Until <= now {
		m.State = wire.Visible
		m.Until = 0
		m.InBackoff = false
		if wire.IsFIFO(queue) {
			m.Message.ReceiptHandle = ""
		}
	}
	return m
}

// hasCurrentDelay reports whether a FIFO queue's DelaySeconds hides a message, as it may after a repair (docs/reference/recovery-rules.md).
// The delay starts when the message enters the queue, which is later than the SentTimestamp of a dead letter or an imported message.
func (c *checkpointRepair) hasCurrentDelay(q queue.BackupQueue, m wire.PeekedMessage) bool {
	delay := inspect.Seconds(q.Attributes, wire.AttrDelaySeconds)
	return wire.IsFIFO(q.Name) && m.State == wire.Delayed && slices.ContainsFunc(c.messages, func(r memdisk.Record) bool {
		enqueued, _ := binary.Varint(r.Value[1:]) // it follows the record's format
		return bytes.HasSuffix(r.Key, position(m)) && bytes.Contains(r.Value, rawID(m.Message.MessageID)) &&
			m.Until == wire.Time(enqueued)+delay
	})
}

func (c *checkpointRepair) checkOtherRecords() error {
	isUncounted := func(d queue.Corruption) bool { return d.Lost == queue.Unknown }
	if c.lost.hasAny(counterKeys) && !c.lost.hasAny(catalogKeys) && !slices.ContainsFunc(c.reported, isUncounted) {
		return errors.New("it does not report the loss of counters")
	}

	for _, s := range c.want.sends {
		if !slices.Contains(c.got.sends, s) && !c.lost.hasName(s.Queue) && !c.lost.has(dedupKeys, []byte(s.DeduplicationID), nil) {
			return fmt.Errorf("%s has forgotten deduplication ID %q", wire.ResourceOf(s.Queue), s.DeduplicationID)
		}
	}

	for _, want := range c.want.topics {
		key := wire.Topic(want.Name).Key()
		before := len(want.Subscriptions)
		kept := slices.DeleteFunc(slices.Clone(want.Subscriptions), func(s queue.BackupSubscription) bool {
			return c.lost.has(subscriptionKeys, []byte(s.ID), nil)
		})
		isSame := func(got queue.BackupTopic) bool {
			return got.Name == want.Name && inspect.JSON(got.Subscriptions) == inspect.JSON(kept) &&
				(c.lost.hasAny(counterKeys) || (got.Published == want.Published && c.reportOf(key).Subscriptions == before-len(kept)))
		}

		sharesIDs := slices.ContainsFunc(c.want.topics, func(t queue.BackupTopic) bool { return c.isImported(t.Name) }) // with its imported copy
		if !c.lost.hasName(key) && !(sharesIDs && len(kept) < before) && !slices.ContainsFunc(c.got.topics, isSame) {
			return fmt.Errorf("topic %s lacks its sequence number or its %d readable subscriptions, or has a wrong report", want.Name, len(kept))
		}
	}

	if !c.lost.hasAny(catalogKeys+moveTaskKeys+outboxKeys+namespaceKeys) && !reflect.DeepEqual(c.got.tasks, c.want.tasks) {
		return fmt.Errorf("the move tasks differ: %w", model.Compare("tasks", c.got.tasks, c.want.tasks))
	}
	return nil
}
