package sim

import "sqsd/sim/internal/engine"

// onlyTagLimits is a default size limit that no run reaches. Nodes then run without one, as they do by default, and clients set tags.
const onlyTagLimits = 1 << 30

// drawLimits adds the runs in which size limits are checked most strictly: without faults, or with exact sizes.
func (p *Plan) drawLimits(r engine.Random) {
	c := &p.cluster
	if p.hasLoad() || p.solo.until != 0 {
		return
	}
	percent := 25
	if len(p.work.topics.names) > 0 { // faults excuse most stalls of copies, so only these runs show that a full queue causes none
		percent = 65
	}
	if p.faultFree && r.Chance(percent) {
		c.maxQueue = oneOf(r, 3000, 9000)
	}
	if c.maxQueue == 0 {
		return
	}
	p.work.sameSize = p.work.sameSize || r.Chance(50)
	if p.work.topics.refuses && r.Chance(35) {
		c.maxQueue = onlyTagLimits
	}
}

// defaultSizeLimit returns the value of --max-queue-bytes.
func (p *Plan) defaultSizeLimit() uint64 {
	if p.cluster.maxQueue == onlyTagLimits {
		return 0
	}
	return uint64(p.cluster.maxQueue)
}
