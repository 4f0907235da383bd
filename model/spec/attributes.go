package spec

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sqsd/model"
	"sqsd/wire"
)

func (q *queueState) seconds(name string) wire.Time { return wire.Time(q.number(name)) * 1000 }

func (q *queueState) attribute(name string) string { return valueOf(q.attributes, name) }

// valueOf returns the value of an attribute or tag, or "".
func valueOf(pairs wire.Pairs, name string) string {
	value, _ := pairs.Get(name)
	return value
}

func (q *queueState) number(name string) int {
	n, err := strconv.Atoi(q.attribute(name))
	if err != nil {
		panic(fmt.Sprintf("spec: attribute %s of queue %s: %v", name, q.name, err))
	}
	return n
}

// setAttributes changes the given attributes atomically. Package wire merges and validates them.
func (s *Spec) setAttributes(q *queueState, req *wire.SetQueueAttributesRequest, a reply) *model.Violation {
	merged := wire.MergeAttributes(q.attributes, req.Attributes)
	if err := wire.CheckAttributes(merged); err != nil {
		return a.wantError(err.Code, model.Linearizable, q.name, req.Action(), "%s", err.Text)
	}

	s.replaceAttributes(q, merged.Without(wire.AttrRetryNow))
	if _, found := req.Attributes.Get(wire.AttrRetryNow); found {
		q.retryNow()
	}
	q.settlePause(s.now)
	q.modifiedAt = s.now

	s.applyAttributes(q)
	return a.wantSuccess(model.Linearizable, q.name, "", req.Action())
}

// applyAttributes applies a new retention period, and in a FIFO queue a new delay, to the stored messages.
func (s *Spec) applyAttributes(q *queueState) {
	if q.fifo != nil {
		q.delayTo = q.positions + 1
	}
	s.makeStep(q, s.stepSize())
}

// getAttributes compares a queue's whole attribute set, exact counters included.
func (s *Spec) getAttributes(q *queueState, a reply) *model.Violation {
	result, v := accepted[wire.GetQueueAttributesResponse](a, model.Linearizable, q.name, "GetQueueAttributes")
	if v != nil {
		return v
	}

	want := s.allAttributes(q)
	if got, want := sumOfCounters(result.Attributes), sumOfCounters(want); got != want && q.hasMovedMessages() {
		return violated(model.AtomicMoves, q.name, "", "the queue counts %d messages, want %d including those moved from other queues", got,
			want)
	} else if got > want && q.purged { // the purge is only a possible cause, so do not report G6
		return violated(model.Linearizable, q.name, "", "the queue counts %d messages, want %d: it was purged at %d", got, want, q.purgedAt)
	}

	for _, pair := range want {
		if got, ok := result.Attributes.Get(pair.Name); !ok || got != pair.Value {
			if q.behind && strings.HasPrefix(pair.Name, "ApproximateNumberOfMessages") {
				return violated(model.Live, q.name, "", "attribute %s is %q, want %q while the queue handles due messages in bounded steps",
					pair.Name, got, pair.Value).Of(pair.Name)
			}
			return violated(model.Linearizable, q.name, "", "attribute %s is %q, want %q", pair.Name, got, pair.Value).Of(pair.Name)
		}
	}

	for _, pair := range result.Attributes {
		if _, ok := want.Get(pair.Name); !ok {
			return violated(model.Linearizable, q.name, "", "attribute %s is %q, want it absent", pair.Name, pair.Value).Of(pair.Name)
		}
	}
	return nil
}

func sumOfCounters(attributes wire.Pairs) (sum int) {
	for _, name := range []string{wire.AttrMessages, wire.AttrMessagesNotVisible, wire.AttrMessagesDelayed} {
		n, _ := Counter(attributes, name)
		sum += n
	}
	return sum
}

// hasMovedMessages reports whether the queue holds messages that moved in from other queues.
func (q *queueState) hasMovedMessages() bool {
	return slices.ContainsFunc(q.messages, func(m *message) bool { return m.moved })
}

func (s *Spec) allAttributes(q *queueState) wire.Pairs {
	c := s.count(q)
	all := q.attributes
	if n := s.inBackoff(q, s.now); n > 0 {
		all = all.With(wire.AttrMessagesInBackoff, strconv.Itoa(n))
	}
	return all.
		With(wire.AttrMessages, strconv.Itoa(c.Visible)).
		With(wire.AttrMessagesNotVisible, strconv.Itoa(c.InFlight)).
		With(wire.AttrMessagesDelayed, strconv.Itoa(c.Delayed)).
		With(wire.AttrCreatedTimestamp, strconv.FormatInt(int64(q.createdAt)/1000, 10)).
		With(wire.AttrLastModifiedTimestamp, strconv.FormatInt(int64(q.modifiedAt)/1000, 10)).
		With(wire.AttrQueueARN, s.arn(q.name))
}

// Counts holds the three message counters of a queue. Their sum is the number of stored messages.
type Counts struct {
	Visible  int // available to receive
	InFlight int // received and not yet visible again
	Delayed  int // never received, and not yet visible
}

// Counts returns a queue's counters at the current time; ok is false if the queue does not exist.
func (s *Spec) Counts(queue string) (c Counts, ok bool) {
	return s.countsAt(queue, s.now)
}

// countsAt is like Counts for a possibly future time, assuming no further commands.
func (s *Spec) countsAt(queue string, at wire.Time) (c Counts, ok bool) {
	q := s.queue(queue)
	if q == nil {
		return Counts{}, false
	}
	return q.count(at, at > s.now), true
}

func (s *Spec) count(q *queueState) Counts { return q.count(s.now, false) }

// count returns the counters at the given time. If isFuture is set, it omits the messages that expire by then.
func (q *queueState) count(at wire.Time, isFuture bool) (c Counts) {
	period := q.seconds(wire.AttrMessageRetentionPeriod)
	for _, m := range q.messages {
		switch {
		case isFuture && at >= m.sentAt+period:
		case at >= m.hiddenUntil():
			c.Visible++
		case m.wasTaken():
			c.InFlight++
		default:
			c.Delayed++
		}
	}
	return c
}

// Counter parses a numeric queue attribute and reports whether it is present and valid.
func Counter(attributes wire.Pairs, name string) (int, bool) {
	value, ok := attributes.Get(name)
	n, err := strconv.Atoi(value)
	return n, ok && err == nil
}
