package queue

import (
	"encoding/binary"
	"flag"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"sqsd/model"
	"sqsd/model/spec"
	"sqsd/node/codec"
	"sqsd/wire"
)

// TestMain increases rapid's default number of checks and steps. Command-line flags take precedence.
func TestMain(m *testing.M) {
	for name, value := range map[string]string{"rapid.checks": "200", "rapid.steps": "100"} {
		if err := flag.Set(name, value); err != nil {
			panic(err)
		}
	}
	os.Exit(m.Run())
}

// TestSpecStandardQueues runs random commands with small limits and restarts, and compares every response and counter with package spec. A
// second machine, which builds no responses and restarts at other times, must write the same bytes.
func TestSpecStandardQueues(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		newPair(t, "a", "b", "ab").run(t)
	})
}

// TestSpecFIFOQueues is TestSpecStandardQueues for FIFO queues.
func TestSpecFIFOQueues(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		newPair(t, "a.fifo", "b.fifo").run(t)
	})
}

func (p *pair) run(t *rapid.T) {
	t.Repeat(p.actions())
	p.endRound(t)
}

func (p *pair) actions() map[string]func(*rapid.T) {
	return map[string]func(*rapid.T){
		"":             p.checkCounters,
		"round":        p.endRound,
		"advance":      p.advance,
		"upgrade":      p.upgrade,
		"create":       p.create,
		"set":          p.set,
		"tag":          p.tag,
		"intervene":    p.intervene,
		"delete queue": p.deleteQueue,
		"purge":        p.purge,
		"send":         p.send,
		"send batch":   p.sendBatch,
		"send many":    p.sendMany,
		"receive":      p.receive,
		"receive more": p.receive,
		"delete":       p.delete,
		"delete batch": p.deleteBatch,
		"discard":      p.discard,
		"change":       p.change,
		"change batch": p.changeBatch,
		"release":      p.release,
		"list":         p.list,
		"task":         p.task,
	}
}

// pair holds the machine under test, a twin that applies the same log like a follower, and the specification.
type pair struct {
	config  Config
	limits  Limits
	format  byte
	queues  []string
	stores  [2]*memoryStore
	both    [2]*Machine // the second one is the twin
	spec    *spec.Spec
	clock   wire.Time
	entry   uint64
	begun   bool
	sent    int
	handles []string
}

const pairAccount, pairRegion = "1", "here"

func newPair(t *rapid.T, queues ...string) *pair {
	p := &pair{config: Config{Account: pairAccount, Region: pairRegion}, queues: queues, clock: 1000}
	p.limits = Limits{
		DeletedQueueWindow: rapid.Int64Range(0, 1).Draw(t, "deleted") * 5000,
		PurgeWindow:        rapid.Int64Range(0, 1).Draw(t, "purge") * 5000,
		MaxInFlight:        rapid.SampledFrom([]int{1, 2, 3, 5, 8, 1000}).Draw(t, "in flight"),
		DueBatch:           rapid.SampledFrom([]int{1, 3, 1000}).Draw(t, "due"),
	}
	p.format = rapid.ByteRange(byte(codec.ServedFormat), newestFormat).Draw(t, "format")
	p.resetSpec()
	for i := range p.both {
		p.stores[i] = newMemoryStore()
		p.open(t, i)
	}
	return p
}

// resetSpec creates a new specification with the current limits and format.
func (p *pair) resetSpec() {
	p.spec = spec.New(model.Config{
		Account: p.config.Account, Region: p.config.Region, MaxInFlight: p.limits.MaxInFlight,
		DeletedQueueWindow: p.limits.DeletedQueueWindow, PurgeWindow: p.limits.PurgeWindow, DueBatch: p.limits.DueBatch,
	})
	p.spec.SetFormat(p.format)
}

// open restarts machine i with a random page size, which must not affect any result.
func (p *pair) open(t *rapid.T, i int) {
	c := p.config
	c.PageKeys = rapid.SampledFrom([]int{2, 3, 10, defaultPageKeys}).Draw(t, "page")
	m, err := Open(p.stores[i], c)
	if err != nil {
		t.Fatal(err)
	}
	p.both[i] = m
}

