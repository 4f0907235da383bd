package world

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"

	"sqsd/node/topology"
	"sqsd/sim/internal/simdisk"
	"sqsd/wire"
)

// Script lists the requests and faults of a run, with no random choice left.
type Script struct {
	Steps  []Step       // in start order
	Faults []FaultEvent // in chronological order
}

// Size is the number of steps and faults in a plan's script.
func (p *Plan) Size() (steps, faults int) { return len(p.Script.Steps), len(p.Script.Faults) }

// Step is one operation of a client.
type Step struct {
	// At is the start time. The step starts later if the client is still busy.
	At time.Duration
	// Number names the step within its script. It is also the operation's ID in the history.
	Number int
	// Client sends the request to Node, or to the load balancer if Node is 0.
	Client int
	Node   topology.NodeID
	// Loses is what the network drops between client and node, while the node has faults.
	Loses Loss
	// Timeout is how long the client waits for the response; 0 selects the default.
	Timeout time.Duration
	// Slow is how long the client takes to send or read a large body.
	Slow time.Duration
	// Size is the length to which the body of each message is padded.
	Size int
	// Attempt is non-zero if the step retries the send of step Of; it is the attempt number.
	Attempt, Of int
	// Replay means that the load balancer repeats the HTTP request of step Of, which was a first attempt.
	Replay bool
	// Request is the request, with references in place of handles: see reference.
	Request wire.Request
}

// isRetry reports whether a node should recognize the step as an earlier send.
func (s *Step) isRetry() bool { return s.Attempt > 1 || s.Replay }

// Loss is a set of messages that the network drops between a client and a node.
type Loss uint8

// The messages that can be lost.
const (
	LoseRequest Loss = 1 << iota
	LoseResponse
	LoseHangUp // the node does not learn that the client has given up
)

// FaultEvent is one injected fault or admin command. Its kind determines which fields apply: see faultKind.fields.
type FaultEvent struct {
	At       time.Duration
	Kind     *faultKind
	Node     topology.NodeID // the target; 0 if the fault hits all nodes
	Duration time.Duration
	// Peer is the other end of a link, the sender of a bad frame, or the replacement of a lost node.
	Peer topology.NodeID
	// Side lists the other nodes on the target's side of a partition, those that a flapping node loses, or those that are downgraded
	// during an upgrade.
	Side []topology.NodeID
	// Times holds each node's restart delay after a power loss, or the alternating down and up times of a crash loop or flap.
	Times []time.Duration

	Delay     time.Duration // added to each round of work of a slow node, or the time until imported messages expire
	Skew      time.Duration // the wall clock's offset during the fault
	SkewAfter time.Duration // the offset after the fault
	Drift     int           // clock drift in parts per million

	Age         time.Duration // how old the copy is that a disk is rolled back to
	State       bool          // the corruption is in the state store instead of the log
	First, Last int           // the unreadable range [First, Last), in thousandths of the keys
	Persistent  bool          // the range stays unreadable after a restart
	Full        bool          // the disk fails because it is full
	damage      simdisk.Damage

	Count int // the number of shards to grow to, or of messages to import

	Shard topology.ShardID // the destination of a bad frame
	Frame []byte           // its content
}

// Name returns the keyword of the fault's kind in a plan file.
func (e *FaultEvent) Name() string { return e.Kind.word() }

// References replace handles in a script's requests. "#17/2" is the receipt handle of the second message in the response to step 17,
// "#17/task" the handle of the task that step 17 started, and "#17/subscription" the ID of its subscription. If a run gets a different
// response or none, the reference may not resolve. If step 17 is a peek, "#17/2" is the ID of its second message. In an
// undelete, the position beside such a reference is relative to the peeked one.

func messageReference(step, message int) string { return fmt.Sprintf("#%d/%d", step, message) }

func taskReference(step int) string { return fmt.Sprintf("#%d/task", step) }

func subscriptionReference(step int) string { return fmt.Sprintf("#%d/subscription", step) }

// parseReference returns the step that a text refers to; ok is false if it is not a reference.
func parseReference(text string) (step int, ok bool) {
	number, what, ok := strings.Cut(strings.TrimPrefix(text, "#"), "/")
	if !ok || !strings.HasPrefix(text, "#") {
		return 0, false
	}
	step, err := strconv.Atoi(number)
	if _, bad := strconv.Atoi(what); err != nil || (bad != nil && what != "task" && what != "subscription") {
		return 0, false
	}
	return step, true
}

// References returns the numbers of the steps whose responses supply the handles in this step's request.
func (s *Step) References() (steps []int) {
	s.KeepReferences(func(step int) bool {
		steps = append(steps, step)
		return true
	})
	return steps
}

// KeepReferences returns a copy of the step without the batch entries that refer to a step which keep rejects. It reports false if
// nothing is left of the request.
func (s *Step) KeepReferences(keep func(step int) bool) (kept Step, ok bool) {
	kept = *s
	kept.Request, ok = mapHandles(s.Request, func(text string) (string, bool) {
		step, refers := parseReference(text)
		return text, !refers || keep(step)
	})
	return kept, ok
}

