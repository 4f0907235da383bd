package timed

import (
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// Some limits equal a delay, and some delays end together with a retention period or exceed the longest.
var (
	maxDelays  = []string{"365d", "365d", "30d", "30d", "901", "off"}
	longDelays = []int32{901, 901, 902, 345_600, 30 * 86_400, 30*86_400 + 1}
)

const (
	changeMaxDelayPercent = 25 // of the rounds of client.wander
	longDelayPercent      = 40 // of sent messages
)

func (c *client) usesLongDelays() bool { return c.LongDelays && !c.isFIFO }

// changeMaxDelay sometimes changes the longest delay of the queue.
func (c *client) changeMaxDelay() {
	if c.usesLongDelays() && c.random.Chance(changeMaxDelayPercent) {
		c.tag(wire.MaxDelayTag, maxDelays...)
	}
}

// delayLong sometimes gives a message a long delay.
func (c *client) delayLong(m *wire.NewMessage) {
	if c.usesLongDelays() && c.random.Chance(longDelayPercent) {
		m.DelaySeconds = wire.Int(engine.OneOf(c.random, longDelays...))
	}
}
