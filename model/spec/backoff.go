package spec

import (
	"time"

	"sqsd/model"
	"sqsd/wire"
)

// backoff returns how long a message stays in flight after the visibility timeout of its latest delivery.
func (m *message) backoff() wire.Time {
	q := m.queue
	b, _ := wire.ParseBackoff(q.attribute(wire.AttrRetryBackoff))
	policy, redrives := q.redrivePolicy()
	_, _, target, _ := wire.ParseARN(policy.TargetARN)
	if redrives && target != q.name && m.receives == policy.MaxReceiveCount {
		return 0
	}
	delay := b.Initial
	for range m.receives - 1 {
		delay = min(b.Max, delay*time.Duration(b.Factor)/100)
	}
	share := (m.position + uint64(m.receives)) * 0x9e3779b9 % (1 << 32) / (1 << 22) // in 1024ths
	ms := delay.Milliseconds()
	return wire.Time(ms - ms*int64(b.Jitter)*int64(share)/102400)
}

// applyBackoffTag applies the retry backoff in a request's tags. It skips imports, which restore tags and attributes unchanged.
func (s *Spec) applyBackoffTag(q *queueState, req wire.Request, tags wire.Pairs) {
	text, found := tags.Get(wire.RetryBackoffTag)
	if !found || s.format < formatRetryBackoff || model.IsImport(req) {
		return
	}
	q.attributes = q.attributes.Without(wire.AttrRetryBackoff)
	if b, _ := wire.ParseBackoff(text); b.Initial > 0 {
		q.attributes = q.attributes.With(wire.AttrRetryBackoff, b.String())
	}
}
