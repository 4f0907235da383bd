package suite

import (
	"fmt"
	"slices"

	"sqsd/cmd/sqsbench/internal/load"
)

// row is a load on sqsd, and what it is held against.
type row struct {
	nodes      int
	load       string
	this, that side
}

// side is a server with a load for it.
type side struct {
	name    string // empty for sqsd itself
	null    bool   // the null server; else it is sqsd
	program string // another build of sqsd, or empty
	load    load.Config
	filled  int    // messages that are in the queue before
	policy  string // of the user who signs all calls of sqsd; empty if nobody signs
}

// with is a load with a change.
func with(cfg load.Config, change func(*load.Config)) load.Config {
	change(&cfg)
	return cfg
}

// allRows are those of the page. Sizes are divided by a number, which is 1 but for a trial.
func allRows(base load.Config, smaller int) []row {
	loop := with(base, func(c *load.Config) { c.Clients = 64 })
	send := with(base, func(c *load.Config) { c.Mode, c.Clients = "send", 64 })
	// So few messages that receivers wait for them.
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
			rows = append(rows, row{nodes, l.name, side{load: l.load}, side{name: "null server", null: true, load: l.load}})
		}
	}
	return slices.Concat(rows, guardedRows(send), flatRows(loop, paced, smaller))
}

// guardedRows hold one node of sqsd against itself, with and without what keeps it safe.
func guardedRows(send load.Config) []row {
	return []row{
		{1, "SendMessage, 64 clients, signed", side{load: send, policy: "admin"}, side{name: "not signed", load: send}},
		{1, "SendMessage, 64 clients, allowed by a policy", side{load: send, policy: "operator"},
			side{name: "no policy asked", load: send, policy: "admin"}},
		{1, "SendMessage, 256 clients", side{load: with(send, func(c *load.Config) { c.Clients = 256 })}, side{name: "64 clients", load: send}},
	}
}

// flatRows hold one node of sqsd against itself, with and without what should make no difference.
func flatRows(loop, paced load.Config, smaller int) []row {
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
