package quota

import (
	"time"

	"sqsd/wire"
)

// Low disk space and a full dead-letter queue both stop queues that have not reached a limit of their own. A queue whose messages are
// consumed makes neither condition worse, so it continues as long as it does not grow:
//
//	condition                   who continues                                until
//	low disk space              a queue within its byte quotas               it has grown by the size of a small queue
//	a full dead-letter queue    its sources, once a client receives from it  it and they have together used up a small allowance
//
// Each node remembers the sizes from which it counts the growth, so a restart grants the allowance once more.

// trackLowSpace keeps the size that each queue had when it was first measured on low disks.
func (u *Usage) trackLowSpace(previous *Usage) {
	if !u.hasLowShard {
		return
	}

	u.beforeLowSpace = make(map[string]uint64, len(u.sizes))
	for key, size := range u.sizes { // order: entries are independent
		first, isKnown := previous.beforeLowSpace[key]
		if !isKnown {
			first = size.Bytes
		}
		u.beforeLowSpace[key] = first
	}
}

// GrowthOnLowSpace returns how much a queue has grown since the disks ran low.
func (m *Meter) GrowthOnLowSpace(q Size) uint64 {
	u := m.latest.Load()
	before, isKnown := u.beforeLowSpace[q.Key]
	if !isKnown { // the leader has noticed before the meter
		before = u.sizes[q.Key].Bytes
	}
	return q.Bytes - min(q.Bytes, before)
}

// IsWithinQuota reports whether a byte quota applies to a queue, and none that applies is reached.
func (m *Meter) IsWithinQuota(queueName string) bool {
	if m == nil {
		return false
	}
	m.want()

	hasQuota := false
	for t := range m.latest.Load().covering(queueName) {
		if t.MaxBytes == 0 {
			continue
		}
		if t.Bytes >= t.MaxBytes {
			return false
		}
		hasQuota = true
	}
	return hasQuota
}

// A script that replays dead letters sends them to their source before it deletes them, so the source must accept the messages that the
// script holds. A leader cannot tell those sends from a producer's, nor the script's receives from a monitor's. The allowance is therefore
// small, and receives renew it only once per period. It lapses two periods after its last renewal.
const (
	replayAllowance = 1 << 20 // or the size limit, if that is lower
	maxHeldBytes    = wire.MaxReceiveMessages * wire.MaxMessageBytes
	replayPeriod    = time.Minute
)

// replay is the state of a full dead-letter queue.
type replay struct {
	bytes     uint64 // its size together with its sources
	ceiling   uint64 // the sources accept sends while bytes is lower; 0 if they have no allowance
	renewedAt time.Duration
	received  uint64 // the highest FullQueue.Received so far, since replicas may lag
}

// update renews the allowance or lets it lapse. The first measurement has no earlier count of receives.
func (r *replay) update(q FullQueue, limit uint64, isFirst bool, now time.Duration) {
	isReceivedFrom := q.InFlightBytes > 0 || (!isFirst && q.Received > r.received)
	r.received = max(r.received, q.Received)

	age := now - r.renewedAt
	isDue := r.ceiling == 0 || age >= replayPeriod
	if isReceivedFrom && isDue {
		r.ceiling = r.bytes + min(replayAllowance, limit) + min(q.InFlightBytes, maxHeldBytes)
		r.renewedAt = now
	} else if age >= 2*replayPeriod {
		r.ceiling = 0
	}
}

// trackReplays measures each full dead-letter queue with its sources, and grants an allowance to those that clients receive from.
func (u *Usage) trackReplays(previous *Usage, reports history, now time.Duration) {
	u.fullDeadLetters = map[string]replay{}
	for _, source := range u.sizes { // order: sums do not depend on it
		deadLetters := u.sizes[source.DeadLetterQueue]
		if !deadLetters.IsFull() {
			continue
		}
		r, isCounted := u.fullDeadLetters[deadLetters.Key]
		if !isCounted {
			r = previous.fullDeadLetters[deadLetters.Key]
			r.bytes = deadLetters.Bytes
		}
		r.bytes += source.Bytes
		u.fullDeadLetters[deadLetters.Key] = r
	}

	for _, report := range reports {
		for _, q := range report.Full {
			if r, hasSources := u.fullDeadLetters[q.Name]; hasSources {
				_, wasFull := previous.fullDeadLetters[q.Name]
				r.update(q, u.sizes[q.Name].Limit, !wasFull, now)
				u.fullDeadLetters[q.Name] = r
			}
		}
	}
}

// AdmitsReplay reports whether the sources of a dead-letter queue accept sends although it is full.
func (m *Meter) AdmitsReplay(deadLetterQueue string) bool {
	if m == nil {
		return false
	}
	m.want()

	r := m.latest.Load().fullDeadLetters[deadLetterQueue]
	return r.bytes < r.ceiling
}
