package console

import (
	"time"

	"sqsd/node/queue"
	"sqsd/node/replica"
)

const (
	// sampleEvery is how often a sample is taken, and trendSamples how many are kept: the last ten minutes.
	sampleEvery  = 5 * time.Second
	trendSamples = 120
	// rateSamples is the number of samples over which the current rate is averaged.
	rateSamples = 3
)

// series identifies one of the counts of a queue or topic.
type series int

const (
	queueVisible series = iota
	queueInFlight
	queueDelayed
	queueSent
	queueReceived
	queueDeleted
)

const (
	topicPublished series = iota
	topicDelivered
	topicFiltered
	topicDeadLettered
	topicDropped
)

// counts holds the lowest bits of each series.
type counts [max(queueDeleted, topicDropped) + 1]uint32

func queueCounts(s *replica.QueueStatus) counts {
	return counts{uint32(s.Visible), uint32(s.InFlight), uint32(s.Delayed), uint32(s.Sent), uint32(s.Received), uint32(s.Deleted)}
}

func topicCounts(f queue.FanOut) counts {
	return counts{uint32(f.Published), uint32(f.Delivered), uint32(f.Filtered), uint32(f.DeadLettered), uint32(f.Dropped)}
}

// sample is the counts of a queue or topic at one moment.
type sample struct {
	at uint32 // sequence number, from 1
	of counts
}

// trend is the latest samples of a queue or topic. It omits repeated samples, so idle resources take little memory.
type trend []sample

func (t *trend) add(s sample) {
	if n := len(*t); n > 0 {
		same := (*t)[n-1]
		same.at = s.at
		if same == s {
			return
		}
	}

	*t = append(*t, s)
	for len(*t) > 1 && (*t)[1].at+trendSamples <= s.at+1 {
		*t = (*t)[1:]
	}
}

// all returns the samples up to now, including the omitted repeats. A recently created queue has fewer.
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

// levels returns a chart's line for a gauge.
func (s series) levels(name string, all []sample) values {
	v := values{name: name}
	for _, each := range all {
		v.of = append(v.of, float64(each.of[s]))
	}
	return v
}

// rates returns a chart's line for a counter.
func (s series) rates(name string, all []sample) values {
	v := values{name: name}
	for i := 1; i < len(all); i++ {
		v.of = append(v.of, rate(all[i-1].of[s], all[i].of[s], 1))
	}
	return v
}

// latestRate returns a counter's increase per second at the end of some samples.
func (s series) latestRate(all []sample) float64 {
	last := len(all) - 1
	span := min(last, rateSamples)
	if span <= 0 {
		return 0
	}
	return rate(all[last-span].of[s], all[last].of[s], span)
}

// rate returns a counter's increase per second between two samples. The counters of a recreated queue restart at 0.
func rate(from, to uint32, samples int) float64 {
	return float64(max(0, int32(to-from))) / (float64(samples) * sampleEvery.Seconds())
}
