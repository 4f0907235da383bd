package salvage

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/wire"
)

// lossyStore is a CorruptStore in which the keys in lost are unreadable.
type lossyStore struct {
	disk.Reader
	lost map[string]bool
	gaps int
}

func (h *lossyStore) Gaps() int { return h.gaps }

func (h *lossyStore) Get(key []byte) ([]byte, error) {
	if h.lost[string(key)] {
		h.gaps++
		return nil, disk.ErrNotFound
	}
	return h.Reader.Get(key)
}

func (h *lossyStore) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	return h.Reader.Scan(lo, hi, func(key, value []byte) bool {
		if h.lost[string(key)] {
			h.gaps++
			return true
		}
		return f(key, value)
	})
}

// workload sends, receives and deletes messages, and tracks which ones must survive.
type workload struct {
	*server
	rng       *rand.Rand
	manages   bool // the workload also creates, deletes and purges queues
	sent      int
	ids       map[string]bool
	remaining map[string]string // maps the body of each undeleted message to its queue
}

var workQueues = []string{"plain", "groups", "order.fifo"}

func (w *workload) send() {
	w.sent++
	req := sendTo(workQueues[w.sent%len(workQueues)], fmt.Sprintf("m%04d", w.sent))
	if req.Name != "plain" {
		req.MessageGroupID = fmt.Sprint("g", w.sent%5)
	}
	if req.Name == "order.fifo" {
		req.MessageDeduplicationID = fmt.Sprintf("d%d", w.sent)
		if w.manages { // reuse some deduplication IDs
			req.MessageDeduplicationID = fmt.Sprintf("d%d", w.sent-w.rng.IntN(2)*3)
		}
	}
	call := submit(w.r, req)
	w.r.Advance()
	resp, ok := call.res.Response.(*wire.SendMessageResponse)
	if ok && !w.ids[resp.MessageID] {
		w.ids[resp.MessageID] = true
		w.remaining[req.MessageBody] = req.Name
	}
}

// manage attempts to create, delete or purge a random queue.
func (w *workload) manage() {
	w.now += wire.Time(w.rng.IntN(40_000))
	name := workQueues[w.rng.IntN(len(workQueues))]
	switch w.rng.IntN(4) {
	case 0, 1:
		w.create(name)
	case 2:
		if w.try(&wire.DeleteQueueRequest{QueueRef: refTo(name)}) == nil {
			maps.DeleteFunc(w.remaining, func(_, queue string) bool { return queue == name })
		}
	default:
		if w.try(&wire.PurgeQueueRequest{QueueRef: refTo(name)}) == nil {
			maps.DeleteFunc(w.remaining, func(_, queue string) bool { return queue == name })
		}
	}
}

func (w *workload) create(name string) {
	req := &wire.CreateQueueRequest{QueueName: name}
	if wire.IsFIFO(name) {
		req.Attributes = wire.Pairs{{Name: wire.AttrFIFOQueue, Value: "true"}}
	}
	w.try(req)
}

// try executes a request that is allowed to fail.
func (w *workload) try(req wire.Request) *wire.Error {
	call := submit(w.r, req)
	w.r.Advance()
	return call.res.Err
}

// receive receives a batch of messages and deletes all of them, or a random subset.
func (w *workload) receive(name string, all bool) (bodies []string) {
	call := submit(w.r, &wire.ReceiveMessageRequest{QueueRef: refTo(name), MaxNumberOfMessages: wire.Int(10), WaitTimeSeconds: wire.Int(0)})
	if w.r.Advance(); call.res.Err != nil {
		return nil
	}
	for _, m := range call.res.Response.(*wire.ReceiveMessageResponse).Messages {
		bodies = append(bodies, m.Body)
		if all || w.rng.IntN(4) > 0 {
			delete(w.remaining, m.Body)
			do(w.t, w.r, &wire.DeleteMessageRequest{QueueRef: refTo(name), ReceiptHandle: m.ReceiptHandle})
		}
	}
	return bodies
}

