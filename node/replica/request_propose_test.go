package replica

import (
	"strconv"
	"testing"
	"time"

	"sqsd/node/codec"
	"sqsd/node/replica/internal/pipeline"
	"sqsd/wire"
)

// sendOneByOne proposes each request in an entry of its own, as far as the leader allows, before any frame is delivered. It returns the
// calls and the number of entries in flight.
func sendOneByOne(r *Replica, requests ...wire.Request) (calls []*clientCall, entries int) {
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
	for i := range pipeline.MinDepth + 2 {
		sends = append(sends, sendTo("q", strconv.Itoa(i)))
	}
	calls, entries := sendOneByOne(r, sends...)
	w.settle()
	if a, b := calls[len(calls)-2].res.At, calls[len(calls)-1].res.At; entries != pipeline.MinDepth || a.Index == 0 || a.Index != b.Index {
		t.Errorf("%d entries were in flight, and the last two sends are in entries %d and %d", entries, a.Index, b.Index)
	}
}

func TestPipelineStallsOnAttributeChange(t *testing.T) {
	_, r := newQueueWorld(t, func(*Config) {})
	change := &wire.SetQueueAttributesRequest{QueueRef: refTo("q"), Attributes: wire.Pairs{{Name: wire.AttrPolicy, Value: "{}"}}}
	if _, entries := sendOneByOne(r, sendTo("q", "before"), change, sendTo("q", "after")); entries != 2 {
		t.Errorf("%d entries are in flight, want the first send and the change", entries)
	}
}

func TestPipelineDeduplicatesRetry(t *testing.T) {
	w, r := newQueueWorld(t, func(*Config) {})
	first, retry := sendTo("q", "m"), sendTo("q", "m")
	first.Attempt, retry.Attempt = wire.Attempt{Call: 7, Number: 1}, wire.Attempt{Call: 7, Number: 2}
	sendOneByOne(r, first, retry)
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
