package model

// Promise identifies one of the guarantees in docs/guarantees.md.
type Promise string

// The guarantees that a history can show to be violated.
const (
	Durable       Promise = "G1"
	OneHolder     Promise = "G2"
	FinalDelete   Promise = "G3"
	StaleHandles  Promise = "G4"
	OneEffect     Promise = "G5"
	Incarnations  Promise = "G6"
	OnePlace      Promise = "G7"
	Linearizable  Promise = "G8"
	Prompt        Promise = "G9"
	Live          Promise = "G10"
	ReplicatedNow Promise = "G11"
	NothingSilent Promise = "G12"
)

// guarantees summarizes docs/guarantees.md for failure reports.
var guarantees = map[Promise]struct{ name, statement string }{
	Durable: {"durability",
		"An acknowledged send survives kill -9, power loss and the loss of a minority of nodes."},
	OneHolder: {"exclusive delivery",
		"While a delivery's visibility timeout runs, no other receive returns that message."},
	FinalDelete: {"final delete",
		"After an acknowledged delete with the current receipt handle, the message is never delivered again."},
	StaleHandles: {"stale handles are harmless",
		"A receipt handle from an earlier delivery, an earlier queue of the same name or another queue never affects a message."},
	OneEffect: {"FIFO order, at-most-once execution",
		"A request is executed at most once. A FIFO queue delivers each group in order and stores a deduplication ID once."},
	Incarnations: {"atomic purge and queue deletion",
		"A purge or queue deletion takes effect at one instant: nothing sent earlier is received later, and nothing sent later is lost."},
	OnePlace: {"atomic moves",
		"A message that moves between queues is never lost, duplicated or visible in both."},
	Linearizable: {"linearizability",
		"Every operation takes effect at one instant between request and response, and message counters are exact."},
	Prompt: {"prompt delivery",
		"A long poll returns within milliseconds of a message becoming available, in arrival order."},
	Live: {"liveness",
		"Requests complete while a quorum can communicate, and within a bounded time after the last fault heals."},
	ReplicatedNow: {"monotonic time",
		"Delays, timeouts and retention use replicated time, which never goes backwards."},
	NothingSilent: {"no silent corruption",
		"Corrupt data is detected and never served."},
}

// Name returns the title of the guarantee, or "" if there is no such guarantee.
func (p Promise) Name() string { return guarantees[p].name }

// Statement returns a summary of the guarantee.
func (p Promise) Statement() string { return guarantees[p].statement }