func (w *workload) work(steps int) {
	for range steps {
		switch n := w.rng.IntN(24); {
		case n == 0 && w.manages:
			w.manage()
		case n > 1:
			w.send()
		default:
			w.receive(workQueues[w.rng.IntN(len(workQueues))], false)
		}
	}
}

// A node crashes with a partly unreadable checkpoint that lags its log. Repair must keep every readable message, and must not resurrect
// deleted ones unless it reports an ambiguous loss.
func TestRepairRandomCorruption(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			log, state := newStore(), newStore()
			c := singleNodeConfig()
			c.KeepEntries = 0
			if seed%5 > 0 {
				c.CheckpointBytes = 1000 // with the default, the log is never truncated
			}
			w := &workload{
				server: &server{t: t}, rng: rand.New(rand.NewPCG(seed, 0)), manages: seed%2 == 1,
				remaining: map[string]string{}, ids: map[string]bool{},
			}
			w.open(c, disk.Disk{Log: log, State: state}, 1_000_000)
			for _, name := range workQueues {
				w.create(name)
			}
			w.work(200)
			w.r.Save()
			w.stopCheckpoints()
			corrupt := &lossyStore{Reader: state.Snapshot(), lost: map[string]bool{}}
			w.work(80)
			lost := corrupt.loseRandomRanges(t, w.rng)
			repaired := newStore()
			affected, _, err := Rebuild(c, log, corrupt, repaired, discard{})
			if err != nil {
				t.Fatal(err)
			}
			t.Logf("%d keys lost; affected queues: %+v", len(corrupt.lost), affected)
			w.open(c, disk.Disk{Log: log, State: repaired}, 1_000_000+wire.MaxVisibilityTimeout*1000)
			if err := w.r.Check(); err != nil {
				t.Fatal(err)
			}
			w.checkRemaining(lost, seed%5 == 0, slices.ContainsFunc(affected, queue.Corruption.IsAmbiguous))
		})
	}
}

// loseRandomRanges makes one or two runs of adjacent keys unreadable, and returns the bodies of the messages stored in them. It spares
// the applied record, which is the first key.
func (h *lossyStore) loseRandomRanges(t *testing.T, rng *rand.Rand) (bodies map[string]bool) {
	var keys, values []string
	if err := h.Reader.Scan([]byte{0}, []byte{0xff}, func(key, value []byte) bool {
		keys, values = append(keys, string(key)), append(values, string(value))
		return true
	}); err != nil {
		t.Fatal(err)
	}
	bodies = map[string]bool{}
	for range 1 + rng.IntN(2) {
		first := 1 + rng.IntN(len(keys)-1)
		for i := first; i < min(len(keys), first+1+rng.IntN(60)); i++ {
			h.lost[keys[i]] = true
			if v := values[i]; len(v) > 5 {
				bodies[v[len(v)-5:]] = true
			}
		}
	}
	return bodies
}

// checkRemaining drains all queues and compares the messages with those that the workload did not delete. Deleted messages may reappear
// only if the loss was ambiguous, because recent deletes then cannot be attributed to a queue. Messages in lost may be missing, unless
// the log was never truncated.
func (w *workload) checkRemaining(lost map[string]bool, logIsComplete, ambiguous bool) {
	remaining := w.remaining
	w.remaining = map[string]string{}
	for _, q := range w.r.Queues("", 100) {
		for more := true; more; {
			bodies := w.receive(q.Name, true)
			more = len(bodies) > 0
			for _, body := range bodies {
				if remaining[body] == "" && !ambiguous {
					w.t.Errorf("message %s in queue %s was resurrected or duplicated", body, q.Name)
				}
				delete(remaining, body)
			}
		}
	}
	for body := range remaining {
		if !lost[body] || logIsComplete {
			w.t.Errorf("message %s was lost", body)
		}
	}
}

