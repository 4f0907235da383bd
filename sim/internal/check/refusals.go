package check

import (
	"time"

	"sqsd/model"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// These probes count the admission decisions on topics' copies.
const (
	ProbeRefusedCopy      replica.Probe = "publish: copy refused by its queue's size limit"
	ProbeLateCopy         replica.Probe = "publish: late copy exceeds its queue's size limit"
	ProbeStoredOverflow   replica.Probe = "publish: copy without a dead-letter queue exceeds a size limit"
	ProbeAllowedCopy      replica.Probe = "publish: copy allowed by its queue's policy"
	ProbeDeniedCopy       replica.Probe = "publish: copy refused by its queue's policy"
	ProbeRefusedForwarded replica.Probe = "publish: leader refuses a copy that was forwarded after a split"
	ProbeRefusedTwice     replica.Probe = "publish: dead-letter queue refuses a copy"
	ProbeJudgedAgain      replica.Probe = "publish: leader judges a resent copy differently"
)

// LateCopy is the delay from which a copy enters even a full queue.
const LateCopy = 250 * time.Millisecond

// refusals checks that a size limit rejects a copy only if replicas have reported its queue as full. The specification checks each decision
// in both directions, but has only bounds on the size of a queue whose messages differ in size.
type refusals struct {
	env   *env
	sizes *Sizes
	// refused holds the leader's first decision on each copy. redirected holds the IDs of the messages that have a dead letter.
	refused    map[numberedCopy]bool
	redirected map[string]bool
	fanOut     *FanOut
	published  map[string]time.Duration // by message ID: when its Publish was first applied
}

type numberedCopy struct {
	route
	number uint64
}

func checkRefusals(env *env, sizes *Sizes, fanOut *FanOut) {
	r := &refusals{env, sizes, map[numberedCopy]bool{}, map[string]bool{}, fanOut, map[string]time.Duration{}}
	env.on.Committed.Subscribe(r.noteCommitted)
}

func (r *refusals) noteCommitted(e event.Command) {
	if published, ok := e.Result.Response.(*wire.PublishResponse); ok {
		for _, m := range published.Messages {
			r.published[m.MessageID] = r.env.Now()
		}
	}

	accept, _ := e.Request.(*queue.AcceptCommand)
	got, ok := e.Result.Response.(*queue.AcceptResponse)
	if !ok || !accept.HasCopies() || got.First != accept.First {
		return
	}

	for i := range min(len(accept.Transfers), len(got.Outcomes)) {
		t := &accept.Transfers[i]
		id := numberedCopy{route{accept.From, accept.To}, accept.First + uint64(i)}
		if first, isResent := r.refused[id]; isResent {
			r.probeIf(first != t.IsRefused(), ProbeJudgedAgain)
		} else if got.Outcomes[i] != queue.Forwarded {
			r.refused[id] = t.IsRefused()
			r.check(t, got.Outcomes[i].Cause(), e.Commit.At)
		}
	}
}

func (r *refusals) check(t *queue.Transfer, why queue.Cause, at model.Position) {
	wasFull := r.sizes.WasAtLimit(t.Target, time.Duration(at.Time-r.env.Epoch)*time.Millisecond-r.env.ClockError())
	wasFull = wasFull && !r.sizes.hasStayedBelowLimit(t.Target, r.published[t.MessageID()])
	if !wasFull && (why == queue.Full || (t.IsRefused() && !r.env.EnforcesPolicies)) {
		engine.Violate(model.FanOut, t.Target, "the leader refused a message from topic %s, although the queue was below its size limit",
			t.Source)
	}

	isAccepted := why == queue.NoCause
	isLate := time.Duration(at.Time-t.Sent())*time.Millisecond >= LateCopy
	isDeadLetter := t.Drops() && r.redirected[t.MessageID()] && r.fanOut.isDeadLetterTarget(t.Source, t.Target)
	if !isAccepted && !t.Drops() {
		r.redirected[t.MessageID()] = true
	}

	r.probeIf(why == queue.Full, ProbeRefusedCopy)
	r.probeIf(why == queue.Denied, ProbeDeniedCopy)
	r.probeIf(isAccepted && wasFull && isLate, ProbeLateCopy)
	r.probeIf(isAccepted && wasFull && !isLate && t.Drops(), ProbeStoredOverflow)
	r.probeIf(isAccepted && r.env.EnforcesPolicies, ProbeAllowedCopy)
	r.probeIf(!isAccepted && isDeadLetter, ProbeRefusedTwice)
	r.probeIf(t.IsRefused() && at.Shard != r.env.Sharding.First(t.Target), ProbeRefusedForwarded)
}

func (r *refusals) probeIf(isReached bool, p replica.Probe) {
	if isReached {
		r.env.Probe(p)
	}
}
