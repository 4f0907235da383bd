package sim

import (
	"time"

	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/simdisk"
)

var coldWorkload = workload{stream: "cold reads", draw: (*Plan).drawColdReads}

// drawColdReads gives some runs an ordinary cloud volume. It excuses no delay.
func (p *Plan) drawColdReads(r engine.Random) {
	if r.Chance(40) {
		p.disk.device = simdisk.Device{Latency: time.Millisecond, IOPS: 3000}
	}
}