// repairAfter runs corruptAfter, repairs the state and reopens the server on it.
func repairAfter(t *testing.T, before func(*workload), lose func(key, value string) bool, after func(*workload)) *workload {
	w, c, log, corrupt := corruptAfter(t, before, lose, after)
	repaired := newStore()
	if _, _, err := Rebuild(c, log, corrupt, repaired, discard{}); err != nil {
		t.Fatal(err)
	}
	w.open(c, disk.Disk{Log: log, State: repaired}, 1_000_000+wire.MaxVisibilityTimeout*1000)
	return w
}

// corruptAfter runs before, takes a checkpoint and makes the keys selected by lose unreadable. It then runs after, whose commands survive
// only in the log.
func corruptAfter(t *testing.T, before func(*workload), lose func(key, value string) bool, after func(*workload)) (
	w *workload, c replica.Config, log disk.Store, corrupt *lossyStore) {
	log, state := newStore(), newStore()
	c = singleNodeConfig()
	c.KeepEntries, c.CheckpointBytes = 0, 1000
	w = &workload{server: &server{t: t}, rng: rand.New(rand.NewPCG(1, 0)), remaining: map[string]string{}, ids: map[string]bool{}}
	w.open(c, disk.Disk{Log: log, State: state}, 1_000_000)
	before(w)
	for range 40 { // force a checkpoint that covers the commands so far
		do(t, w.r, &wire.CreateQueueRequest{QueueName: "another"})
	}
	w.stopCheckpoints()
	corrupt = &lossyStore{Reader: state.Snapshot(), lost: map[string]bool{}}
	if err := corrupt.Reader.Scan([]byte{0}, []byte{0xff}, func(key, value []byte) bool {
		if lose(string(key), string(value)) {
			corrupt.lost[string(key)] = true
		}
		return true
	}); err != nil || len(corrupt.lost) == 0 {
		t.Fatalf("%d keys are lost, %v", len(corrupt.lost), err)
	}
	after(w)
	return w, c, log, corrupt
}

func TestReadRecreatesLostQueue(t *testing.T) {
	const name = "was-empty"
	_, c, log, corrupt := corruptAfter(t, func(w *workload) {
		w.create(name)
	}, func(_, value string) bool { return strings.Contains(value, name) }, func(w *workload) {
		do(t, w.r, sendTo(name, "m"))
	})
	m, _, err := Read(c, log, corrupt)
	if err != nil {
		t.Fatal(err)
	}
	if id, ok := m.Lookup(name); !ok || m.Visible(id) != 1 {
		t.Errorf("queue found: %t, with %d messages", ok, m.Visible(id))
	}
}

func TestRepairLostAndCorruptQueues(t *testing.T) {
	const name = "was-empty"
	isCounters := func(key string) bool { return len(key) > 9 && key[len(key)-9] == 'c' }
	w := repairAfter(t, func(w *workload) {
		w.create(name)
		w.create("plain")
		do(t, w.r, sendTo("plain", "stays"))
	}, func(key, value string) bool { return isCounters(key) || strings.Contains(value, name) }, func(w *workload) {
		do(t, w.r, sendTo(name, "m"))
	})
	if got := w.receive(name, true); !slices.Equal(got, []string{"m"}) {
		t.Errorf("received %q, want the message that the log holds", got)
	}
}

