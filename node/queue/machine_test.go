package queue

import (
	"errors"
	"testing"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

var testRef = wire.QueueRef{Name: "a"}

// filled returns a machine whose store has keys of all message and queue classes.
func filled(t *testing.T) (*Machine, *memoryStore) {
	t.Helper()
	store := newMemoryStore()
	m, err := Open(store, Config{ShardOf: elsewhere})
	if err != nil {
		t.Fatal(err)
	}
	send := func(body string, delay int32) *wire.SendMessageRequest {
		req := &wire.SendMessageRequest{QueueRef: testRef}
		req.MessageBody, req.DelaySeconds = body, wire.Int(delay)
		return req
	}
	sendFor := func(body string) *wire.SendMessageRequest {
		req := send(body, 0)
		req.Name, req.MessageGroupID = "fair", "tenant"
		return req
	}
	applyRound(m, 1000, &wire.CreateQueueRequest{QueueName: "gone"}, &wire.DeleteQueueRequest{QueueRef: wire.QueueRef{Name: "gone"}},
		&wire.CreateQueueRequest{QueueName: "a"}, send("received", 0), &wire.ReceiveMessageRequest{QueueRef: testRef},
		send("late", 1), send("waiting", 900), send("fresh", 0),
		&wire.CreateQueueRequest{QueueName: "fair"}, sendFor("again"),
		&wire.ReceiveMessageRequest{QueueRef: wire.QueueRef{Name: "fair"}, VisibilityTimeout: wire.Int(0)}, sendFor("behind"))
	applyRound(m, 2000, send("waiting too", 900), send("fresh too", 0))
	poison := &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: "poisoned"}}
	poison.MessageBody = "arrival"
	receive := &wire.ReceiveMessageRequest{QueueRef: poison.QueueRef, VisibilityTimeout: wire.Int(0)}
	applyRound(m, 2000, &wire.CreateQueueRequest{QueueName: "poisoned", Attributes: wire.Pairs{{
		Name:  wire.AttrRedrivePolicy,
		Value: wire.RedrivePolicy{TargetARN: wire.QueueARN("r", "0", "a"), MaxReceiveCount: 1}.String(),
	}}}, poison, receive)
	applyRound(m, 2500, receive, poison, &wire.SetQueueAttributesRequest{QueueRef: poison.QueueRef, Attributes: wire.Pairs{{
		Name:  wire.AttrRedrivePolicy,
		Value: wire.RedrivePolicy{TargetARN: wire.QueueARN("r", "0", "elsewhere"), MaxReceiveCount: 1}.String(),
	}}}, receive, receive)
	applyRound(m, 2500, send("last", 0), &AcceptCommand{From: 1, Transfers: []Transfer{{Target: "none", Reason: DeadLetter}}},
		&wire.StartMessageMoveTaskRequest{Source: "poisoned", DestinationARN: wire.QueueARN("r", "0", "a")})
	fillFIFO(m)
	applyRound(m, 2500, &PutUsersCommand{Users: Users{1, "who"}})
	if m.Err() != nil {
		t.Fatal(m.Err())
	}
	return m, store
}

// elsewhere is a Config.ShardOf that puts the queue "elsewhere" on shard 1 and all others on shard 0.
func elsewhere(queueName string) uint32 {
	if queueName == "elsewhere" {
		return 1
	}
	return 0
}

// applyRound applies commands in one entry and ends the round; it returns the last result.
func applyRound(m *Machine, at wire.Time, commands ...wire.Request) (last Result) {
	m.Begin(Stamp{Time: at, Limits: DefaultLimits()})
	for _, cmd := range commands {
		last = m.Apply(cmd, true)
	}
	m.Flush()
	return last
}

func keysOf(s *memoryStore) (all []string) {
	s.values.Scan(func(k, _ string) bool {
		all = append(all, k)
		return true
	})
	return all
}

