package replica

import (
	"strconv"
	"testing"
	"time"

	"sqsd/node/codec"
	"sqsd/wire"
)

// pipeline proposes each request in an entry of its own, as far as the leader allows, before any frame is delivered. It returns the calls
// and the number of entries in flight.
func pipeline(r *Replica, requests ...wire.Request) (calls []*clientCall, entries int) {
	for _, req := range requests {
		calls = append(calls, submit(r, req))
		r.Advance()
	}
	return calls, len(r.service.proposer.inFlight)
}

func newQueueWorld(t *testing.T, configure func(*Config)) (*world, *Replica) {
	t.Helper()
	w := newConfiguredWorld(t, 3, configure)
	w.run(time.Second) // wait for the format upgrade
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	return w, w.leader()
}

func receiveAll(queue string) *wire.ReceiveMessageRequest {
	return &wire.ReceiveMessageRequest{QueueRef: refTo(queue), MaxNumberOfMessages: wire.Int(10)}
}

func TestPipelineBatchesWhenFull(t *testing.T) {
	w, r := newQueueWorld(t, func(*Config) {})
	var sends []wire.Request
	for i := range minPipelineDepth + 2 {
		sends = append(sends, sendTo("q", strconv.Itoa(i)))
	}
	calls, entries := pipeline(r, sends...)
	w.settle()
	if a, b := calls[len(calls)-2].res.At, calls[len(calls)-1].res.At; entries != minPipelineDepth || a.Index == 0 || a.Index != b.Index {
		t.Errorf("%d entries were in flight, and the last two sends are in entries %d and %d", entries, a.Index, b.Index)
	}
}

func TestPipelineStallsOnAttributeChange(t *testing.T) {
	_, r := newQueueWorld(t, func(*Config) {})
	change := &wire.SetQueueAttributesRequest{QueueRef: refTo("q"), Attributes: wire.Pairs{{Name: wire.AttrPolicy, Value: "{}"}}}
	if _, entries := pipeline(r, sendTo("q", "before"), change, sendTo("q", "after")); entries != 2 {
		t.Errorf("%d entries are in flight, want the first send and the change", entries)
	}
}

func TestPipelineDeduplicatesRetry(t *testing.T) {
	w, r := newQueueWorld(t, func(*Config) {})
	first, retry := sendTo("q", "m"), sendTo("q", "m")
	first.Attempt, retry.Attempt = wire.Attempt{Call: 7, Number: 1}, wire.Attempt{Call: 7, Number: 2}
	pipeline(r, first, retry)
	w.settle()
	got := submit(r, receiveAll("q"))
	w.settle()
	if bodies := got.bodies(t); len(bodies) != 1 {
		t.Errorf("the queue holds %v, want one message", bodies)
	}
}

func TestLeaderIgnoresUpgradeThatARecoveryHasUndone(t *testing.T) {
	w, r := newQueueWorld(t, func(c *Config) { c.Format = codec.ServedFormat })
	r.leaderFormat = codec.NewestFormat
	before := r.log.Last()
	submit(r, needsNewestFormat())
	if w.settle(); r.log.Last() != before {
		t.Errorf("an entry in format %d has a command of a newer format", r.applied.Format)
	}
}

func TestPipelineCongestionDetection(t *testing.T) {
	var l commitLatency
	now := time.Hour
	run := func(d time.Duration, latencies ...time.Duration) bool {
		for i, end := 0, now+d; now < end; i++ {
			took := latencies[i%len(latencies)]
			now += took
			l.sample(took, now)
		}
		return l.isCongested()
	}
	const ms = time.Millisecond
	if run(time.Second, 3*ms, 4*ms) {
		t.Error("a steady latency counts as congestion")
	}
	if !run(time.Minute, 3*ms, 10*ms, 12*ms, 14*ms) {
		t.Error("queueing does not count as congestion")
	}
	if run(time.Minute, 60*ms, 70*ms) {
		t.Error("a quorum that has been distant for a minute counts as congestion")
	}
}
