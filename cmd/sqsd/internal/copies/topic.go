package copies

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsd/node/access/iam"
	"sqsd/node/admission/quota"
	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/wire"
)

// Topic is a topic in the body of the admin API's /topics.
type Topic struct {
	Name          string         `json:"name"`
	MaximumSize   int            `json:"maximumMessageSize,omitzero"` // 0 if it is unknown
	Subscriptions []Subscription `json:"subscriptions"`               // sorted by queue
	queue.FanOut
	// Format is that of the topic's shard, or 0 if it is unknown.
	Format codec.Format `json:"format,omitzero"`
	// PolicyFault explains why the topic's access policy does not work as written. Only a server sets it.
	PolicyFault string `json:"policyFault,omitempty"`

	needsGrants bool // the server may enforce policies
}

// Subscription is a subscription of a [Topic].
type Subscription struct {
	queue.SubscriptionStatus
	// Problems lists what will make the queue or the dead-letter queue refuse copies, or stop the topic.
	Problems []Problem `json:"problems,omitempty"`
	// Refusals explains the latest refusal by the queue, and the latest drop if that had another cause.
	Refusals []Problem `json:"refusals,omitempty"`
	// DeadLetterBacklog is the number of visible messages in the dead-letter queue, from any source.
	DeadLetterBacklog int `json:"deadLetterBacklog,omitzero"`
	// ExceededSize is the queue's MaximumMessageSize, if it gets larger copies.
	ExceededSize int `json:"exceededMessageSize,omitzero"`
}

// SendsTo reports whether a queue is the subscriber or the dead-letter queue.
func (s Subscription) SendsTo(name string) bool { return s.Queue == name || s.DeadLetterQueue == name }

// PastCauses returns the Refusals whose causes are not among the current Problems.
func (s Subscription) PastCauses() []Problem {
	return slices.DeleteFunc(slices.Clone(s.Refusals), func(p Problem) bool { return slices.ContainsFunc(s.Problems, p.SameCause) })
}

// UnattributedDrops counts the dropped copies that no subscription accounts for.
func (t Topic) UnattributedDrops() uint64 {
	n := t.Dropped
	for _, s := range t.Subscriptions {
		n -= min(n, s.Dropped)
	}
	return n
}

// QueueRefuses reports whether the subscribed queue refuses every message.
func (s Subscription) QueueRefuses() bool {
	return slices.ContainsFunc(s.Problems, func(p Problem) bool { return p.When == Always && !p.DeadLetter })
}

// DeadLetterQueueRefuses reports whether the dead-letter queue refuses every message.
func (s Subscription) DeadLetterQueueRefuses() bool {
	return slices.ContainsFunc(s.Problems, func(p Problem) bool { return p.When == Always && p.DeadLetter })
}

// StopsTopic reports whether the topic rejects the messages that the subscription would get.
func (s Subscription) StopsTopic() bool {
	return slices.ContainsFunc(s.Problems, func(p Problem) bool { return p.When == StopsTopic })
}

// Refusing counts the subscriptions whose queue refuses every message, or that stop the topic.
func (t Topic) Refusing() (n int) {
	for _, s := range t.Subscriptions {
		if s.QueueRefuses() || s.StopsTopic() {
			n++
		}
	}
	return n
}

// Enforcement is whether a server applies queue policies to a topic's copies.
type Enforcement int

// The levels of enforcement.
const (
	Unenforced Enforcement = iota
	Possible               // the server runs with --access log, or its mode is unknown
	Enforced
)

// Rules are the server's settings that decide whether a queue accepts a copy.
type Rules struct {
	Policies      *iam.Cache
	Enforcement   Enforcement
	MaxQueueBytes uint64 // the default size limit
}

// Lookup finds a queue. If it returns nil, isMissing tells a queue that does not exist from one that cannot be read.
type Lookup func(name string) (q *queue.Status, isMissing bool)

// QueueOf returns the result of a [Lookup] for a queue of which only the attributes and tags are known.
func QueueOf(attributes, tags wire.Pairs) *queue.Status {
	q := &queue.Status{MaximumSize: maximumSizeIn(attributes)}
	q.Policy, _ = attributes.Get(wire.AttrPolicy)
	q.SizeLimit, _ = wire.CanonicalSetting(wire.SizeLimitTag, wire.SizeLimitOf(attributes, tags)) // it assumes that the tag is active
	return q
}

// TopicSize returns the MaximumMessageSize of a topic with the given attributes.
func TopicSize(attributes wire.Pairs) int {
	return cmp.Or(maximumSizeIn(attributes), wire.DefaultTopicMessageSize)
}

func maximumSizeIn(attributes wire.Pairs) int {
	text, _ := attributes.Get(wire.AttrMaximumMessageSize)
	size, _ := strconv.Atoi(text)
	return size
}

