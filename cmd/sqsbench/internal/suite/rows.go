package suite

import (
	"fmt"
	"slices"
	"time"

	"github.com/dustin/go-humanize"

	"sqsd/cmd/sqsbench/internal/load"
)

// row is a workload on sqsd and the baselines to compare it with. Its label is a key: -only matches it, and results files store it.
type row struct {
	nodes       int
	label       string
	metric      load.Metric
	this        side
	baselines   []side
	rounds      int  // overrides Plan.Rounds
	unpublished bool // the row only guards against regressions, so the manual omits it
}

func unpublished(r row) row {
	r.unpublished = true
	return r
}

// isPublished reports whether the manual shows a result. It prefers a baseline that users can run to the null server.
func isPublished(result Result) bool {
	return !slices.ContainsFunc(allRows(load.Default(), 1), func(r row) bool {
		return r.nodes == result.Nodes && r.label == result.Load && (r.unpublished || (result.Against == nullServer && len(r.baselines) > 1))
	})
}

// String returns the name by which progress lines and [Plan.Only] refer to a row.
func (r row) String() string { return fmt.Sprintf("%d: %s", r.nodes, r.label) }

// side is a deployment and its workload.
type side struct {
	name      string // empty for the sqsd under test; nullServer and natsServer select those servers
	program   string // another build of sqsd, or empty
	load      load.Config
	filled    int           // messages in the queue before each measurement
	policy    string        // of the user that signs all requests; empty for unsigned requests
	signsAs   identity      // with that policy
	roundTrip time.Duration // between the nodes, through a relay; 0 for loopback
	tls       bool          // clients use HTTPS, and nodes mutual TLS
	encrypted bool          // messages are encrypted at rest
	teams     bool          // the cluster also has the quotas, users and queues of [servers.addTeams]
	chore     *chore        // replaces the workload
	atLeader  bool          // all clients connect to the leader of the queue's shard
}

const nullServer, natsServer, oneClient = "null server", "NATS JetStream", "1 client"

// compare returns a row that compares the throughput of two sides.
func compare(nodes int, label string, this, baseline side) row {
	return row{nodes: nodes, label: label, this: this, baselines: []side{baseline}}
}

// versus returns a row that runs the same workload on other servers.
func versus(nodes int, label string, this side, servers ...string) row {
	r := row{nodes: nodes, label: label, this: this}
	for _, name := range servers {
		other := this
		other.name = name
		other.atLeader = false
		r.baselines = append(r.baselines, other)
	}
	return r
}

// with returns a modified copy of cfg.
func with(cfg load.Config, change func(*load.Config)) load.Config {
	change(&cfg)
	return cfg
}

// workload returns a copy of base with a mode, a number of clients and a batch size.
func workload(base load.Config, mode string, clients, batch int) load.Config {
	base.Mode = mode
	base.Clients = clients
	base.Batch = batch
	return base
}

// allRows lists the suite. Backlogs, queue counts and the long run are divided by smaller, which is 1 except in a quick run.
func allRows(base load.Config, smaller int) []row {
	paced := with(base, func(c *load.Config) { c.Mode, c.Rate = "cycle", 10 }) // so low that receivers wait
	return slices.Concat(
		loopbackRows(1, base, paced), overheadRows(workload(base, "send", 64, 1)), scaleRows(workload(base, "loop", 64, 1), paced, smaller),
		topicRows(1, base, smaller), productionRows(1, base), loopbackRows(3, base, paced), topicRows(3, base, smaller)[:1],
		[]row{versus(3, "SendMessageBatch of ten, 200 clients", side{load: workload(base, "send", 200, 10)}, natsServer)},
		largeRows(base), []row{sustainedRow(base, smaller)}, zoneRows(base), siteRows(base), productionRows(3, base),
		choreRows(base, smaller))
}

// largeRows measure the cost of moving bytes rather than of handling requests.
func largeRows(base load.Config) (rows []row) {
	for _, kilobytes := range []int{64, 250} {
		base.Body = kilobytes * 1000
		rows = append(rows,
			versus(3, fmt.Sprintf("%d KB, SendMessage, 15 clients", kilobytes), side{load: workload(base, "send", 15, 1)}, natsServer),
			versus(3, fmt.Sprintf("%d KB, loop, 15 clients", kilobytes), side{load: workload(base, "loop", 15, 1)}, natsServer))
	}
	return rows
}