// endRound ends an apply round, compares the stores, and may restart either machine.
func (p *pair) endRound(t *rapid.T) {
	p.begin(t)
	for i, m := range p.both {
		m.Flush()
		if err := m.Check(); err != nil {
			t.Fatalf("machine %d: %v", i, err)
		}
		checkSizeBounds(t, m, false)
		if rapid.Bool().Draw(t, "restart") {
			p.open(t, i)
			p.both[1-i].bound = copyBound{} // each machine builds its own chunks here, whereas replicas share the leader's
		}
	}
	if p.stores[0].hash() != p.stores[1].hash() {
		t.Fatal("the stores differ")
	}
	p.begun = false
	if p.format == newestFormat-1 && rapid.IntRange(0, 2).Draw(t, "upgrade") == 0 {
		p.format++
		p.spec.SetFormat(p.format)
		p.endRound(t)
	}
}

// begin starts a new entry at random, and always at the start of a round.
func (p *pair) begin(t *rapid.T) {
	if p.begun && rapid.Bool().Draw(t, "same entry") {
		return
	}
	if p.begun && rapid.Bool().Draw(t, "twin ends its round") {
		p.both[1].Flush()
	}
	p.begun = true
	p.entry++
	s := Stamp{Time: p.clock, Limits: p.limits, Format: p.format}
	binary.BigEndian.PutUint64(s.Seed[:], p.entry)
	for _, m := range p.both {
		m.Begin(s)
	}
	p.step(t, &model.Tick{}, Result{})
}

// apply applies a command to both machines and to the specification.
func (p *pair) apply(t *rapid.T, cmd wire.Request) Result {
	p.begin(t)
	return p.applyInEntry(t, cmd)
}

func (p *pair) applyInEntry(t *rapid.T, cmd wire.Request) Result {
	decoded, err := DecodeCommand(AppendCommand(nil, cmd))
	if err != nil {
		t.Fatal(err)
	}
	result := p.both[0].Apply(decoded, true)
	p.both[1].Apply(decoded, false)
	p.step(t, cmd, result)
	back, err := decodeResult(encodeResult(result))
	if err != nil || fmt.Sprint(back.Response, back.Err) != fmt.Sprint(result.Response, result.Err) {
		t.Fatalf("result %v, %v becomes %v, %v; %v", result.Response, result.Err, back.Response, back.Err, err)
	}
	return result
}

func (p *pair) read(t *rapid.T, req wire.Request) { p.step(t, req, p.both[0].Read(req)) }

func (p *pair) step(t *rapid.T, req wire.Request, result Result) {
	for _, m := range p.both {
		if m.Err() != nil {
			t.Fatal(m.Err())
		}
	}
	if r, ok := req.(*ReleaseCommand); ok {
		req = &model.Release{QueueName: r.QueueName, Handles: r.Handles}
	}
	if err := p.spec.Step(p.both[0].Now(), req, result.Response, result.Err); err != nil {
		t.Fatalf("%s: %v", req.Action(), err)
	}
}

// checkCounters compares each queue's attributes, Lookup and Visible with the specification.
func (p *pair) checkCounters(t *rapid.T) {
	m := p.both[0]
	for _, name := range p.queues {
		p.read(t, &wire.GetQueueAttributesRequest{QueueRef: wire.QueueRef{Name: name}})
		p.read(t, &wire.GetQueueURLRequest{QueueName: name})
		id, found := m.Lookup(name)
		counts, exists := p.spec.Counts(name)
		if found != exists {
			t.Fatalf("Lookup(%s) = %t", name, found)
		}
		most := max(0, min(counts.Visible, p.limits.MaxInFlight-counts.InFlight, p.spec.Allowance(name)))
		least := most
		if wire.IsFIFO(name) {
			least = 0
		} else if found && m.queues[id].rate.Count > 0 {
			least = min(1, most)
		}
		if n := m.Visible(id); n < least || n > most {
			t.Fatalf("Visible(%s) = %d, want %d to %d", name, n, least, most)
		}
	}
}