// Describe compares the subscriptions of a topic with their queues.
func (r Rules) Describe(status queue.TopicStatus, find Lookup) Topic {
	t := Topic{Name: status.Name, MaximumSize: status.MaximumSize, FanOut: status.FanOut, Format: status.Format}
	t.needsGrants = r.Enforcement != Unenforced

	for _, each := range status.Subscriptions {
		s := Subscription{SubscriptionStatus: each}
		direct := route{&t, &s, false}
		own := r.problems(direct, find)
		if q, _ := find(s.Queue); q != nil && q.MaximumSize < t.MaximumSize && !t.limitsCopySize() {
			s.ExceededSize = q.MaximumSize
		}

		var more []Problem
		if s.DeadLetterQueue != "" {
			more = r.problems(route{&t, &s, true}, find)
			if q, _ := find(s.DeadLetterQueue); q != nil {
				s.DeadLetterBacklog = q.Visible
			}
		}
		if t.KeepsOverflow() {
			own, more = withOverflow(own, more, s.DeadLetterQueue != "")
		}
		s.Problems = append(own, more...)

		if s.Refusal != queue.NoCause {
			s.Refusals = append(s.Refusals, direct.refusal(s.Refusal, find))
		}
		if s.DropCause != queue.NoCause && (s.DropCause != s.Refusal || s.DroppedAsDeadLetter) {
			s.Refusals = append(s.Refusals, route{&t, &s, s.DroppedAsDeadLetter}.refusal(s.DropCause, find))
		}
		t.Subscriptions = append(t.Subscriptions, s)
	}

	slices.SortFunc(t.Subscriptions, func(a, b Subscription) int { return strings.Compare(a.Queue, b.Queue) })
	return t
}

// refusal explains a past refusal, with the remedy that applies now.
func (r route) refusal(cause queue.Cause, find Lookup) Problem {
	p := r.problem(cause, Past, 0)
	isSetup := cause == queue.NoQueue || cause == queue.Denied || cause == queue.TooLarge
	if i := slices.IndexFunc(r.Problems, p.SameCause); i >= 0 {
		p.Remedy = r.Problems[i].Remedy
	} else if q, _ := find(r.queue()); isSetup && q != nil {
		p.Remedy = ""
	}
	return p
}

// problems lists the problems of one queue, in the order in which its shard checks them.
func (r Rules) problems(to route, find Lookup) (all []Problem) {
	q, isMissing := find(to.queue())
	if q == nil {
		if isMissing {
			all = append(all, to.problem(queue.NoQueue, Always, 0))
		}
		return all
	}

	if r.Enforcement != Unenforced {
		found := r.Policies.DecideCopy(to.topic.Name, to.queue(), q.Policy, time.Now())
		denied := Problem{Cause: queue.Denied, When: IfEnforced, Statement: found.Statement, ParseError: found.ParseError}
		if r.Enforcement == Enforced {
			denied.When = Always
		}
		if found.Effect != iam.Allow {
			all = append(all, to.explain(denied))
		}
	}

	if to.topic.limitsCopySize() && q.MaximumSize > 0 && q.MaximumSize < to.topic.MaximumSize {
		all = append(all, to.problem(queue.TooLarge, IfLarge, uint64(q.MaximumSize)))
	}

	limit, _ := wire.SizeLimit(q.SizeLimit, r.MaxQueueBytes)
	size := quota.Size{Entry: quota.Entry{Limit: limit}, Bytes: q.Bytes}
	if size.IsFull() {
		all = append(all, to.problem(queue.Full, Always, limit))
	} else if limit > 0 && !to.topic.KeepsOverflow() && (to.deadLetter || to.DeadLetterQueue == "") {
		all = append(all, to.problem(queue.Full, IfFull, limit))
	}
	if size.IsOverfull() && to.topic.KeepsOverflow() {
		all = append(all, to.problem(queue.Full, StopsTopic, limit))
	}
	return all
}

// KeepsOverflow reports whether a size limit drops no copy. It assumes the newest format if the topic's is unknown.
func (t *Topic) KeepsOverflow() bool { return t.Format == 0 || t.Format >= codec.FormatKeptOverflow }

// limitsCopySize reports whether a queue's MaximumMessageSize still applies to the topic's copies.
func (t *Topic) limitsCopySize() bool { return t.Format != 0 && t.Format < codec.FormatLargeCopies }

// withOverflow removes the size limits that have no effect from the problems of a subscription's two queues. A full queue refuses only the
// copies that a dead-letter queue takes, and only the queue that stores the copies can stop the topic.
func withOverflow(own, deadLetters []Problem, hasDeadLetterQueue bool) (_, _ []Problem) {
	isLimit := func(p Problem) bool { return p.Cause == queue.Full }
	refuses := func(p Problem) bool { return p.When == Always }
	isFull := func(p Problem) bool { return isLimit(p) && refuses(p) }
	stopsTopic := func(p Problem) bool { return p.When == StopsTopic }
	refusesAll := func(p Problem) bool { return !isLimit(p) && refuses(p) }

	takesDeadLetters := hasDeadLetterQueue && !slices.ContainsFunc(deadLetters, refusesAll)
	switch {
	case takesDeadLetters && slices.ContainsFunc(own, refuses):
		return slices.DeleteFunc(own, stopsTopic), slices.DeleteFunc(deadLetters, isFull)
	case slices.ContainsFunc(own, refusesAll):
		return slices.DeleteFunc(own, isLimit), slices.DeleteFunc(deadLetters, isLimit)
	}
	return slices.DeleteFunc(own, isFull), slices.DeleteFunc(deadLetters, isLimit)
}

func allows(policies *iam.Cache, topic, queueName, policy string) bool {
	return policies.AllowsCopy(topic, queueName, policy, time.Now())
}
