package copies

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/wire"
	"sqsd/wire/filter"
)

// Outcome is what becomes of a copy.
type Outcome string

// The outcomes.
const (
	Delivered    Outcome = "delivered"
	Filtered     Outcome = "filtered"
	DeadLettered Outcome = "dead-lettered"
	Dropped      Outcome = "dropped"
)

// Verdict is what would become of one subscription's copy of a message.
type Verdict struct {
	Queue           string  `json:"queue"`
	Outcome         Outcome `json:"outcome"`
	DeadLetterQueue string  `json:"deadLetterQueue,omitempty"` // set if it would get the copy
	// FilterKeys are the keys of the filter policy that stop the message.
	FilterKeys []string `json:"filterKeys,omitempty"`
	// Reasons lists what stops the copy, and what would under --access enforce.
	Reasons []Problem `json:"reasons,omitempty"`
}

// Attributes reads the topic's attributes with the caller's permissions. It returns nil if that fails.
type Attributes func() wire.Pairs

// DryRun predicts the outcome of a validated request with one message, for each subscription. The subscriptions must have their whole
// filter policies. DryRun does not know whether the caller may publish, or whether a FIFO topic would deduplicate the message.
func (t *Topic) DryRun(ctx context.Context, req *wire.PublishRequest, read Attributes) ([]Verdict, error) {
	if err := t.checkPublish(req, read); err != nil {
		return nil, err
	}

	policies := make([]*filter.Policy, len(t.Subscriptions))
	var parsed []*filter.Policy
	for i, s := range t.Subscriptions {
		if s.FilterPolicy != "" {
			p, err := filter.Parse(s.FilterPolicy)
			if err != nil {
				return nil, fmt.Errorf("cannot evaluate the filter policy of queue %s: %w", s.Queue, err)
			}
			policies[i] = p
			parsed = append(parsed, p)
		}
	}

	e := &req.Entries[0]
	paths := filter.PathsOf(parsed...)
	values := map[bool]any{false: e.FilterInput(false), true: e.FilterInput(true)} // by whether the scope is the body
	inputs := wire.FilterInputs{Entry: e, Paths: paths}
	verdicts := make([]Verdict, len(t.Subscriptions))
	for i := range t.Subscriptions {
		s := &t.Subscriptions[i]
		v := &verdicts[i]
		v.Queue = s.Queue
		if policies[i] != nil {
			v.FilterKeys = inputs.For(policies[i], s.FiltersBody).Mismatch(ctx, policies[i])
		}

		switch {
		case len(v.FilterKeys) > 0:
			v.Outcome = Filtered
			v.Reasons = []Problem{route{t, s, false}.mismatch(v.FilterKeys, values)}
		case s.Raw && e.EnvelopeOnly && t.Format != 0 && t.Format < codec.FormatRawAttributes:
			v.Outcome = Dropped
			v.Reasons = []Problem{route{t, s, false}.problem(queue.TooManyAttributes, Always, 0)}
		case s.StopsTopic():
			return nil, t.stoppedBy(s)
		case v.offer(route{t, s, false}, e):
			v.Outcome = Delivered
		case s.DeadLetterQueue != "" && v.offer(route{t, s, true}, e):
			v.Outcome = DeadLettered
			v.DeadLetterQueue = s.DeadLetterQueue
		case t.KeepsOverflow() && v.isOverflow():
			v.Outcome = Delivered
		default:
			v.Outcome = Dropped
		}
	}

	return verdicts, ctx.Err()
}

// stoppedBy returns the error with which the topic would reject a message for a subscription that stops it.
func (t *Topic) stoppedBy(s *Subscription) *wire.Error {
	p := s.Problems[slices.IndexFunc(s.Problems, func(p Problem) bool { return p.When == StopsTopic })]
	return wire.ReasonSubscriberLimit.Err(route{t, s, p.DeadLetter}.queue(), p.Limit, t.Name)
}

// isOverflow reports whether the subscribed queue has no other reason than its size limit to refuse the copy.
func (v *Verdict) isOverflow() bool {
	return !slices.ContainsFunc(v.Reasons, func(p Problem) bool { return !p.DeadLetter && p.Cause != queue.Full && p.When != IfEnforced })
}

// checkPublish returns the error with which the topic's shard would reject a request.
func (t *Topic) checkPublish(req *wire.PublishRequest, read Attributes) *wire.Error {
	if wire.IsFIFO(t.Name) && req.Entries[0].MessageDeduplicationID == "" {
		attributes := read()
		if byContent, _ := attributes.Get(wire.AttrContentBasedDedup); attributes != nil && byContent != "true" {
			return wire.Invalid("MessageDeduplicationId", "A FIFO topic without ContentBasedDeduplication requires one.")
		}
	}
	return req.CheckSize(cmp.Or(t.MaximumSize, wire.MaxMessageBytes))
}

// offer reports whether a subscription's queue or dead-letter queue accepts a message, and adds the problems that concern the message.
func (v *Verdict) offer(to route, e *wire.PublishEntry) (accepted bool) {
	size := uint64(wire.ContentSize(&e.NewMessage))
	accepted = true
	for _, p := range to.Problems {
		if p.DeadLetter != to.deadLetter || p.When == IfFull || (p.When == IfLarge && size <= p.Limit) {
			continue
		}
		if p.When == IfLarge {
			p.Text += fmt.Sprintf(", and this one has %d", size)
		}
		v.Reasons = append(v.Reasons, p)
		accepted = accepted && p.When == IfEnforced
	}
	return accepted
}

// mismatch explains the keys of a filter policy that stop a message, and recognizes the usual mistakes.
func (r route) mismatch(keys []string, values map[bool]any) Problem {
	onBody := r.FiltersBody
	p := Problem{Cause: queue.Filtered, When: Always, Remedy: "change the message or the filter policy"}
	scopes := map[bool]string{false: "attribute", true: "body key"}

	object, isObject := values[onBody].(map[string]any)
	if !isObject {
		p.Text = "the filter policy applies to the body, which is not a JSON object"
		return p
	}

	other, _ := values[!onBody].(map[string]any)
	var clauses []string
	for _, key := range keys {
		value, found := object[key]
		_, inOther := other[key]
		clause := fmt.Sprintf("%s %q", scopes[onBody], wire.Clip(key))
		if text, isString := value.(string); isString {
			clause += fmt.Sprintf(" (the string %q)", wire.Clip(text))
			if _, err := strconv.ParseFloat(text, 64); err == nil {
				p.Remedy = "publish a number as a Number, if the filter policy expects one"
			}
		} else if !found && (!onBody || !strings.Contains(key, ".")) {
			clause += " (missing)"
			if inOther {
				p.Remedy = fmt.Sprintf("if the filter means the %s %q, set FilterPolicyScope with sqsd topic subscribe %s %s --filter-scope %s",
					scopes[!onBody], wire.Clip(key), r.topic.Name, r.Queue, map[bool]string{false: "body", true: "attributes"}[onBody])
			}
		}

		clauses = append(clauses, clause)
	}

	p.Text = "the filter policy does not match " + strings.Join(clauses, " and ")
	return p
}
