package copies

import (
	"cmp"
	"fmt"

	"sqsd/node/queue"
	"sqsd/wire"
)

// Problem is a reason for which a subscription's queue or dead-letter queue refuses copies, or stops the topic.
type Problem struct {
	Cause      queue.Cause `json:"cause"`
	When       When        `json:"when"`
	DeadLetter bool        `json:"ofDeadLetterQueue,omitzero"`
	Statement  string      `json:"statement,omitempty"`  // the Sid or number of a Deny statement, if that is the cause
	ParseError string      `json:"parseError,omitempty"` // of a policy that therefore denies everything
	Limit      uint64      `json:"limit,omitzero"`       // in bytes, if the cause is a size
	Text       string      `json:"text"`                 // a clause, such as "queue mail does not exist"
	Remedy     string      `json:"remedy"`               // an imperative clause; empty if a past cause has been corrected
}

// String returns the problem and its remedy as one line.
func (p Problem) String() string { return p.Text + "; " + cmp.Or(p.Remedy, "this has been corrected") }

// SameCause reports whether two problems have one cause in one queue.
func (p Problem) SameCause(q Problem) bool { return p.Cause == q.Cause && p.DeadLetter == q.DeadLetter }

// When is the condition under which a [Problem] affects a copy.
type When string

// The conditions.
const (
	Always     When = "always"
	IfEnforced When = "if-enforced" // under --access enforce
	IfLarge    When = "if-large"    // the message exceeds the limit, before codec.FormatLargeCopies
	IfFull     When = "if-full"     // the queue reaches the limit and the copy is dropped, before codec.FormatKeptOverflow
	StopsTopic When = "stops-topic" // the queue has reached twice the limit, so the topic rejects the message
	Past       When = "past"        // it has happened, and may be resolved
)

// route is the way from a topic to a subscription's queue, or to its dead-letter queue.
type route struct {
	topic *Topic
	*Subscription
	deadLetter bool
}

func (r route) queue() string {
	if r.deadLetter {
		return r.DeadLetterQueue
	}
	return r.Queue
}

func (r route) problem(cause queue.Cause, when When, limit uint64) Problem {
	return r.explain(Problem{Cause: cause, When: when, Limit: limit})
}

// explain adds the text and the remedy to a problem.
func (r route) explain(p Problem) Problem {
	p.DeadLetter = r.deadLetter
	p.Remedy = r.remedy(p)
	switch {
	case !r.deadLetter:
		p.Text = "queue " + r.Queue
	case r.DeadLetterQueue == "":
		p.Text = "the former dead-letter queue"
		p.Remedy = r.remedy(Problem{Cause: queue.UnknownCause})
	default:
		p.Text = "dead-letter queue " + r.DeadLetterQueue
	}

	p.Text += " " + p.predicate()
	return p
}

var pastTense = map[queue.Cause]string{
	queue.Denied:            "had no policy that allowed the topic",
	queue.Full:              "was at its size limit",
	queue.NoQueue:           "did not exist",
	queue.TooLarge:          "had a MaximumMessageSize below the size of a message",
	queue.TooManyAttributes: "could not get a raw message with more than 10 attributes",
}

func (p *Problem) predicate() string {
	cause := p.Cause.String()
	if p.Statement != "" {
		cause = fmt.Sprintf("denies the topic in statement %q of its policy", p.Statement)
	}

	switch {
	case p.When == Past:
		return cmp.Or(pastTense[p.Cause], "refused a copy for a cause that was not recorded")
	case p.ParseError != "" && p.When == IfEnforced:
		return "has a policy that cannot be parsed, so it refuses every copy under --access enforce: " + p.ParseError
	case p.ParseError != "":
		return "has a policy that cannot be parsed: " + p.ParseError
	case p.When == IfEnforced:
		return cause + ", so it refuses every copy under --access enforce"
	case p.When == IfLarge:
		return fmt.Sprintf("refuses messages above its MaximumMessageSize of %d bytes until data format 10", p.Limit)
	case p.When == IfFull:
		return fmt.Sprintf("drops copies at its size limit of %d bytes until data format 10", p.Limit)
	case p.When == StopsTopic:
		return fmt.Sprintf("has reached twice its size limit of %d bytes, so the topic rejects messages", p.Limit)
	case p.Cause == queue.Full:
		return fmt.Sprintf("%v of %d bytes", p.Cause, p.Limit)
	}
	return cause
}

func (r route) remedy(p Problem) string {
	subscribe := fmt.Sprintf("sqsd topic subscribe %s %s", r.topic.Name, r.Queue)
	limit := fmt.Sprintf("raise the limit with sqsd queue set %s --max-bytes SIZE", r.queue())

	create := "run sqsd queue create " + r.queue()
	if r.topic.needsGrants {
		create += ", then " + subscribe
	}
	keep := "keep refused copies with " + subscribe + " --dead-letter-queue NAME"

	switch cause := p.Cause; {
	case cause == queue.NoQueue && r.deadLetter:
		return create
	case cause == queue.NoQueue:
		return fmt.Sprintf("%s, or sqsd topic unsubscribe %s %s", create, r.topic.Name, r.Queue)
	case p.ParseError != "":
		return "correct the policy with sqsd queue set " + r.queue() + " Policy=JSON"
	case p.Statement != "":
		return "exempt the topic from that statement, which overrides any grant, with sqsd queue set " + r.queue() + " Policy=JSON"
	case cause == queue.Denied:
		return "allow it with " + subscribe
	case cause == queue.TooLarge:
		return fmt.Sprintf("run sqsd queue set %s MaximumMessageSize=%d", r.queue(), cmp.Or(r.topic.MaximumSize, wire.MaxMessageBytes))
	case cause == queue.TooManyAttributes:
		return "publish fewer attributes, or switch to envelopes with " + subscribe + " --raw=false"
	case p.When == IfFull: // any other limit leaves the risk
		return "finish the format upgrade, or remove the limit with sqsd queue set " + r.queue() + " --max-bytes off"
	case p.When == StopsTopic && r.deadLetter:
		return "redrive its messages, or " + limit
	case p.When == StopsTopic:
		return fmt.Sprintf("consume its messages, %s, divert the overflow with %s --dead-letter-queue NAME, or run sqsd topic unsubscribe %s %s",
			limit, subscribe, r.topic.Name, r.Queue)
	case cause == queue.Full && r.DeadLetterQueue != "":
		return "consume its messages, or " + limit
	case cause == queue.Full:
		return limit + ", or " + keep
	}
	return keep
}
