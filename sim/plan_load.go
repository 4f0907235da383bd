package sim

import (
	"fmt"
	"slices"
	"time"

	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// A run with load is a scale model: its messages, log entries, budgets and links are loadScale times smaller than in production.
const (
	loadScale       = 64
	largestMessage  = wire.MaxMessageBytes / loadScale
	largestResponse = wire.MaxReceiveMessages * largestMessage
)

// loadPlan is a burst of large messages beside the ordinary workload (client_load.go). Only its queues matter to a run with a script.
type loadPlan struct {
	heavy []string // the queue of the burst, its dead-letter queue if it has one, and the topic's other subscribers
	light []string // a queue in the same shard, with one small request at a time

	topic                string        // half of the producers publish to it; "" if there is none
	subscribers          int           // of the topic, besides the queue of the burst
	from                 time.Duration // when the producers start
	backlog              bool          // the consumers start once the producers have finished, and not with them
	ramp                 time.Duration // the mean delay of a consumer's start
	producers, consumers int
	large                int         // percent of the sends that have the largest size
	entry                node.NodeID // the node that gets the whole burst; 0 if all share it
	slowSenders          int         // percent of the sends
	slowReaders          int         // percent of the receives and peeks
}

// drawLoad gives some runs a burst. It would disturb solo and idle periods.
func (p *Plan) drawLoad(r engine.Random) {
	percent := p.byDensity(10, 40)
	if p.faultFree && len(p.cluster.old) == 0 { // nothing else excuses a failure
		percent = 65
	}
	if p.Profile != Lite && p.Profile != Recovery && p.solo.until == 0 && p.idle.until == 0 && r.Chance(percent) {
		p.addLoad(r)
	}
}

// burstSends is the number of sends in a burst. At the largest size they amount to four times the smallest budget.
const burstSends = 120

// addLoad draws a budget between the smallest and the default, and links down to the narrowest that G14 allows. Half of the bursts aim at
// one bottleneck, which independent draws would rarely saturate.
func (p *Plan) addLoad(r engine.Random) {
	entry := oneOf(r, p.nodes()...)
	l := loadPlan{
		from: r.Duration(balancerStarts, p.Chaos/3), backlog: true, ramp: oneOf(r, 0, 500*time.Millisecond),
		producers: burstSends, consumers: 40, large: 100, entry: entry,
	}
	switch r.IntN(4) {
	case 0: // the links
		l.entry = oneOf(r, 0, entry)
		p.scaleDown(256<<20, 1)
	case 1: // the response memory of one node
		l.slowReaders, l.ramp = 100, 500*time.Millisecond
		p.scaleDown(32<<20, 0)
	default:
		l.backlog, l.producers, l.consumers, l.large = r.Chance(60), oneOf(r, 20, burstSends), oneOf(r, 15, 40), oneOf(r, 10, 50, 100)
		l.entry, l.slowSenders, l.slowReaders = oneOf(r, 0, entry), oneOf(r, 0, 5), oneOf(r, 0, 20, 100)
		p.scaleDown(oneOf(r, 32<<20, 64<<20, 256<<20), oneOf(r, 0, 1, 1, 4))
	}
	p.load = l
	p.nameLoad(r)
	p.work.think *= time.Duration(p.byDensity(5, 2)) // the run should not take much longer than others
	p.backups *= 4
}

func (p *Plan) nameLoad(r engine.Random) {
	l, c, kind := &p.load, &p.cluster, oneOf(r, "", "", ".fifo")
	heavy := "q-heavy" + kind
	if c.later > 0 && r.Chance(50) {
		heavy = c.nameToLeave(heavy)
	}
	if l.heavy = []string{heavy}; r.Chance(50) {
		l.heavy = append(l.heavy, fmt.Sprintf("q-dead%d%s", r.IntN(4), kind))
	}
	for i := 0; l.light == nil; i++ {
		if name := fmt.Sprintf("q-light%d", i); p.sharding().Owner(name, c.shards) == p.sharding().Owner(heavy, c.shards) {
			l.light = []string{name}
		}
	}
	if len(c.old) == 0 && (r.Chance(30) || p.faultFree && r.Chance(40)) { // only fault-free runs bound the pending copies
		l.topic, l.subscribers = "t-heavy"+kind, oneOf(r, 3, 5, 0)
	}
	if l.subscribers > 0 { // the publish window of a single node would bound the copies by itself
		l.entry = 0
	}
	for i := range l.subscribers {
		l.heavy = append(l.heavy, fmt.Sprintf("q-copy%d%s", i, kind))
	}
}

// scaleDown sets the sizes for a budget in production. width is the bandwidth as a multiple of the narrowest, or 0 for no limit.
func (p *Plan) scaleDown(budget, width int) {
	c, production := &p.cluster, node.DefaultConfig()
	c.budget = budget / loadScale
	c.maxEntry, c.maxPending, c.chunk = production.MaxEntryBytes/loadScale, production.MaxPendingBytes/loadScale, 1<<16
	c.checkpoint = max(c.checkpoint, production.CheckpointBytes/loadScale)
	c.limits.MaxInFlight, c.maxQueue = queue.DefaultLimits().MaxInFlight, 0
	narrowest := int(largestResponse * time.Second / (c.callTimeout / 5))
	p.link.Bandwidth, p.link.Narrow = 0, narrowest*width
	if len(c.old) > 0 { // older formats have no credit between nodes, so responses would flood the links
		p.link.Narrow = 0
	}
	if p.link.Narrow > 0 { // a lane is one connection. Reordering would be a fault, whose retransmissions take the bandwidth
		p.link.Ordered = true
	}
}

func (p *Plan) hasLoad() bool { return len(p.load.heavy) > 0 }

func (l *loadPlan) has(queue string) bool {
	return slices.Contains(l.heavy, queue) || slices.Contains(l.light, queue)
}

// queues returns the queues of the ordinary workload and of the load.
func (p *Plan) queues() []string { return slices.Concat(p.work.queues, p.load.heavy, p.load.light) }

// transmission returns how long a narrow link takes for some bytes.
func (p *Plan) transmission(bytes int) time.Duration {
	if p.link.Narrow == 0 {
		return 0
	}
	return time.Duration(bytes) * time.Second / time.Duration(p.link.Narrow)
}