// advance moves the clock forward by a random amount, or to within 1 ms of the next timer.
func (p *pair) advance(t *rapid.T) {
	p.clock += wire.Time(rapid.IntRange(0, 3000).Draw(t, "ms"))
	if due, ok := p.both[0].NextDue(); ok && rapid.Bool().Draw(t, "to due") {
		p.clock = max(p.clock, due+wire.Time(rapid.IntRange(-1, 1).Draw(t, "offset")))
	}
	if rapid.IntRange(0, 9).Draw(t, "long") == 0 {
		p.clock += 50_000
	}
}

// upgrade occasionally switches to the next format.
func (p *pair) upgrade(t *rapid.T) {
	if rapid.IntRange(0, 9).Draw(t, "skip") == 0 {
		p.format, p.begun = min(p.format+1, byte(codec.NextFormat-1)), false
		p.spec.SetFormat(p.format)
	}
}

func (p *pair) queueRef(t *rapid.T) wire.QueueRef {
	return wire.QueueRef{Name: rapid.SampledFrom(p.queues).Draw(t, "queue")}
}

func someAttributes(t *rapid.T, fifo bool) (pairs wire.Pairs) {
	values := map[string][]string{
		wire.AttrDelaySeconds:           {"0", "1", "2"},
		wire.AttrVisibilityTimeout:      {"0", "1", "5"},
		wire.AttrMessageRetentionPeriod: {"60", "61", "100", "1209600"},
		wire.AttrReceiveMessageWaitTime: {"0", "20"},
		wire.AttrMaximumMessageSize:     {"1024", "1048576"},
		wire.AttrRedrivePolicy: {redriveTo("a", 1), redriveTo("b", 1), redriveTo("b", 2), redriveTo("none", 1),
			redriveTo("none.fifo", 1)},
	}
	for _, name := range []string{wire.AttrDelaySeconds, wire.AttrMaximumMessageSize, wire.AttrMessageRetentionPeriod,
		wire.AttrReceiveMessageWaitTime, wire.AttrRedrivePolicy, wire.AttrVisibilityTimeout} {
		if rapid.Bool().Draw(t, name) {
			pairs = pairs.With(name, rapid.SampledFrom(values[name]).Draw(t, "value"))
		}
	}
	if fifo {
		pairs = someFIFOAttributes(t, pairs)
	}
	return pairs
}

func redriveTo(target string, receives int) string {
	return wire.RedrivePolicy{
		TargetARN: wire.QueueARN(pairRegion, pairAccount, target), MaxReceiveCount: receives,
	}.String()
}

func (p *pair) create(t *rapid.T) {
	name := p.queueRef(t).Name
	attributes := someAttributes(t, wire.IsFIFO(name))
	if wire.IsFIFO(name) {
		attributes = attributes.With(wire.AttrFIFOQueue, "true")
		if wire.CheckAttributes(attributes) != nil {
			return // the front end would reject the request
		}
	}
	p.apply(t, &wire.CreateQueueRequest{QueueName: name, Attributes: attributes})
}

func (p *pair) set(t *rapid.T) {
	ref := p.queueRef(t)
	p.apply(t, &wire.SetQueueAttributesRequest{QueueRef: ref, Attributes: someAttributes(t, wire.IsFIFO(ref.Name))})
}

func (p *pair) deleteQueue(t *rapid.T) {
	if rapid.IntRange(0, 3).Draw(t, "skip") == 0 {
		p.apply(t, &wire.DeleteQueueRequest{QueueRef: p.queueRef(t)})
	}
}

func (p *pair) purge(t *rapid.T) {
	if rapid.IntRange(0, 3).Draw(t, "skip") == 0 {
		p.apply(t, &wire.PurgeQueueRequest{QueueRef: p.queueRef(t)})
	}
}

