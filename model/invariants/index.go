package invariants

import (
	"cmp"
	"slices"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/wire"
)

// second is one second of true time, in ns.
const second = int64(1e9)

// index is a history organized by message and by queue.
type index struct {
	h          *model.History
	lastCall   int64          // when the last operation started
	messages   []*seenMessage // in send order; messages that were moved or never sent come last
	byID       map[idKey]*seenMessage
	withID     map[string][]*seenMessage // across all queues
	withBody   map[string][]*seenMessage // across all queues
	sameBody   map[string][]*seenMessage // by body: every occurrence of a message, in any queue and with any ID
	routes     []route
	byDedup    map[dedupName][]*seenMessage // FIFO queues only
	receipts   map[string]*receipt          // by receipt handle
	attempts   map[attemptName][]*receipt
	queues     []*queueIndex // in order of appearance
	byQueue    map[string]*queueIndex
	violations []*model.Violation

	publishes   []*published
	published   map[string]*published // by body
	subscribers []*subscriber
	overflow    overflow // set by checkFanOut

	arrivals   []int64 // sorted; see findArrivals
	longDelays int     // the number of messages that have one
	hasUnseen  bool    // an import or a recovery may have left messages that arrivals lacks
}

// idKey identifies a message in a queue.
type idKey struct{ queue, id string }

// dedupName is the key shared by FIFO sends that may be duplicates of each other.
type dedupName struct{ queue, id string }

// attemptName is the key shared by a receive and its retries.
type attemptName struct{ queue, id string }

// seenMessage is what clients saw of a message in one queue. A send without a response counts as a message that may exist.
type seenMessage struct {
	queue string
	id    string // empty if the send's outcome is unknown and the message was never received
	// send is the operation that stored the message. If any of several duplicate FIFO sends may have stored it, send is a synthetic operation
	// from their first call to their first return.
	send     *model.Operation
	sends    []*model.Operation // FIFO only: the sends that returned this ID or may have stored the message
	onlySend bool               // no other send may have stored it
	content  *wire.NewMessage
	// contents are the candidate contents of a message with duplicate sends. ambiguous is set if they differ and no client received it.
	contents  []*wire.NewMessage
	ambiguous bool
	acked     bool // the send was acknowledged
	// movedFrom is the message in the queue that assigned its ID, if a redrive policy moved it here. In that case send is synthetic, and spans
	// from the earliest possible arrival to the first receipt.
	movedFrom *seenMessage
	// redrivenFrom is the message before a move task gave it a new ID. In that case send is also synthetic.
	redrivenFrom *seenMessage
	copyOf       *published // set if a topic delivered the message; send is then also synthetic
	tooEarly     bool       // the message was received here before it could have been moved
	// was is the deleted message that this one continues, and undeletedBy the operation that has restored this one.
	was         *seenMessage
	undeletedBy *model.Operation
	// sequence is the sequence number in a FIFO queue, or empty if unknown.
	sequence string
	// receipts are sorted by receive count, or by call time if the count was not requested.
	receipts []*receipt
}

// receipt is one delivery of a message to a client that got the response.
type receipt struct {
	of      *seenMessage
	op      *model.Operation
	message *wire.Message
	count   int // ApproximateReceiveCount; 0 if it was not requested
	// least and most bound the visibility timeout, in ns.
	least, most   int64
	backoff       int64        // bounds the retry backoff that follows each visibility timeout, in ns
	uses          []*handleUse // on the queue that delivered the message, sorted by call time
	usesElsewhere []*handleUse // on other queues
}

func byCount(a, b *receipt) int {
	return cmp.Or(compareCounts(a, b), cmp.Compare(a.op.Call, b.op.Call))
}

// attempt returns the ReceiveRequestAttemptId of the receive.
func (r *receipt) attempt() string {
	return r.op.Request.(*wire.ReceiveMessageRequest).ReceiveRequestAttemptID
}

// handleUse is one use of a receipt handle. A retried receive counts as a use, because it restarts the visibility timeout.
type handleUse struct {
	op       *model.Operation
	handle   string
	deleting bool
	timeout  int64 // lower bound of the new visibility timeout, in ns
	most     int64 // upper bound of the same timeout
	isRetry  bool  // the use is a retried receive
	mode     wire.VisibilityMode
	effect   holdEffect
	result   Outcome
	code     string // error code of a rejection, in the form that batch results use
}

// Outcome is the result of an operation or a batch entry.
type Outcome int

// The outcomes.
const (
	Succeeded Outcome = iota
	Rejected
	Unknown
)

