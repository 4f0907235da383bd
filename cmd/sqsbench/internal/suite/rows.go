package suite

import (
	"fmt"
	"slices"

	"sqsd/cmd/sqsbench/internal/load"
)

// row compares sqsd (this) with a baseline (that). Its load label is a key: -only matches it, and results files store it.
type row struct {
	nodes      int
	load       string
	this, that side
}

// side is a server and its workload.
type side struct {
	name    string // empty for the sqsd under test; nullServer and natsServer select those servers
	program string // another build of sqsd, or empty
	load    load.Config
	filled  int    // messages in the queue before the run
	policy  string // of the user that signs all requests; empty for unsigned requests
}

const nullServer, natsServer = "null server", "NATS JetStream"

// with returns a modified copy of cfg.
func with(cfg load.Config, change func(*load.Config)) load.Config {
	change(&cfg)
	return cfg
}

// allRows lists the suite. Backlogs and queue counts are divided by smaller, which is 1 except in a quick run.
func allRows(base load.Config, smaller int) []row {
	loop := with(base, func(c *load.Config) { c.Clients = 64 })
	send := with(base, func(c *load.Config) { c.Mode, c.Clients = "send", 64 })
	// A rate so low that receivers wait.
	paced := with(base, func(c *load.Config) { c.Mode, c.Rate = "cycle", 10 })
	var rows []row
	for _, nodes := range []int{1, 3} {
		for _, l := range []struct {
			name string
			load load.Config
		}{
			{"SendMessage, 64 clients", send},
			{"SendMessage, 1 client", with(send, func(c *load.Config) { c.Clients = 1 })},
			{"SendMessageBatch of ten, 16 clients", with(base, func(c *load.Config) { c.Mode, c.Batch = "send", 10 })},
			{"loop, 64 clients", loop},
			{"batches of ten sent, received and deleted, 16 clients each", with(base, func(c *load.Config) { c.Mode, c.Batch = "cycle", 10 })},
			{"delivery to a receiver that waits", paced},
		} {
			rows = append(rows, row{nodes, l.name, side{load: l.load}, side{name: nullServer, load: l.load}})
			if l.load.Mode != "cycle" { // natsload has no such mode
				rows = append(rows, row{nodes, l.name, side{load: l.load}, side{name: natsServer, load: l.load}})
			}
		}
	}
	return slices.Concat(rows, overheadRows(send), scaleRows(loop, paced, smaller))
}

// isSelfBaseline reports whether the named baseline is the sqsd under test itself, under a plainer workload.
func isSelfBaseline(name string) bool {
	return name != nullServer && name != natsServer &&
		slices.ContainsFunc(allRows(load.Default(), 1), func(r row) bool { return r.that.name == name })
}

// overheadRows measure the cost of authentication, authorization and overload on one node.
func overheadRows(send load.Config) []row {
	return []row{
		{1, "SendMessage, 64 clients, signed", side{load: send, policy: "admin"}, side{name: "not signed", load: send}},
		{1, "SendMessage, 64 clients, allowed by a policy", side{load: send, policy: "operator"},
			side{name: "signed as admin", load: send, policy: "admin"}},
		{1, "SendMessage, 256 clients", side{load: with(send, func(c *load.Config) { c.Clients = 256 })}, side{name: "64 clients", load: send}},
	}
}

// scaleRows measure one node with many messages, groups, queues or receivers, which should not slow it down.
func scaleRows(loop, paced load.Config, smaller int) []row {
	backlog, some, many := 1_000_000/smaller, 100_000/smaller, 10_000/smaller
	receivers := 4_000 / smaller // one client can have half of a node's connections
	fifo := func(groups int) load.Config {
		return with(loop, func(c *load.Config) { c.Queue, c.MessageGroups = "bench.fifo", groups })
	}
	queues := func(n int) load.Config { return with(loop, func(c *load.Config) { c.Queues = n }) }
	tenants := with(paced, func(c *load.Config) { c.MessageGroups = c.Clients })
	waiting := with(paced, func(c *load.Config) { c.Consumers, c.Wait = receivers, 5*c.Wait })
	own := loop.Clients
	return []row{
		{1, "loop, FIFO, a message group for each client", side{load: fifo(own)}, side{name: "standard queue", load: loop}},
		{1, fmt.Sprintf("loop, FIFO, %s messages in as many groups", load.Thousands(some)), side{load: fifo(some), filled: some},
			side{name: fmt.Sprintf("in %d groups", own), load: fifo(own), filled: some}},
		{1, fmt.Sprintf("loop behind %s messages", load.Thousands(backlog)), side{load: loop, filled: backlog},
			side{name: "empty queue", load: loop}},
		{1, fmt.Sprintf("loop on %s queues in turn", load.Thousands(many)), side{load: queues(many)},
			side{name: fmt.Sprintf("on %d queues", own), load: queues(own)}},
		{1, fmt.Sprintf("delivery to one of %s receivers that wait", load.Thousands(receivers)), side{load: waiting},
			side{name: fmt.Sprintf("one of %d", paced.Consumers), load: paced}},
		{1, fmt.Sprintf("delivery beside %s messages of another tenant", load.Thousands(some)), side{load: tenants, filled: some},
			side{name: "empty queue", load: paced}},
	}
}
