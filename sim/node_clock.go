package sim

import (
	"time"

	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// Fault model: the clock of a node starts with an offset and runs too fast or too slow. Its wall time may jump, or stand still
// for a while. Elapsed time never jumps and never goes back. All that stays within the bounds of the plan, but a plan may let one
// clock leave the cluster's MaxSkew.

// Epoch is the wall time at the start of every run: 2026-01-01T00:00:00Z.
const Epoch wire.Time = engine.Epoch

// hardwareClock is the clock of a machine, which goes on when the node crashes.
type hardwareClock struct {
	now      func() time.Duration // true virtual time
	since    time.Duration        // true time of the last change of drift
	elapsed  time.Duration        // reading at since
	drift    int64                // parts per million
	offset   time.Duration        // of the wall reading
	frozen   bool                 // the wall reading stands still
	frozenAt wire.Time            // at this
}

// read is the time since the machine started, as the machine sees it.
func (c *hardwareClock) read() time.Duration {
	d := c.now() - c.since
	return c.elapsed + d + millionths(d, c.drift)
}

// wall is the wall reading.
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

// freeze lets the wall reading stand still.
func (c *hardwareClock) freeze() { c.frozen, c.frozenAt = true, c.wall() }

// thaw lets it go on as if it had not stopped.
func (c *hardwareClock) thaw() { c.frozen = false }

// wait is the true time that passes while the machine's elapsed time passes d, rounded up.
func (c *hardwareClock) wait(d time.Duration) time.Duration {
	const million = 1_000_000
	if d <= 0 {
		return 0
	}
	per := time.Duration(million + c.drift)
	return d/per*million + d%per*million/per + 2*time.Microsecond
}

// millionths is ppm millionths of d.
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
	wakeAt   time.Duration // elapsed time of the wanted wake-up
	armed    bool
	armedAt  time.Duration // elapsed time that the scheduled event aims at
	request  uint64        // number of that event; older ones do nothing
}

func (c *nodeClock) Now() wire.Time { return c.hardware.wall() }

func (c *nodeClock) Elapsed() time.Duration { return c.hardware.read() - c.boot }

func (c *nodeClock) WakeAt(t time.Duration) {
	c.wanted, c.wakeAt = true, t
	if !c.armed || t < c.armedAt {
		c.arm()
	}
}

// arm schedules the wake-up: a little late, as on a real machine, and never too early.
func (c *nodeClock) arm() {
	c.request++
	request := c.request
	c.armed, c.armedAt = true, c.wakeAt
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
