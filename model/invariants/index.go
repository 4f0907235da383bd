package invariants

import (
	"cmp"
	"slices"

	"sqsd/model"
	"sqsd/wire"
)

// second is a second of true time.
const second = int64(1e9)

// index is a history organized by message and by queue.
type index struct {
	h        *model.History
	lastCall int64          // when the last operation started
	messages []*seenMessage // in the order of their sends; those that nobody sent, or that were moved, come last
	byID     map[idKey]*seenMessage
	byBody   map[bodyKey][]*seenMessage
	withID   map[string][]*seenMessage // in all queues
	withBody map[string][]*seenMessage // in all queues
	sameBody map[string][]*seenMessage // by body, a message in all its queues and under all its ids
	routes   []route
	byDedup  map[dedupName][]*seenMessage // of FIFO queues
	receipts map[string]*receipt          // by handle
	attempts map[attemptName][]*receipt
	queues   []*queueIndex // in the order of appearance
	byQueue  map[string]*queueIndex
	visible  map[string][]*visiblePeriod // by queue, when messages were certainly visible

	publishes   []*published
	published   map[string]*published // by body
	subscribers []*subscriber
}

// idKey finds a message in a queue.
type idKey struct{ queue, id string }

// bodyKey finds the send of a message by its content; workloads give every message a body of its own.
type bodyKey struct{ queue, body string }

// dedupName is what sends to a FIFO queue have in common if one may be a duplicate of the other.
type dedupName struct{ queue, id string }

// attemptName is what repeated receives have in common.
type attemptName struct{ queue, id string }

// seenMessage is what clients saw of a message in one queue. A send without a response counts as a message that may exist.
type seenMessage struct {
	queue string
	id    string // empty if the response to the send is unknown and the message was never received
	// send has stored the message. If several sends may have done that, because they are duplicates in a FIFO queue, it is an
	// operation from the first call to the first return.
	send     *model.Operation
	sends    []*model.Operation // in a FIFO queue, all that were answered with the id, or may have stored the message
	onlySend bool               // no other send may have stored it
	content  *wire.NewMessage
	// contents are what it may be in a FIFO queue, if it was sent there; unsure says that they differ and nobody received it.
	contents  []*wire.NewMessage
	ambiguous bool
	acked     bool // the send was answered with success
	// movedFrom is the message in the queue where it got its id, if a redrive policy moved it here. Then send is made up: from
	// when it may have come until it was received.
	movedFrom *seenMessage
	// redrivenFrom is the message that it was before a move task gave it a new id. Then send is made up too.
	redrivenFrom *seenMessage
	copyOf       *published // if a topic delivered it. Then send is made up too
	tooEarly     bool       // it was received here before it may have been moved
	// sequence is the sequence number in a FIFO queue; empty if it is not known.
	sequence string
	// receipts are in the order of their receive counts, or of their calls where counts were not asked for.
	receipts []*receipt
}

// receipt is one delivery of a message to a client that got the response.
type receipt struct {
	of      *seenMessage
	op      *model.Operation
	message *wire.Message
	count   int // ApproximateReceiveCount; 0 if it was not asked for
	// least and most bound the visibility timeout, in ns.
	least, most   int64
	backoff       int64        // bounds the retry backoff that follows each visibility timeout, in ns
	uses          []*handleUse // on the queue that the message came from, by call
	usesElsewhere []*handleUse // on other queues
}

func byCount(a, b *receipt) int {
	return cmp.Or(compareCounts(a, b), cmp.Compare(a.op.Call, b.op.Call))
}

// attempt is the ReceiveRequestAttemptId that the receipt was made with.
func (r *receipt) attempt() string {
	return r.op.Request.(*wire.ReceiveMessageRequest).ReceiveRequestAttemptID
}

