package console

import (
	"time"

	"sqsd/node"
)

const (
	// sampleEvery is how often a sample is taken of every queue, and trendSamples how many are kept: the last ten minutes.
	sampleEvery  = 5 * time.Second
	trendSamples = 120
	// rateSamples is over how many samples a rate of now is taken.
	rateSamples = 3
)

// sample is what a queue held at a moment, and the lowest bits of what had happened in it.
type sample struct {
	at                         uint32 // number of the sample, from 1 on
	visible, inFlight, delayed uint32
	sent, received, deleted    uint32
}

func sampleOf(at uint32, s *node.QueueStatus) sample {
	return sample{
		at, uint32(s.Visible), uint32(s.InFlight), uint32(s.Delayed), uint32(s.Sent), uint32(s.Received), uint32(s.Deleted),
	}
}

// trend is the latest samples of one queue. Those that are like the one before are left out, so queues that rest take little memory.
type trend []sample

func (t *trend) add(s sample) {
	if n := len(*t); n > 0 {
		same := (*t)[n-1]
		if same.at = s.at; same == s {
			return
		}
	}
	*t = append(*t, s)
	for len(*t) > 1 && (*t)[1].at+trendSamples <= s.at+1 {
		*t = (*t)[1:]
	}
}

// all are the samples up to a moment, with those that were left out. There are fewer for a queue that is younger than a trend.
func (t trend) all(now uint32) (all []sample) {
	for i, s := range t {
		end := now + 1
		if i+1 < len(t) {
			end = t[i+1].at
		}
		for ; s.at < end; s.at++ {
			if s.at+trendSamples > now {
				all = append(all, s)
			}
		}
	}
	return all
}

// ratesOf are how many messages are sent and deleted a second at the end of some samples.
func ratesOf(all []sample) (sent, deleted float64) {
	span := min(len(all)-1, rateSamples)
	if span <= 0 {
		return 0, 0
	}
	to := all[len(all)-1]
	from := all[len(all)-1-span]
	return rate(from.sent, to.sent, span), rate(from.deleted, to.deleted, span)
}

// rate is what was counted between two samples, a second. A queue that was made anew counts from 0 again.
func rate(from, to uint32, samples int) float64 {
	return float64(max(0, int32(to-from))) / (float64(samples) * sampleEvery.Seconds())
}