func TestRepairIgnoresStaleHandle(t *testing.T) {
	var old string
	w := repairAfter(t, func(w *workload) {
		do(t, w.r, &wire.CreateQueueRequest{QueueName: "plain"})
		do(t, w.r, sendTo("plain", "stays"))
		for range 2 {
			call := submit(w.r, &wire.ReceiveMessageRequest{QueueRef: refTo("plain"), VisibilityTimeout: wire.Int(0), WaitTimeSeconds: wire.Int(0)})
			w.r.Advance()
			got := call.res.Response.(*wire.ReceiveMessageResponse).Messages
			old = cmp.Or(old, got[0].ReceiptHandle)
		}
		do(t, w.r, sendTo("plain", "is lost"))
	}, func(_, value string) bool { return strings.HasSuffix(value, "is lost") }, func(w *workload) {
		do(t, w.r, &wire.DeleteMessageRequest{QueueRef: refTo("plain"), ReceiptHandle: old})
	})
	if got := w.receive("plain", true); !slices.Equal(got, []string{"stays"}) {
		t.Errorf("received %q", got)
	}
}

func TestRepairLostDedupKeepsDeletes(t *testing.T) {
	const name = "order.fifo"
	var handle string
	w := repairAfter(t, func(w *workload) {
		w.create(name)
		send := sendTo(name, "m")
		send.MessageGroupID, send.MessageDeduplicationID = "g", "d"
		do(t, w.r, send)
		call := submit(w.r, &wire.ReceiveMessageRequest{QueueRef: refTo(name), WaitTimeSeconds: wire.Int(0)})
		w.r.Advance()
		handle = call.res.Response.(*wire.ReceiveMessageResponse).Messages[0].ReceiptHandle
	}, func(key, _ string) bool { return len(key) > 22 && strings.Contains("dr", key[22:23]) }, func(w *workload) {
		do(t, w.r, &wire.DeleteMessageRequest{QueueRef: refTo(name), ReceiptHandle: handle})
	})
	if got := w.receive(name, true); len(got) > 0 {
		t.Errorf("received %q", got)
	}
}

// A send that was originally deduplicated becomes a message in the replay, so the logged receipt handles point at different messages.
func TestRepairLostDedupKeepsMessages(t *testing.T) {
	const name = "order.fifo"
	send := func(w *workload, body, id string) {
		send := sendTo(name, body)
		send.MessageGroupID, send.MessageDeduplicationID = "g", id
		do(t, w.r, send)
	}
	w := repairAfter(t, func(w *workload) {
		w.create(name)
		send(w, "first", "first")
		w.receive(name, true)
	}, func(key, _ string) bool { return len(key) > 22 && key[22] == 'd' }, func(w *workload) {
		send(w, "again", "first")
		send(w, "a", "a")
		send(w, "b", "b")
		call := submit(w.r, &wire.ReceiveMessageRequest{QueueRef: refTo(name), MaxNumberOfMessages: wire.Int(2), VisibilityTimeout: wire.Int(1),
			WaitTimeSeconds: wire.Int(0)})
		w.r.Advance()
		second := call.res.Response.(*wire.ReceiveMessageResponse).Messages[1]
		do(t, w.r, &wire.DeleteMessageRequest{QueueRef: refTo(name), ReceiptHandle: second.ReceiptHandle})
	})
	if got := w.receive(name, true); !slices.Contains(got, "a") {
		t.Errorf("received %q", got)
	}
}

func TestRepairRecreatesLostEmptyQueue(t *testing.T) {
	for _, create := range []*wire.CreateQueueRequest{
		{QueueName: "was-empty"},
		{QueueName: "was-empty.fifo", Attributes: wire.Pairs{
			{Name: wire.AttrContentBasedDedup, Value: "true"}, {Name: wire.AttrFIFOQueue, Value: "true"},
		}},
	} {
		t.Run(create.QueueName, func(t *testing.T) {
			w := repairAfter(t, func(w *workload) {
				do(t, w.r, create)
			}, func(_, value string) bool { return strings.Contains(value, "was-empty") }, func(w *workload) {
				send := sendTo(create.QueueName, "m")
				send.MessageGroupID = "g"
				do(t, w.r, send)
			})
			if got := w.receive(create.QueueName, true); !slices.Equal(got, []string{"m"}) {
				t.Errorf("received %q", got)
			}
		})
	}
}

