package world

import (
	"fmt"
	"time"

	"sqsd/sim/internal/engine"
)

// drawUptime draws the first reading of a boot's monotonic clock, from which its replicas also count their ticks. Nodes are then far apart,
// an unset timestamp is long ago, and 32 bits of a common unit overflow during the run.
func (p *process) drawUptime() time.Duration {
	const zeroUptimePercent = 25
	const day = 24 * time.Hour
	plan := &p.world.plan
	r := engine.NewRandom(plan.environment(), fmt.Sprintf("uptime of node %d boot %d", p.id, p.boot))
	if !plan.clock.uptimes || r.Chance(zeroUptimePercent) {
		return 0
	}

	overflow := oneOf(r, time.Microsecond, time.Millisecond, min(plan.cluster.tick, 200*time.Millisecond)) << r.Between(31, 32)
	uptime := oneOf(r, r.Duration(time.Minute, time.Hour), r.Duration(day, 1000*day), overflow-r.Duration(0, 15*time.Second))
	p.printf("its monotonic clock starts at %v", uptime)
	return uptime
}