func newIndex(h *model.History) *index {
	s := &index{h: h, byID: map[idKey]*seenMessage{}, withID: map[string][]*seenMessage{}, withBody: map[string][]*seenMessage{},
		byDedup: map[dedupName][]*seenMessage{}, receipts: map[string]*receipt{}, attempts: map[attemptName][]*receipt{},
		byQueue: map[string]*queueIndex{}, published: map[string]*published{}}

	for i := range h.Operations {
		s.addToQueue(&h.Operations[i])
		s.addRoutes(&h.Operations[i])
		s.addSubscribe(&h.Operations[i])
		s.lastCall = max(s.lastCall, h.Operations[i].Call)
	}
	for _, q := range s.queues {
		q.finish()
		s.findPauses(q)
	}

	for i := range h.Operations {
		s.addSends(&h.Operations[i])
		s.addPublish(&h.Operations[i])
		s.addSubscriptionChange(&h.Operations[i])
	}
	s.widenSends()

	var receipts []*receipt
	for i := range h.Operations {
		receipts = append(receipts, s.receiptsIn(&h.Operations[i])...)
	}
	sortReceipts(receipts)
	s.addReceipts(receipts)

	for i := range h.Operations {
		s.addUses(&h.Operations[i])
		s.addUnseenRetries(&h.Operations[i])
	}
	s.closeContents()

	for _, m := range s.messages {
		q := s.byQueue[m.queue]
		q.messages = append(q.messages, m)
		slices.SortStableFunc(m.receipts, byCount)
		for _, r := range m.receipts {
			slices.SortStableFunc(r.uses, func(a, b *handleUse) int { return cmp.Compare(a.op.Call, b.op.Call) })
		}
	}

	s.closeArrivals()
	s.findArrivals()
	eachQueue(findVisible)(s)
	return s
}

func (s *index) addUses(o *model.Operation) {
	switch r := o.Request.(type) {
	case *wire.DeleteMessageRequest:
		s.addUse(&handleUse{op: o, deleting: true}, "", r.ReceiptHandle)
	case *wire.ChangeMessageVisibilityRequest:
		s.addUse(s.newChange(o, "", r.VisibilityTimeout), "", r.ReceiptHandle)
	case *wire.DeleteMessageBatchRequest:
		for _, e := range r.Entries {
			s.addUse(&handleUse{op: o, deleting: true}, e.ID, e.ReceiptHandle)
		}
	case *wire.ChangeMessageVisibilityBatchRequest:
		for _, e := range r.Entries {
			s.addUse(s.newChange(o, r.Mode, e.VisibilityTimeout), e.ID, e.ReceiptHandle)
		}
	}
}

// addUse records the use of a handle. The entry is empty unless the request is a batch.
func (s *index) addUse(u *handleUse, entry, handle string) {
	u.handle = handle
	u.result, u.code = entryOutcome(u.op, entry)
	r := s.receipts[handle]
	switch {
	case r == nil:
	case u.op.Request.Resource().Key() != r.op.Request.Resource().Key():
		r.usesElsewhere = append(r.usesElsewhere, u)
	default:
		r.uses = append(r.uses, u)
	}
}

func outcomeOf(o *model.Operation) Outcome {
	switch {
	case o.Unknown:
		return Unknown
	case o.Err != nil:
		return Rejected
	}
	return Succeeded
}

// entryOutcome returns the outcome and error code of a batch entry. In a batch, a FIFO queue returns the same code for an expired handle
// and for another queue's handle. entryOutcome assumes an expired handle, which is the weaker claim.
func entryOutcome(o *model.Operation, entry string) (Outcome, string) {
	if resp, ok := o.Response.(*wire.BatchResponse); ok && !o.Unknown {
		for _, f := range resp.Failed {
			switch {
			case f.ID != entry:
			case f.Code == wire.ReceiptHandleIsInvalid.Query() && wire.IsFIFO(o.Request.Resource().Key()):
				return Rejected, wire.InvalidParameterValue.Query()
			default:
				return Rejected, f.Code
			}
		}
	}
	if o.Err != nil {
		return outcomeOf(o), o.Err.Code.Query()
	}
	return outcomeOf(o), ""
}

// before reports whether the receipt certainly precedes another receipt of the same message.
func (r *receipt) before(other *receipt) bool {
	if r.count > 0 && other.count > 0 {
		return compareCounts(r, other) < 0
	}
	return r.op.Return < other.op.Call
}

// replacedBy returns a later receipt that had certainly made this handle stale before the given time, or nil.
func (r *receipt) replacedBy(at int64) *receipt {
	return lists.Find(r.of.receipts, func(later *receipt) bool { return later != r && r.before(later) && later.op.Return < at })
}

// mayReplace reports whether another receipt may have made this handle stale by the given time.
func (r *receipt) mayReplace(at int64) bool {
	return slices.ContainsFunc(r.of.receipts, func(other *receipt) bool { return other != r && !other.before(r) && other.op.Call <= at })
}
