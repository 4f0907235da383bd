package world

import (
	"time"

	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// Fault model: a node's clock starts with an offset and drifts. Its wall time may jump, or freeze for a while. Elapsed time is monotonic
// and never jumps. All of this stays within the plan's bounds, but a plan may let one clock exceed the cluster's MaxSkew.

// Epoch is the wall time at the start of every run: 2026-01-01T00:00:00Z.
const Epoch wire.Time = engine.Epoch

// hardwareClock is a machine's clock, which keeps running when the node crashes.
type hardwareClock struct {
	now      func() time.Duration // true virtual time
	since    time.Duration        // true time of the last change of drift
	elapsed  time.Duration        // reading at since
	drift    int64                // parts per million
	offset   time.Duration        // the offset of the wall clock
	frozen   bool                 // the wall clock is frozen
	frozenAt wire.Time            // its reading while frozen
}

// read returns the machine's uptime by its own clock.
func (c *hardwareClock) read() time.Duration {
	d := c.now() - c.since
	return c.elapsed + d + millionths(d, c.drift)
}

// wall returns the wall clock reading.
func (c *hardwareClock) wall() wire.Time {
	if c.frozen {
		return c.frozenAt
	}
	return Epoch + wire.Time((c.read() + c.offset).Milliseconds())
}

// setDrift changes the drift from now on.
func (c *hardwareClock) setDrift(ppm int64) {
	c.elapsed = c.read()
	c.since = c.now()
	c.drift = ppm
}

// setSkew makes the wall reading differ from true time by skew, as a clock daemon that steps the clock does.
func (c *hardwareClock) setSkew(skew time.Duration) {
	c.offset = c.now() + skew - c.read()
}

// freeze stops the wall clock.
func (c *hardwareClock) freeze() {
	c.frozenAt = c.wall()
	c.frozen = true
}

// thaw resumes the wall clock as if it had never stopped.
func (c *hardwareClock) thaw() { c.frozen = false }

// wait converts a duration on the machine's clock to true time, rounded up.
func (c *hardwareClock) wait(d time.Duration) time.Duration {
	const million = 1_000_000
	if d <= 0 {
		return 0
	}
	per := time.Duration(million + c.drift)
	return d/per*million + d%per*million/per + 2*time.Microsecond
}

// millionths returns ppm millionths of d.
func millionths(d time.Duration, ppm int64) time.Duration {
	return time.Duration(int64(d) / 1000 * ppm / 1000)
}

// nodeClock is a hardware clock as a replica sees it, in one boot.
type nodeClock struct {
	hardware *hardwareClock
	boot     time.Duration // see taskRuntime.started
	process  *process
	shard    int
	wanted   bool
	wakeAt   time.Duration // elapsed time of the requested wakeup
	armed    bool
	armedAt  time.Duration // elapsed time of the scheduled event
	request  uint64        // number of that event; older ones do nothing
}

func (c *nodeClock) Now() wire.Time { return c.hardware.wall() }

func (c *nodeClock) Elapsed() time.Duration { return c.hardware.read() - c.boot }

func (c *nodeClock) WakeAt(t time.Duration) {
	c.wanted = true
	c.wakeAt = t
	if !c.armed || t < c.armedAt {
		c.arm()
	}
}

// arm schedules the wake-up: a little late, as on a real machine, and never too early.
func (c *nodeClock) arm() {
	c.request++
	request := c.request
	c.armed = true
	c.armedAt = c.wakeAt

	p := c.process
	wait := c.hardware.wait(c.wakeAt-c.Elapsed()) + p.world.Jitter("timers", int(p.id), c.shard).Duration(0, 200*time.Microsecond)
	p.after(wait, func() {
		if c.request != request {
			return
		}
		c.armed = false
		switch {
		case !c.wanted:
		case c.Elapsed() < c.wakeAt:
			c.arm()
		default:
			c.wanted = false
			p.wake(c.shard)
		}
	})
}