// mapHandles replaces the handles in a copy of a request. It omits batch entries whose handle does not resolve, and returns false if the
// request is then empty.
func mapHandles(req wire.Request, of func(text string) (handle string, ok bool)) (mapped wire.Request, ok bool) {
	copied := reflect.New(reflect.TypeOf(req).Elem())
	copied.Elem().Set(reflect.ValueOf(req).Elem())
	mapped = copied.Interface().(wire.Request)

	switch r := mapped.(type) {
	case *wire.DeleteMessageRequest:
		r.ReceiptHandle, ok = of(r.ReceiptHandle)
	case *wire.ChangeMessageVisibilityRequest:
		r.ReceiptHandle, ok = of(r.ReceiptHandle)
	case *wire.DeleteMessageBatchRequest:
		r.Entries, ok = entriesWith(r.Entries, of, func(e *wire.DeleteMessageBatchEntry) *string { return &e.ReceiptHandle })
	case *wire.ChangeMessageVisibilityBatchRequest:
		r.Entries, ok = entriesWith(r.Entries, of, func(e *wire.ChangeMessageVisibilityBatchEntry) *string { return &e.ReceiptHandle })
	case *wire.DiscardRequest:
		r.Messages, ok = entriesWith(r.Messages, of, func(m *wire.MessageRef) *string { return &m.ID })
	case *wire.UndeleteRequest:
		r.Messages, ok = entriesWith(r.Messages, of, func(m *wire.MessageRef) *string { return &m.ID })
	case *wire.CancelMessageMoveTaskRequest:
		r.TaskHandle, ok = of(r.TaskHandle)
		completeTask(r)
	case *wire.UnsubscribeRequest:
		r.ID, ok = of(r.ID)
	case *wire.GetSubscriptionAttributesRequest:
		r.ID, ok = of(r.ID)
	case *wire.SetSubscriptionAttributesRequest:
		r.ID, ok = of(r.ID)
	default:
		return req, true
	}
	return mapped, ok
}

func entriesWith[E any](entries []E, of func(string) (string, bool), handleOf func(*E) *string) (mapped []E, isAnyLeft bool) {
	for _, e := range entries {
		handle, ok := of(*handleOf(&e))
		*handleOf(&e) = handle
		if ok {
			mapped = append(mapped, e)
		}
	}
	return mapped, len(mapped) > 0
}

// completeTask fills in what the front end reads from the handle of a task.
func completeTask(r *wire.CancelMessageMoveTaskRequest) {
	if task, ok := wire.ParseTaskHandle(r.TaskHandle); ok {
		r.Task = task
		_, _, r.Source, _ = wire.ParseARN(task.SourceARN)
	}
}

// handle resolves a reference. It returns any other text unchanged.
func (c *clients) handle(text string) (string, bool) {
	step, ok := parseReference(text)
	if !ok {
		return text, true
	}

	_, what, _ := strings.Cut(text, "/")
	switch answer := c.answers[step].(type) {
	case *wire.ReceiveMessageResponse:
		if i, err := strconv.Atoi(what); err == nil && i >= 1 && i <= len(answer.Messages) {
			return answer.Messages[i-1].ReceiptHandle, true
		}
	case *wire.PeekResponse:
		if i, err := strconv.Atoi(what); err == nil && i >= 1 && i <= len(answer.Messages) {
			return answer.Messages[i-1].Message.MessageID, true
		}
	case *wire.StartMessageMoveTaskResponse:
		return answer.TaskHandle, what == "task"
	case *wire.SubscribeResponse:
		return answer.ID, what == "subscription"
	}
	return "", false
}

// resolve returns the step without its unresolved references, and its request with real handles. It returns false if the request is then
// empty.
func (c *clients) resolve(s Step) (known Step, req wire.Request, ok bool) {
	s.Request, ok = mapHandles(s.Request, func(text string) (string, bool) {
		_, ok := c.handle(text)
		return text, ok
	})
	if !ok || c.isNeedlessRetry(s) {
		return s, nil, false
	}

	req, _ = mapHandles(s.Request, c.handle)
	if req.Resource().Kind == wire.TopicKind {
		req = validated(req)
	}
	switch r := req.(type) {
	case *wire.UndeleteRequest:
		c.placeKept(s.Request.(*wire.UndeleteRequest), r)
	case *wire.DeleteMessageBatchRequest, *wire.ChangeMessageVisibilityBatchRequest:
		validateEntries(req)
	}

	if r, ok := req.(*wire.ReceiveMessageRequest); ok && r.ReceiveRequestAttemptID == "" && (s.Number%2 == 0 || !wire.IsFIFO(r.Name)) {
		tagged := *r
		tagged.ReceiveRequestAttemptID = attemptID(s.Number)
		req = &tagged
	}
	return s, req, true
}
