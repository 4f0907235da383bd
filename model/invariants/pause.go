package invariants

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/wire"
	"sqsd/wire/units"
)

// addBackoff raises the bound on a queue's retry backoff, if an operation may have set one.
func (q *queueIndex) addBackoff(o *model.Operation) {
	tag, _ := wire.BackoffTagIn(o.Request)
	tag, _ = wire.CanonicalSetting(wire.RetryBackoffTag, tag)
	restored, _ := attributeIn(o.Request, wire.AttrRetryBackoff)
	for _, text := range []string{tag, restored} {
		b, _ := units.ParseBackoff(text)
		q.longestBackoff = max(q.longestBackoff, int64(b.Max))
	}
}

// settingIn returns the value that a request gives to an attribute, directly or through the tag of the same name.
func settingIn(req wire.Request, name string) (text string, sets bool) {
	text, sets = attributeIn(req, name)
	if sets || !wire.IsSettingTag(name) {
		return text, sets
	}
	if r, ok := req.(*wire.UntagQueueRequest); ok {
		return "", slices.Contains(r.TagKeys, name)
	}

	text, sets = wire.TagIn(req, name)
	text, _ = wire.CanonicalSetting(name, text)
	return text, sets
}

// settingPeriod is the time for which one operation's value of a setting was possibly in effect, and the part in which it certainly was.
type settingPeriod struct {
	op                *model.Operation
	value             string
	possible, certain model.Span
}

func (p settingPeriod) mayOverlap(from, to int64) bool {
	return p.possible.From <= to && from <= p.possible.To
}
func (p settingPeriod) covers(from, to int64) bool { return p.certain.From < from && to < p.certain.To }

// periodsWith returns a period for each operation that may have turned a setting on. Only a TagQueue request makes it certain.
func (q *queueIndex) periodsWith(name string) (all []settingPeriod) {
	changes := slices.Concat(q.changes, q.tagChanges)
	for _, o := range changes {
		text, _ := settingIn(o.Request, name)
		if text == "" {
			continue
		}

		p := settingPeriod{op: o, value: text, possible: model.Span{From: o.Call, To: model.Never}}
		if _, isTag := o.Request.(*wire.TagQueueRequest); isTag && o.Succeeded() {
			p.certain = model.Span{From: o.Return, To: model.Never}
		}

		for _, next := range changes {
			_, sets := settingIn(next.Request, name)
			if sets && next.Succeeded() && next.Call > o.End() {
				p.possible.To = min(p.possible.To, next.Return)
			}
			_, removes := next.Request.(*wire.DeleteQueueRequest)
			if replaces := sets || removes; replaces && next != o && next.End() >= o.Call {
				p.certain.To = min(p.certain.To, next.Call)
			}
		}

		all = append(all, p)
	}
	return all
}

// findPauses finds the periods in which a setting may have stopped a queue's deliveries. Only the specification knows whether a queue with
// a rate has reached it.
func (s *index) findPauses(q *queueIndex) {
	q.inFlightLimits = q.periodsWith(wire.MaxInFlightTag)
	q.delayedRetries = q.periodsWith(wire.VisibilityChangeTag)
	for _, p := range q.periodsWith(wire.DeliveryRateTag) {
		q.pauses = append(q.pauses, p.possible)
	}

	for _, p := range q.periodsWith(wire.AttrPaused) {
		if d, err := time.ParseDuration(p.value); err == nil {
			p.possible.To = min(p.possible.To, later(p.op.End(), int64(d)+s.h.Tolerance))
		}
		if end, _ := wire.PauseEnd(p.value, 0); end != 0 {
			q.pauses = append(q.pauses, p.possible)
		}
	}
}

// resumedBy returns the time from which a queue was certainly neither paused nor rate-limited until the end of an operation.
func (q *queueIndex) resumedBy(o *model.Operation) (at int64) {
	for _, pause := range q.pauses {
		if pause.From <= o.Return {
			at = max(at, pause.To)
		}
	}
	return at
}
