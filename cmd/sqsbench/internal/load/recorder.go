package load

import (
	"math"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// operation identifies what a latency measures.
type operation string

const (
	opSend    operation = "send"
	opPublish operation = "publish"
	opReceive operation = "receive"
	opDelete  operation = "delete"
	opLoop    operation = "loop"  // send, receive and delete of one iteration together
	opDwell   operation = "dwell" // from the start of a message's send to the response of its first receive
)

// Latencies are kept from 1 µs to 10 minutes with three significant digits.
const (
	lowest  = 1
	highest = int64(10 * time.Minute / time.Microsecond)
	digits  = 3
)

// recorder is one worker's measurements. It is not safe for concurrent use.
type recorder struct {
	calls  map[operation]*calls
	errors map[string]int64
	empty  int64
}

// calls holds the measurements of one operation. A histogram takes 170 KB, which thousands of mostly idle receivers would allocate while
// they are measured. So the first latencies are kept in a list.
type calls struct {
	first     []int64
	latencies *hdrhistogram.Histogram // nil while first has all latencies
	messages  int64
	bySecond  []int64 // the messages in each second since the warm-up
}

func (c *calls) countIn(second int, messages int64) {
	for len(c.bySecond) <= second {
		c.bySecond = append(c.bySecond, 0)
	}
	c.bySecond[second] += messages
}

// slowWindow is the number of seconds over which a long run reports its lowest rate.
const slowWindow = 10

// slowestRate returns the lowest rate in any slowWindow of a run, or nil if the run is shorter than two of them.
func (c *calls) slowestRate(seconds int) *float64 {
	if seconds < 2*slowWindow {
		return nil
	}

	c.countIn(seconds, 0) // the run may have ended in a stall
	least := int64(math.MaxInt64)
	for first := range seconds - slowWindow + 1 {
		var sum int64
		for _, n := range c.bySecond[first:][:slowWindow] {
			sum += n
		}
		least = min(least, sum)
	}
	return new(float64(least) / slowWindow)
}

// maxFirst is the maximum number of latencies in calls.first.
const maxFirst = 256

func (c *calls) record(micros int64) {
	if c.latencies == nil && len(c.first) < maxFirst {
		c.first = append(c.first, micros)
	} else if err := c.histogram().RecordValue(micros); err != nil {
		panic(err) // the value was clamped to the histogram's range
	}
}

// histogram returns all latencies.
func (c *calls) histogram() *hdrhistogram.Histogram {
	if c.latencies == nil {
		c.latencies = hdrhistogram.New(lowest, highest, digits)
		for _, micros := range c.first {
			c.record(micros)
		}
		c.first = nil
	}
	return c.latencies
}

func newRecorder() *recorder {
	return &recorder{calls: make(map[operation]*calls), errors: make(map[string]int64)}
}

func (r *recorder) of(op operation) *calls {
	c := r.calls[op]
	if c == nil {
		c = &calls{}
		r.calls[op] = c
	}
	return c
}

// done records a call that took d and moved n messages.
func (r *recorder) done(op operation, d time.Duration, n int) {
	c := r.of(op)
	c.record(min(max(d.Microseconds(), lowest), highest))
	c.messages += int64(n)
}

// add merges the measurements of another recorder.
func (r *recorder) add(other *recorder) {
	for op, more := range other.calls {
		c := r.of(op)
		if more.latencies != nil {
			c.histogram().Merge(more.latencies)
		}
		for _, micros := range more.first {
			c.record(micros)
		}
		c.messages += more.messages
		for second, n := range more.bySecond {
			c.countIn(second, n)
		}
	}

	for code, n := range other.errors {
		r.errors[code] += n
	}
	r.empty += other.empty
}