func TestCheckDetectsMissingAndOrphanedKeys(t *testing.T) {
	m, store := filled(t)
	if err := m.Check(); err != nil {
		t.Fatal(err)
	}
	classes := ""
	for _, key := range keysOf(store) {
		classes += key[8:9]
		value, _ := store.values.Get(key)
		store.values.Delete(key)
		if err := m.Check(); err == nil {
			t.Errorf("Check did not detect the loss of key %q", key)
		}
		m.err = nil
		store.values.Set(key, value)
	}
	if classes != "ccccijkopqqqqsuxafmmmmmmmmrvvwwlmmtvvddddellmmmmnnnnnrtvvv" {
		t.Errorf("the fixture has unexpected key classes %s", classes)
	}
	store.values.Set(string(keys.Numbered(nil, 77, keys.Message, 1)), "x")
	if err := m.Check(); err == nil {
		t.Error("Check did not detect a key that belongs to no queue")
	}
}

func TestCheckNamesTheFieldThatDiffers(t *testing.T) {
	s := newTestShard(t, 0, createSource, sendOne)
	for _, q := range s.queues {
		q.ungrouped.inTransfer = 7
	}
	const want = `queue a: cached group "": inTransfer is 7, want 0`
	if err := s.Check(); err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestCheckDetectsCorruptRecords(t *testing.T) {
	m, store := filled(t)
	for _, key := range keysOf(store) {
		value, _ := store.values.Get(key)
		for i, corrupt := range []string{"", "\x09" + value[1:], value[:len(value)-1]} {
			if i == 2 && key[8] == keys.Message {
				continue // a truncated body still decodes; the disk's checksums detect that case
			}
			store.values.Set(key, corrupt)
			if err := m.Check(); err == nil {
				t.Errorf("Check accepted key %q with the corrupt value %q", key, corrupt)
			}
			m.err = nil
		}
		store.values.Set(key, value)
	}
}

// brokenStore fails all reads while broken is set.
type brokenStore struct {
	*memoryStore
	broken bool
}

func (s *brokenStore) Get(key []byte) ([]byte, error) {
	if s.broken {
		return nil, disk.ErrIO
	}
	return s.memoryStore.Get(key)
}

func (s *brokenStore) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	if s.broken {
		return disk.ErrIO
	}
	return s.memoryStore.Scan(lo, hi, f)
}

func TestMachineStopsOnStoreError(t *testing.T) {
	_, store := filled(t)
	broken := &brokenStore{memoryStore: store}
	m, err := Open(broken, Config{})
	if err != nil {
		t.Fatal(err)
	}
	broken.broken = true
	m.Begin(Stamp{Time: 3000, Limits: DefaultLimits()})
	for range 2 {
		result := m.Apply(&wire.ReceiveMessageRequest{QueueRef: testRef}, true)
		if result.Err == nil || result.Err.Code != wire.InternalFailure {
			t.Errorf("receive returned %+v, want InternalFailure", result)
		}
		broken.broken = false
	}
	if !errors.Is(m.Err(), disk.ErrIO) {
		t.Errorf("Err() = %v, want ErrIO", m.Err())
	}
	before := store.hash()
	m.Begin(Stamp{Time: 4000, Limits: DefaultLimits()})
	m.Flush()
	if store.hash() != before || m.Now() != 3000 {
		t.Error("the stopped machine changed its state")
	}
	broken.broken = true
	if _, err := Open(broken, Config{}); !errors.Is(err, disk.ErrIO) {
		t.Errorf("Open returned %v", err)
	}
}

func TestMachineStopsOnMissingRecord(t *testing.T) {
	m, store := filled(t)
	for _, key := range keysOf(store) {
		if key[8] == keys.Message {
			store.values.Delete(key)
		}
	}
	result := applyRound(m, 3000, &wire.ReceiveMessageRequest{QueueRef: testRef})
	if result.Err == nil || !errors.Is(m.Err(), disk.ErrNotFound) {
		t.Errorf("receive returned %+v and Err() = %v, want ErrNotFound", result, m.Err())
	}
}