func (p *pair) outgoing(t *rapid.T, queue string) wire.NewMessage {
	p.sent++
	o := wire.NewMessage{MessageBody: "body " + strconv.Itoa(p.sent)}
	if rapid.Bool().Draw(t, "own delay") {
		o.DelaySeconds = wire.Int(rapid.SampledFrom([]int32{0, 0, 1, 3, 59, 60, 900}).Draw(t, "delay"))
	}
	switch rapid.IntRange(0, 5).Draw(t, "kind") {
	case 0:
		o.MessageBody += strings.Repeat("x", 1024)
	case 1:
		o.MessageGroupID = rapid.SampledFrom([]string{"g", "h"}).Draw(t, "group")
		o.MessageAttributes = wire.MessageAttributes{
			{Name: "A", DataType: "Binary", BinaryValue: []byte{1, 2}}, {Name: "B", DataType: "String", StringValue: "v"},
		}
		o.MessageSystemAttributes = wire.MessageAttributes{{Name: "AWSTraceHeader", DataType: "String", StringValue: "Root=1"}}
	}
	if wire.IsFIFO(queue) {
		p.assignGroup(t, &o)
	}
	return o
}

func (p *pair) send(t *rapid.T) {
	ref := p.queueRef(t)
	ref.Identity = rapid.SampledFrom([]string{"", "me"}).Draw(t, "identity")
	p.apply(t, &wire.SendMessageRequest{QueueRef: ref, NewMessage: p.outgoing(t, ref.Name)})
}

func (p *pair) sendBatch(t *rapid.T) {
	req := &wire.SendMessageBatchRequest{QueueRef: p.queueRef(t)}
	for i := range rapid.IntRange(1, 10).Draw(t, "entries") {
		req.Entries = append(req.Entries, wire.SendMessageBatchEntry{ID: strconv.Itoa(i), NewMessage: p.outgoing(t, req.Name)})
		if rapid.IntRange(0, 5).Draw(t, "bad") == 0 {
			req.Entries[i].Err = wire.Missing("MessageBody")
		}
	}
	p.apply(t, req)
}

// sendMany occasionally sends more messages than a set's cached page holds, with varying timestamps and delays.
func (p *pair) sendMany(t *rapid.T) {
	if rapid.IntRange(0, 3).Draw(t, "skip") > 0 {
		return
	}
	ref := p.queueRef(t)
	step := wire.Time(rapid.IntRange(0, 1).Draw(t, "step"))
	delays := rapid.SampledFrom([][]int32{{0}, {900, 1, 61}, {3, 0}}).Draw(t, "delays")
	groups := manyGroups(t)
	for i := range defaultPageKeys + defaultPageKeys/2 {
		p.clock += step
		p.entry++
		for _, m := range p.both {
			s := Stamp{Time: p.clock, Limits: p.limits, Format: p.format}
			binary.BigEndian.PutUint64(s.Seed[:], p.entry)
			m.Begin(s)
		}
		p.begun = true
		p.sent++
		req := &wire.SendMessageRequest{QueueRef: ref}
		req.MessageBody = "body " + strconv.Itoa(p.sent)
		if wire.IsFIFO(ref.Name) {
			req.MessageGroupID, req.MessageDeduplicationID = groups[i%len(groups)], req.MessageBody
		} else {
			req.DelaySeconds = wire.Int(delays[i%len(delays)])
		}
		result := p.both[0].Apply(req, true)
		p.both[1].Apply(req, false)
		p.step(t, req, result)
	}
}