// handleUse is one use of a receipt handle. A repeated receive counts too, because it starts the timeouts again.
type handleUse struct {
	op       *model.Operation
	handle   string
	deleting bool
	timeout  int64 // of a change, in ns; the least that it may be
	most     int64 // and the most
	isRetry  bool  // it is a repeated receive
	result   Outcome
	code     string // of a rejection, as batches spell it
}

// Outcome is how an operation or a batch entry ended.
type Outcome int

// The outcomes.
const (
	Succeeded Outcome = iota // answered with success
	Rejected                 // answered with an error
	Unknown                  // unknown
)

func newIndex(h *model.History) *index {
	s := &index{h: h, byID: map[idKey]*seenMessage{}, byBody: map[bodyKey][]*seenMessage{}, receipts: map[string]*receipt{},
		byQueue: map[string]*queueIndex{}, byDedup: map[dedupName][]*seenMessage{},
		attempts: map[attemptName][]*receipt{}, withID: map[string][]*seenMessage{}, withBody: map[string][]*seenMessage{},
		published: map[string]*published{}}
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
	for _, r := range receipts {
		s.addReceipt(r)
	}
	for i := range h.Operations {
		s.addUses(&h.Operations[i])
		s.addUnseenRetries(&h.Operations[i])
	}
	s.closeContents()
	for _, m := range s.messages {
		slices.SortStableFunc(m.receipts, byCount)
		for _, r := range m.receipts {
			slices.SortStableFunc(r.uses, func(a, b *handleUse) int { return cmp.Compare(a.op.Call, b.op.Call) })
		}
	}
	s.closeArrivals()
	s.findVisible()
	return s
}

func (s *index) addUses(o *model.Operation) {
	switch r := o.Request.(type) {
	case *wire.DeleteMessageRequest:
		s.addUse(r.ReceiptHandle, &handleUse{op: o, deleting: true, result: outcomeOf(o), code: codeOf(o)})
	case *wire.ChangeMessageVisibilityRequest:
		u := &handleUse{op: o, timeout: int64(r.VisibilityTimeout.Value) * second, result: outcomeOf(o), code: codeOf(o)}
		u.most = u.timeout
		s.addUse(r.ReceiptHandle, u)
	case *wire.DeleteMessageBatchRequest:
		for i := range r.Entries {
			u := &handleUse{op: o, deleting: true}
			u.result, u.code = entryOutcome(o, r.Entries[i].ID)
			s.addUse(r.Entries[i].ReceiptHandle, u)
		}
	case *wire.ChangeMessageVisibilityBatchRequest:
		for i := range r.Entries {
			u := &handleUse{op: o, timeout: int64(r.Entries[i].VisibilityTimeout.Value) * second}
			u.most = u.timeout
			u.result, u.code = entryOutcome(o, r.Entries[i].ID)
			s.addUse(r.Entries[i].ReceiptHandle, u)
		}
	}
}

func (s *index) addUse(handle string, u *handleUse) {
	u.handle = handle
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

func codeOf(o *model.Operation) string {
	if o.Err == nil {
		return ""
	}
	return o.Err.Code.Query()
}

// entryOutcome is the result of an entry of a batch. A FIFO queue has the same code there for an expired handle and for one of
// another queue; it counts as the first, which says less.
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
	return outcomeOf(o), codeOf(o)
}

// before says that a receipt is certainly earlier than another one of its message.
func (r *receipt) before(other *receipt) bool {
	if r.count > 0 && other.count > 0 {
		return compareCounts(r, other) < 0
	}
	return r.op.Return < other.op.Call
}

// replacedBy is a later receipt that had certainly made this handle an old one before a time.
func (r *receipt) replacedBy(at int64) *receipt {
	for _, later := range r.of.receipts {
		if later != r && r.before(later) && later.op.Return < at {
			return later
		}
	}
	return nil
}

// mayReplace says that another receipt may have made this handle an old one before a time.
func (r *receipt) mayReplace(at int64) bool {
	for _, other := range r.of.receipts {
		if other != r && !other.before(r) && other.op.Call <= at {
			return true
		}
	}
	return false
}