// sustainedRow builds a backlog for long enough to include the compactions and stalls that short rounds miss.
// Each side needs about 10 GB of disk space.
func sustainedRow(base load.Config, smaller int) row {
	base.Duration = 2 * time.Minute / time.Duration(smaller)
	r := versus(3, "two minutes of batches of ten, 16 clients", side{load: workload(base, "send", 16, 10)}, natsServer)
	r.rounds = 1
	return r
}

// isSelfBaseline reports whether the named baseline is sqsd under a plainer workload, whose own figures the table omits.
func isSelfBaseline(name string) bool {
	return !slices.Contains([]string{nullServer, natsServer, oneClient}, name) &&
		slices.ContainsFunc(allRows(load.Default(), 1), func(r row) bool {
			return r.baselines[0].name == name
		})
}

// loopbackRows are the basic workloads without a delay between the nodes. natsload has no cycle mode.
func loopbackRows(nodes int, base, paced load.Config) []row {
	const label = "SendMessage, 1 client"
	single := versus(nodes, label, side{load: workload(base, "send", 1, 1)}, nullServer, natsServer)
	if nodes > 1 { // natsload does not find the leader, so its one client would be at a disadvantage
		single = versus(nodes, label, side{load: single.this.load, atLeader: true}, nullServer)
	}
	return []row{
		versus(nodes, "SendMessage, 64 clients", side{load: workload(base, "send", 64, 1)}, nullServer, natsServer),
		single,
		versus(nodes, "SendMessageBatch of ten, 16 clients", side{load: workload(base, "send", 16, 10)}, nullServer, natsServer),
		versus(nodes, "loop, 64 clients", side{load: workload(base, "loop", 64, 1)}, nullServer, natsServer),
		versus(nodes, "batches of ten sent, received and deleted, 16 clients each", side{load: workload(base, "cycle", 16, 10)}, nullServer),
		versus(nodes, "delivery to a receiver that waits", side{load: paced}, nullServer),
	}
}

// topicRows measure the copies that a topic stores per second. Ten times the subscriptions should cost ten times as much, and so leave that
// rate unchanged.
func topicRows(nodes int, base load.Config, smaller int) []row {
	onQueues := func(queues int, mode string, clients, batch int) load.Config {
		return with(workload(base, mode, clients, batch), func(c *load.Config) { c.Queues = queues })
	}
	many := max(20, 1000/smaller)
	return []row{
		compare(nodes, "PublishBatch of ten to 8 queues, 16 clients", side{load: onQueues(8, "publish", 16, 10)},
			side{name: "batches sent to them", load: onQueues(8, "send", 16, 10)}),
		unpublished(compare(nodes, fmt.Sprintf("Publish to %s queues, 2 clients", humanize.Comma(int64(many))),
			side{load: onQueues(many, "publish", 2, 1)},
			side{name: fmt.Sprintf("to %d queues", many/10), load: onQueues(many/10, "publish", 2, 1)})),
	}
}

// zoneRows measure three nodes that are a network apart. The client counts are multiples of three, so that it does not matter which node
// leads.
func zoneRows(base load.Config) []row {
	zones := func(mode string, clients, batch int) side {
		return side{load: workload(base, mode, clients, batch), roundTrip: 2 * time.Millisecond}
	}

	one, two := zones("send", 1, 1), zones("send", 2, 1)
	one.name = oneClient
	one.atLeader = true
	two.atLeader = true
	plain, deployed := zones("send", 63, 1), zones("send", 63, 1)
	plain.name = "zones alone"
	deployed.tls = true
	deployed.policy = "operator"

	return []row{
		{
			nodes: 3, label: "zones, latency of SendMessage, 2 clients at the leader",
			metric: load.MedianLatency, this: two, baselines: []side{one},
		},
		versus(3, "zones, SendMessage, 3 clients", zones("send", 3, 1), natsServer),
		versus(3, "zones, SendMessage, 15 clients", zones("send", 15, 1), natsServer),
		versus(3, "zones, SendMessage, 63 clients", zones("send", 63, 1), natsServer),
		versus(3, "zones, SendMessageBatch of ten, 15 clients", zones("send", 15, 10), natsServer),
		versus(3, "zones, loop, 15 clients", zones("loop", 15, 1), natsServer),
		compare(3, "as deployed, SendMessage, 63 clients", deployed, plain),
	}
}

