package quota

import (
	"math"
	"slices"
)

// Kept messages use the space that the live ones leave in a quota. If they exceed it, the queues that keep most give way: all get the
// same limit, which is the highest at which the rest fits.

// limitKept sets the limits of the queues that one quota covers.
func (u *Usage) limitKept(t *Total, keepers []Size) {
	free := t.MaxBytes - min(t.MaxBytes, t.Bytes)
	if t.MaxBytes == 0 || t.KeptBytes <= free {
		return
	}

	amounts := make([]uint64, len(keepers))
	for i := range keepers {
		amounts[i] = keepers[i].KeptBytes
	}
	slices.Sort(amounts)
	for amounts[0] <= free/uint64(len(amounts)) { // the last one cannot fit, or all would
		free -= amounts[0]
		amounts = amounts[1:]
	}

	for _, s := range keepers {
		u.keptLimits[s.Key] = min(u.keptLimit(s.Key), free/uint64(len(amounts)))
	}
}

func (u *Usage) keptLimit(queueName string) uint64 {
	if limit, found := u.keptLimits[queueName]; found {
		return limit
	}
	return math.MaxUint64
}

// LimitsKept reports whether kept messages exceeded any quota when they were last measured.
func (m *Meter) LimitsKept() bool { return m != nil && len(m.latest.Load().keptLimits) > 0 }

// KeptLimit returns how many bytes of deleted messages a queue may keep within its quotas. bytes is the queue's current size: what its
// consumers have deleted since the measurement has freed its own space.
func (m *Meter) KeptLimit(queueName string, bytes uint64) uint64 {
	if m == nil {
		return math.MaxUint64
	}

	u := m.latest.Load()
	limit, found := u.keptLimits[queueName]
	if !found {
		return math.MaxUint64
	}
	measured := u.sizes[queueName].Bytes
	return limit + measured - min(measured, bytes)
}