func TestRepairSkipsRejectedPurge(t *testing.T) {
	const name = "was-purged"
	purge := &wire.PurgeQueueRequest{QueueRef: refTo(name)}
	w := repairAfter(t, func(w *workload) {
		do(t, w.r, &wire.CreateQueueRequest{QueueName: name})
		do(t, w.r, purge)
	}, func(_, value string) bool { return strings.Contains(value, name) }, func(w *workload) {
		do(t, w.r, sendTo(name, "m"))
		second := submit(w.r, purge)
		if w.r.Advance(); second.res.Err == nil {
			t.Fatal("the second purge was not rejected")
		}
	})
	if got := w.receive(name, true); !slices.Equal(got, []string{"m"}) {
		t.Errorf("received %q", got)
	}
}

// The replay recreates a lost queue on first use, so commands that originally failed now take effect.
func TestRepairDeletedAndRecreatedQueue(t *testing.T) {
	const name = "was-deleted"
	create := &wire.CreateQueueRequest{QueueName: name}
	w := repairAfter(t, func(w *workload) {
		do(t, w.r, create)
	}, func(_, value string) bool { return strings.Contains(value, name) }, func(w *workload) {
		remove := &wire.DeleteQueueRequest{QueueRef: refTo(name)}
		do(t, w.r, remove)
		w.now = 1_100_000
		w.try(sendTo(name, "refused"))
		w.try(remove)
		do(t, w.r, create)
		do(t, w.r, sendTo(name, "m"))
	})
	if got := w.receive(name, true); !slices.Contains(got, "m") {
		t.Errorf("received %q", got)
	}
}

func TestRepairSkipsPurgeAfterNoOpCreate(t *testing.T) {
	const name = "was-purged"
	create, purge := &wire.CreateQueueRequest{QueueName: name}, &wire.PurgeQueueRequest{QueueRef: refTo(name)}
	w := repairAfter(t, func(w *workload) {
		do(t, w.r, create)
		do(t, w.r, purge)
	}, func(_, value string) bool { return strings.Contains(value, name) }, func(w *workload) {
		do(t, w.r, create)
		do(t, w.r, sendTo(name, "m"))
		w.try(purge)
	})
	if got := w.receive(name, true); !slices.Equal(got, []string{"m"}) {
		t.Errorf("received %q", got)
	}
}

func TestRepairSkipsRejectedAttributes(t *testing.T) {
	withoutID := sendTo("was-deleted.fifo", "m")
	withoutID.MessageGroupID = "g"
	for _, c := range []struct {
		attributes wire.Pairs
		change     wire.Pair
		send       *wire.SendMessageRequest
	}{
		{nil, wire.Pair{Name: wire.AttrMaximumMessageSize, Value: "1024"}, sendTo("was-deleted", strings.Repeat("m", 2000))},
		{wire.Pairs{{Name: wire.AttrContentBasedDedup, Value: "true"}, {Name: wire.AttrFIFOQueue, Value: "true"}},
			wire.Pair{Name: wire.AttrContentBasedDedup, Value: "false"}, withoutID},
	} {
		name := c.send.Name
		create := &wire.CreateQueueRequest{QueueName: name, Attributes: c.attributes}
		w := repairAfter(t, func(w *workload) {
			do(t, w.r, create)
		}, func(_, value string) bool { return strings.Contains(value, name) }, func(w *workload) {
			do(t, w.r, &wire.DeleteQueueRequest{QueueRef: refTo(name)})
			w.now = 1_100_000
			w.try(sendTo(name, "refused"))
			w.try(&wire.SetQueueAttributesRequest{QueueRef: refTo(name), Attributes: wire.Pairs{c.change}})
			do(t, w.r, create)
			do(t, w.r, c.send)
		})
		if got := w.receive(name, true); !slices.Contains(got, c.send.MessageBody) {
			t.Errorf("received %q", got)
		}
	}
}