func (p *pair) receive(t *rapid.T) {
	req := &wire.ReceiveMessageRequest{QueueRef: p.queueRef(t)}
	if rapid.Bool().Draw(t, "several") {
		req.MaxNumberOfMessages = wire.Int(rapid.Int32Range(1, 10).Draw(t, "max"))
	}
	if rapid.Bool().Draw(t, "own timeout") {
		req.VisibilityTimeout = wire.Int(rapid.SampledFrom([]int32{0, 1, 2, 60, 43200}).Draw(t, "timeout"))
	}
	if rapid.Bool().Draw(t, "own wait") {
		req.WaitTimeSeconds = wire.Int(rapid.Int32Range(0, 1).Draw(t, "wait"))
	}
	if wire.IsFIFO(req.Name) {
		req.ReceiveRequestAttemptID = rapid.SampledFrom([]string{"", "", "", "x", "y"}).Draw(t, "attempt")
	}
	p.begin(t)
	least, most := p.receiveBounds(req)
	result := p.applyInEntry(t, req)
	if got, ok := result.Response.(*wire.ReceiveMessageResponse); ok {
		if n := len(got.Messages); n < least || n > most {
			t.Fatalf("received %d, want %d to %d", n, least, most)
		}
		for i := range got.Messages {
			p.handles = append(p.handles, got.Messages[i].ReceiptHandle)
		}
	}
}

// handle draws a recent, old or malformed receipt handle.
func (p *pair) handle(t *rapid.T) string {
	n := len(p.handles)
	if n == 0 || rapid.IntRange(0, 19).Draw(t, "bad") == 0 {
		return "malformed"
	}
	if rapid.Bool().Draw(t, "recent") {
		return p.handles[rapid.IntRange(max(0, n-5), n-1).Draw(t, "handle")]
	}
	return p.handles[rapid.IntRange(0, n-1).Draw(t, "handle")]
}

func timeout(t *rapid.T) wire.OptInt {
	return wire.Int(rapid.SampledFrom([]int32{0, 1, 3, 100, 43190, 43200}).Draw(t, "timeout"))
}

func (p *pair) delete(t *rapid.T) {
	p.apply(t, &wire.DeleteMessageRequest{QueueRef: p.queueRef(t), ReceiptHandle: p.handle(t)})
}

func (p *pair) deleteBatch(t *rapid.T) {
	req := &wire.DeleteMessageBatchRequest{QueueRef: p.queueRef(t)}
	for i := range rapid.IntRange(1, 10).Draw(t, "entries") {
		req.Entries = append(req.Entries, wire.DeleteMessageBatchEntry{ID: strconv.Itoa(i), ReceiptHandle: p.handle(t)})
	}
	p.apply(t, req)
}

func (p *pair) change(t *rapid.T) {
	p.apply(t, &wire.ChangeMessageVisibilityRequest{
		QueueRef: p.queueRef(t), ReceiptHandle: p.handle(t), VisibilityTimeout: timeout(t),
	})
}

func (p *pair) changeBatch(t *rapid.T) {
	req := &wire.ChangeMessageVisibilityBatchRequest{QueueRef: p.queueRef(t)}
	req.Mode = rapid.SampledFrom([]wire.VisibilityMode{
		"", wire.VisibilityExtend, wire.VisibilityRelease, wire.VisibilityExact, wire.VisibilityRetry, wire.VisibilityDefer, wire.VisibilityFail,
	}).Draw(t, "mode")
	for i := range rapid.IntRange(1, 10).Draw(t, "entries") {
		req.Entries = append(req.Entries, wire.ChangeMessageVisibilityBatchEntry{
			ID: strconv.Itoa(i), ReceiptHandle: p.handle(t), VisibilityTimeout: timeout(t),
		})
	}
	p.apply(t, req)
}

func (p *pair) release(t *rapid.T) {
	p.apply(t, &ReleaseCommand{QueueName: p.queueRef(t).Name, Handles: []string{p.handle(t), p.handle(t)}})
}

func (p *pair) list(t *rapid.T) {
	req := &wire.ListQueuesRequest{
		QueueNamePrefix: rapid.SampledFrom([]string{"", "a", "b", "abc"}).Draw(t, "prefix"),
		After:           rapid.SampledFrom([]string{"", "a", "aa", "b"}).Draw(t, "after"),
	}
	if rapid.Bool().Draw(t, "paged") {
		req.MaxResults = wire.Int(rapid.Int32Range(1, 3).Draw(t, "max"))
	}
	p.read(t, req)
}
