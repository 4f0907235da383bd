package delivery

import (
	"cmp"
	"fmt"

	"sqsd/node/queue"
	"sqsd/wire"
)

// Problem is a reason for which a subscription's queue or dead-letter queue refuses copies.
type Problem struct {
	Cause      queue.Cause `json:"cause"`
	When       When        `json:"when"`
	DeadLetter bool        `json:"ofDeadLetterQueue,omitzero"`
	Limit      uint64      `json:"limit,omitzero"` // in bytes, if the cause is a size
	Text       string      `json:"text"`           // a clause, such as "queue mail does not exist"
	Remedy     string      `json:"remedy"`         // an imperative clause
}

// String returns the problem and its remedy as one line.
func (p Problem) String() string { return p.Text + "; " + p.Remedy }

// When is the condition under which a [Problem] affects a copy.
type When string

// The conditions.
const (
	Always     When = "always"
	IfEnforced When = "if-enforced" // under --access enforce
	IfLarge    When = "if-large"    // the message exceeds the limit
	IfFull     When = "if-full"     // the queue reaches the limit; reported only if the copy would be dropped
	Past       When = "past"        // it has happened, and may be resolved
)

// MissingGrant returns the problem of a subscribed queue whose policy does not allow the topic, on a server whose mode is unknown.
func MissingGrant(topic, queueName string) Problem {
	s := &Subscription{SubscriptionStatus: queue.SubscriptionStatus{Queue: queueName}}
	return route{&Topic{Name: topic}, s, false}.problem(queue.Denied, IfEnforced, 0)
}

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
	p := Problem{Cause: cause, When: when, DeadLetter: r.deadLetter, Limit: limit, Remedy: r.remedy(cause)}
	switch {
	case !r.deadLetter:
		p.Text = "queue " + r.Queue
	case r.DeadLetterQueue == "":
		p.Text, p.Remedy = "the former dead-letter queue", r.remedy(queue.UnknownCause)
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
	switch {
	case p.When == Past:
		return cmp.Or(pastTense[p.Cause], "refused a copy for a cause that was not recorded")
	case p.When == IfEnforced:
		return fmt.Sprintf("%v, so it refuses every copy under --access enforce", p.Cause)
	case p.When == IfLarge:
		return fmt.Sprintf("refuses messages above its MaximumMessageSize of %d bytes", p.Limit)
	case p.When == IfFull:
		return fmt.Sprintf("drops copies once it reaches its size limit of %d bytes", p.Limit)
	case p.Cause == queue.Full:
		return fmt.Sprintf("%v of %d bytes", p.Cause, p.Limit)
	}
	return p.Cause.String()
}

func (r route) remedy(cause queue.Cause) string {
	subscribe := fmt.Sprintf("sqsd topic subscribe %s %s", r.topic.Name, r.Queue)
	raise := fmt.Sprintf("raise the limit with sqsd queue set %s --tag %s=SIZE", r.queue(), wire.SizeLimitTag)
	keep := "keep refused copies with " + subscribe + " --dead-letter-queue NAME"
	switch {
	case cause == queue.NoQueue && r.deadLetter:
		return "run sqsd queue create " + r.queue()
	case cause == queue.NoQueue:
		return fmt.Sprintf("run sqsd queue create %s, or sqsd topic unsubscribe %s %[1]s", r.Queue, r.topic.Name)
	case cause == queue.Denied:
		return "allow it with " + subscribe
	case cause == queue.TooLarge:
		return fmt.Sprintf("run sqsd queue set %s MaximumMessageSize=%d", r.queue(), cmp.Or(r.topic.MaximumSize, wire.MaxMessageBytes))
	case cause == queue.TooManyAttributes:
		return "publish fewer attributes, or switch to envelopes with " + subscribe + " --raw=false"
	case cause == queue.Full && r.DeadLetterQueue != "":
		return "consume its messages, or " + raise
	case cause == queue.Full:
		return raise + ", or " + keep
	}
	return keep
}