// siteRows measure three nodes in distant data centres.
func siteRows(base load.Config) []row {
	sites := func(mode string, clients, batch int) side {
		return side{load: workload(base, mode, clients, batch), roundTrip: 30 * time.Millisecond}
	}
	return []row{
		versus(3, "sites, SendMessage, 3 clients", sites("send", 3, 1), natsServer),
		versus(3, "sites, SendMessage, 63 clients", sites("send", 63, 1), natsServer),
		versus(3, "sites, SendMessageBatch of ten, 63 clients", sites("send", 63, 10), natsServer),
		versus(3, "sites, loop, 63 clients", sites("loop", 63, 1), natsServer),
	}
}

// overheadRows measure the cost of TLS, authentication, authorization and overload on one node.
func overheadRows(send load.Config) []row {
	return []row{
		compare(1, "SendMessage, 64 clients, TLS", side{load: send, tls: true}, side{name: "plain HTTP", load: send}),
		compare(1, "SendMessage, 64 clients, signed", side{load: send, policy: "admin"}, side{name: "not signed", load: send}),
		unpublished(compare(1, "SendMessage, 64 clients, allowed by a policy", side{load: send, policy: "operator"},
			side{name: "signed as admin", load: send, policy: "admin"})),
		unpublished(compare(1, "SendMessage, 64 clients, with a role", side{load: send, policy: "operator", signsAs: withRole},
			side{name: "stored key", load: send, policy: "operator", signsAs: withStoredKey})),
		unpublished(compare(1, "SendMessage, 256 clients", side{load: workload(send, "send", 256, 1)}, side{name: "64 clients", load: send})),
	}
}

// scaleRows measure one node with many messages, groups, queues or receivers, which should not slow it down.
func scaleRows(loop, paced load.Config, smaller int) []row {
	backlog := 1_000_000 / smaller
	some := 100_000 / smaller
	many := 10_000 / smaller
	receivers := 4_000 / smaller // one client can have half of a node's connections

	fifo := func(groups int) load.Config {
		return with(loop, func(c *load.Config) { c.Queue, c.MessageGroups = "bench.fifo", groups })
	}
	queues := func(n int) load.Config { return with(loop, func(c *load.Config) { c.Queues = n }) }
	tenants := with(paced, func(c *load.Config) { c.MessageGroups = c.Clients })
	waiting := with(paced, func(c *load.Config) {
		// The warm-up lets all receivers connect. Their polls outlast the measurement, because they would all be renewed at once.
		c.Consumers = receivers
		c.Warmup += time.Second
		c.Wait = min(20*time.Second, (c.Warmup+c.Duration).Truncate(time.Second)+time.Second)
	})

	own := loop.Clients
	return []row{
		compare(1, "loop, FIFO, a message group for each client", side{load: fifo(own)}, side{name: "standard queue", load: loop}),
		unpublished(compare(1, fmt.Sprintf("loop, FIFO, %s messages in as many groups", humanize.Comma(int64(some))),
			side{load: fifo(some), filled: some},
			side{name: fmt.Sprintf("in %d groups", own), load: fifo(own), filled: some})),
		compare(1, fmt.Sprintf("loop behind %s messages", humanize.Comma(int64(backlog))), side{load: loop, filled: backlog},
			side{name: "empty queue", load: loop}),
		compare(1, fmt.Sprintf("loop on %s queues in turn", humanize.Comma(int64(many))), side{load: queues(many)},
			side{name: fmt.Sprintf("on %d queues", own), load: queues(own)}),
		compare(1, fmt.Sprintf("delivery to one of %s receivers that wait", humanize.Comma(int64(receivers))), side{load: waiting},
			side{name: fmt.Sprintf("one of %d", paced.Consumers), load: paced}),
		compare(1, fmt.Sprintf("delivery beside %s messages of another tenant", humanize.Comma(int64(some))), side{load: tenants, filled: some},
			side{name: "empty queue", load: paced}),
	}
}
