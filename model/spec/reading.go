package spec

import (
	"cmp"
	"fmt"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/wire"
)

// countMoved counts a message that has arrived in another queue.
func (q *queueState) countMoved(byTask bool) {
	if byTask {
		q.happened.Moved++
	} else {
		q.happened.DeadLettered++
	}
}

// checkReading checks the statistics that a replica reports.
func (s *Spec) checkReading(r *model.Reading) *model.Violation {
	if r.At.Time < s.now {
		return violated(model.MonotonicTime, "", "", "node %d reports time %d, but the shard had already reached %d", r.Node, r.At.Time, s.now).
			At(&r.At)
	}

	s.advance(r.At.Time)
	if s.split.leaving != nil {
		return nil // the frozen queue may already have resumed on its new shard
	}

	wrong := func(queue, what string, got, want any) *model.Violation {
		m := &model.Mismatch{Path: what, Got: fmt.Sprint(got), Want: fmt.Sprint(want)}
		return violated(model.Linearizable, queue, "", "node %d reports that %v", r.Node, m).At(&r.At)
	}
	if m := firstOther(r.FanOut, s.fanOutCounts); m != nil {
		v := wrong("", "the topics' counter "+m.Path, m.Got, m.Want)
		v.Guarantee = model.FanOut
		return v
	}
	if v := s.checkSubscriptions(r); v != nil {
		return v.At(&r.At)
	}

	if len(r.Queues) != len(s.queues) {
		return wrong("", "the number of queues", len(r.Queues), len(s.queues))
	}

	sum := model.Status{Statistics: s.past}
	var tasks []wire.MoveTaskResult
	for i, q := range s.queues {
		want := s.reading(q)
		sum.Visible += want.Visible
		sum.InFlight += want.InFlight
		sum.Delayed += want.Delayed
		sum.InBackoff += want.InBackoff
		sum.Add(&want.Statistics)
		tasks = append(tasks, lists.Map(q.tasks, (*moveTask).result)...)
		if m := firstOther(r.Queues[i], want); m != nil {
			return wrong(q.name, m.Path, m.Got, m.Want)
		}
	}

	if m := firstOther(r.Sum, sum); m != nil {
		return wrong("", "the total of "+m.Path, m.Got, m.Want)
	}

	if m := model.Compare("Tasks", r.Tasks, tasks); m != nil {
		return wrong("", m.Path, m.Got, m.Want)
	}
	return nil
}

// reading returns the expected statistics of a queue.
func (s *Spec) reading(q *queueState) model.QueueReading {
	c := s.count(q)
	r := model.QueueReading{
		Name: q.name, Bytes: q.bytes, Next: q.positions + 1, Retention: q.seconds(wire.AttrMessageRetentionPeriod),
		Status: model.Status{Visible: c.Visible, InFlight: c.InFlight, Delayed: c.Delayed, Statistics: q.happened},
		Rate:   q.rate(), MaxInFlight: q.maxInFlight(), Throttled: q.pauseEnd() == 0 && q.rateAllows(s.now) == 0,
	}

	r.InBackoff = s.inBackoff(q, s.now)
	for _, m := range q.messages {
		if !m.isScheduled() {
			r.Oldest = min(cmp.Or(r.Oldest, m.sentAt), m.sentAt)
		}
	}

	if policy, ok := q.redrivePolicy(); ok {
		_, _, r.DeadLetterQueue, _ = wire.ParseARN(policy.TargetARN)
		r.MaxReceives = policy.MaxReceiveCount
	}
	return r
}

// firstOther returns the first field in which two structs differ, or nil.
func firstOther[T comparable](got, want T) *model.Mismatch {
	if got == want {
		return nil
	}
	return model.Compare("", got, want)
}
