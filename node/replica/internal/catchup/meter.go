package catchup

import "time"

// meterWindow is the period over which rates are averaged.
const meterWindow = 5 * time.Second

// Sample is the progress of a catch-up in bytes, at a monotonic time.
type Sample struct {
	At              time.Duration
	Done, Remaining uint64
}

// Meter estimates the speed of a catch-up. The zero value has no samples.
type Meter struct{ samples []Sample }

// Add records the latest sample.
func (m *Meter) Add(s Sample) {
	for len(m.samples) > 1 && s.At-m.samples[0].At > meterWindow {
		m.samples = m.samples[1:]
	}
	m.samples = append(m.samples, s)
}

// Read returns the latest sample, the bytes per second, and the remaining time. New writes add to the remaining bytes, so the time follows
// from how fast those shrink. It is 0 if they do not.
func (m *Meter) Read() (latest Sample, rate uint64, left time.Duration) {
	if len(m.samples) == 0 {
		return Sample{}, 0, 0
	}

	first, latest := m.samples[0], m.samples[len(m.samples)-1]
	period := (latest.At - first.At).Seconds()
	if period <= 0 {
		return latest, 0, 0
	}

	if latest.Remaining < first.Remaining {
		seconds := period * float64(latest.Remaining) / float64(first.Remaining-latest.Remaining)
		left = time.Duration(min(max(seconds, 1), 1e6)) * time.Second
	}
	return latest, uint64(float64(latest.Done-first.Done) / period), left
}