func TestRepairUsesPermissiveAttributes(t *testing.T) {
	const name = "was-liberal.fifo"
	w := repairAfter(t, func(w *workload) {
		do(t, w.r, &wire.CreateQueueRequest{QueueName: name, Attributes: wire.Pairs{
			{Name: wire.AttrContentBasedDedup, Value: "true"}, {Name: wire.AttrDedupScope, Value: "messageGroup"},
			{Name: wire.AttrFIFOQueue, Value: "true"},
		}})
	}, func(_, value string) bool { return strings.Contains(value, name) }, func(w *workload) {
		do(t, w.r, &wire.CreateQueueRequest{QueueName: name, Attributes: wire.Pairs{{Name: wire.AttrFIFOQueue, Value: "true"}}})
		for _, group := range []string{"a", "b"} {
			send := sendTo(name, "m")
			send.MessageGroupID = group
			do(t, w.r, send)
		}
	})
	if got := w.receive(name, true); !slices.Equal(got, []string{"m", "m"}) {
		t.Errorf("received %q", got)
	}
}

func TestRepairKeepsMessagesAfterRetentionWasRaised(t *testing.T) {
	const lost, name = "was-empty", "later"
	retention := func(seconds string) wire.Pairs {
		return wire.Pairs{{Name: wire.AttrMessageRetentionPeriod, Value: seconds}}
	}
	w := repairAfter(t, func(w *workload) {
		w.create(lost)
	}, func(_, value string) bool { return strings.Contains(value, lost) }, func(w *workload) {
		do(t, w.r, &wire.CreateQueueRequest{QueueName: name, Attributes: retention("60")})
		do(t, w.r, &wire.SetQueueAttributesRequest{QueueRef: refTo(name), Attributes: retention("86400")})
		w.sendAll(name, "m")
		w.now += 100_000
		w.sendAll(name, "n")
	})
	if got := w.receive(name, true); !slices.Equal(got, []string{"m", "n"}) {
		t.Errorf("received %q, want both messages", got)
	}
}

func TestRepairUndeletesInAQueueWhoseNameIsLost(t *testing.T) {
	w, c, log, corrupt := corruptAfter(t, func(w *workload) {
		w.create("q")
		w.keepTwo()
	}, func(_, value string) bool { return strings.Contains(value, wire.KeepDeletedTag) }, (*workload).undeleteFirst)

	repaired := newStore()
	affected, _, err := Rebuild(c, log, corrupt, repaired, discard{})
	i := slices.IndexFunc(affected, func(d queue.Corruption) bool { return d.Found })
	if err != nil || i < 0 {
		t.Fatalf("no queue was recovered: %+v, %v", affected, err)
	}

	w.open(c, disk.Disk{Log: log, State: repaired}, w.now)
	if got := w.receive(affected[i].Queue, true); !slices.Equal(got, []string{"restored"}) {
		t.Errorf("received %q from %s, want the undeleted message", got, affected[i].Queue)
	}
}

func TestRepairKeepsImportIntoLostQueue(t *testing.T) {
	const name = "was-empty"
	imported, err := (&queue.BackupMessage{Queue: name, ID: "00000000-0000-4000-8000-000000000001", Sent: 1_000_000, Body: "m"}).Transfer()
	if err != nil {
		t.Fatal(err)
	}
	w := repairAfter(t, func(w *workload) {
		w.create(name)
	}, func(_, value string) bool { return strings.Contains(value, name) }, func(w *workload) {
		do(t, w.r, &queue.AcceptCommand{From: 1 << 31, Transfers: []queue.Transfer{imported}})
	})
	if got := w.receive(name, true); !slices.Equal(got, []string{"m"}) {
		t.Errorf("received %q, want the message that the log holds", got)
	}
}

// discard is a Quarantine that keeps nothing.
type discard struct{}

func (discard) AddMessage(*queue.BackupMessage) {}
func (discard) AddQueue(queue.BackupQueue)      {}
