package sim

import (
	"fmt"
	"testing"
	"time"

	"sqsd/node"
	"sqsd/node/codec"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

func TestRollingUpgradeWithHoldKeepsServing(t *testing.T) {
	defer engine.SeedRaft(1)()
	const hold = time.Hour
	for _, order := range [][]int{{0, 1, 2}, {2, 1, 0}, {1, 0, 2}} {
		if v := engine.Catch(func() {
			c := newClockTrial(engine.NewRandom(1, "test"), 3, 3, codec.FormatReprieve-1)
			c.call(&wire.CreateQueueRequest{QueueName: "q"})
			c.send()
			c.now += defaultRetention - hold/2
			for _, i := range order {
				n := c.nodes[i]
				c.story = fmt.Sprintf("node %d was upgraded", n.config.Node)
				n.replica.PrepareStop(func() {})
				c.run(2 * time.Second)
				n.config.Format, n.config.HoldExpiry = node.NewestFormat, hold
				n.start()
				c.run(10 * time.Second)
				c.checkKept()
			}
			if c.now += hold - 5*time.Minute; c.count() == 0 {
				t.Errorf("order %v: a message expired during the hold", order)
			}
		}); v != nil {
			t.Errorf("order %v: %v", order, v)
		}
	}
}