func TestReceiveOnFollowerReadsNoBodies(t *testing.T) {
	m, store := filled(t)
	store.gets, store.scans = 0, 0
	m.Begin(Stamp{Time: 3000, Limits: DefaultLimits()})
	all := &wire.ReceiveMessageRequest{QueueRef: testRef, MaxNumberOfMessages: wire.Int(10)}
	if result := m.Apply(all, false); result.Err != nil {
		t.Fatal(result.Err)
	}
	if store.gets+store.scans != 0 {
		t.Errorf("%d gets, %d scans", store.gets, store.scans)
	}
	if id, _ := m.Lookup("a"); m.Visible(id) != 0 {
		t.Errorf("%d messages are left", m.Visible(id))
	}
}

func TestReadMissingQueue(t *testing.T) {
	m, _ := filled(t)
	if _, ok := m.NextVisible(77); ok || m.Visible(77) != 0 || m.WaitSeconds(77) != 0 {
		t.Error("got nonzero results for a nonexistent queue")
	}
	for _, req := range []wire.Request{&wire.GetQueueURLRequest{QueueName: "x"}, &wire.ReceiveMessageRequest{}} {
		if result := m.Read(req); result.Err == nil || result.Err.Code != wire.QueueDoesNotExist {
			t.Errorf("%s returned %+v", req.Action(), result)
		}
	}
}

func TestReadRejectsWrites(t *testing.T) {
	m, _ := filled(t)
	for _, req := range []wire.Request{&wire.PurgeQueueRequest{QueueRef: testRef}, &TickCommand{}} {
		if result := m.Read(req); result.Err == nil || result.Err.Code != wire.UnsupportedOperation {
			t.Errorf("%s returned %+v", req.Action(), result)
		}
	}
}

// A decoded send aliases its log entry, so retaining any of its strings would pin the whole entry.
func TestSendDoesNotRetainLogEntry(t *testing.T) {
	m, _ := filled(t)
	applyRound(m, 3000, &wire.CreateQueueRequest{QueueName: "kept.fifo", Attributes: wire.Pairs{{Name: wire.AttrFIFOQueue, Value: "true"}}})
	for _, name := range []string{"fair", "kept.fifo"} {
		req := &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: name}}
		req.MessageBody, req.MessageGroupID, req.MessageDeduplicationID = "body", "new group", "id"
		entry := AppendCommand(nil, req)
		cmd, err := DecodeCommand(entry)
		if err != nil {
			t.Fatal(err)
		}
		if res := applyRound(m, 3000, cmd); res.Err != nil {
			t.Fatal(res.Err)
		}
		clear(entry)
		if err := m.Check(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestWaitSeconds(t *testing.T) {
	m, _ := filled(t)
	applyRound(m, 3000, &wire.SetQueueAttributesRequest{
		QueueRef: testRef, Attributes: wire.Pairs{{Name: wire.AttrReceiveMessageWaitTime, Value: "20"}},
	})
	if id, _ := m.Lookup("a"); m.WaitSeconds(id) != 20 {
		t.Errorf("WaitSeconds is %d", m.WaitSeconds(id))
	}
}

func TestApplyIsDeterministic(t *testing.T) {
	_, one := filled(t)
	_, two := filled(t)
	if one.hash() != two.hash() {
		t.Error("the same log produced different stores")
	}
}

// The leader proposes a short poll only if a message may be visible, so NextVisible must include delays that await a step.
func TestNextVisibleIncludesPendingStep(t *testing.T) {
	m, err := Open(newMemoryStore(), Config{})
	if err != nil {
		t.Fatal(err)
	}
	limits := DefaultLimits()
	limits.DueBatch = 1
	create := createFIFO()
	create.Attributes = append(create.Attributes, wire.Pair{Name: wire.AttrDelaySeconds, Value: "1"})
	m.Begin(Stamp{Time: 1000, Limits: limits, Format: byte(codec.Format2)})
	for _, cmd := range []wire.Request{create, sendToGroup("a", "1"), sendToGroup("b", "2"), sendToGroup("c", "3")} {
		m.Apply(cmd, false)
	}
	m.Begin(Stamp{Time: 2000, Limits: limits, Format: byte(codec.Format2)})
	id, _ := m.Lookup(create.QueueName)
	if at, ok := m.NextVisible(id); m.Visible(id) == 3 || !ok || at > 2000 {
		t.Errorf("%d messages are visible, the next one is at %d, %t", m.Visible(id), at, ok)
	}
}
