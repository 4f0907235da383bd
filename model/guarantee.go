package model

// Guarantee identifies one of the guarantees in docs/reference/guarantees.md.
type Guarantee string

// The guarantees that a history can show to be violated.
const (
	Durable            Guarantee = "G1"
	ExclusiveDelivery  Guarantee = "G2"
	FinalDelete        Guarantee = "G3"
	StaleHandles       Guarantee = "G4"
	AtMostOnce         Guarantee = "G5"
	AtomicPurge        Guarantee = "G6"
	AtomicMoves        Guarantee = "G7"
	Linearizable       Guarantee = "G8"
	PromptDelivery     Guarantee = "G9"
	Live               Guarantee = "G10"
	MonotonicTime      Guarantee = "G11"
	NoSilentCorruption Guarantee = "G12"
	FanOut             Guarantee = "G13"
	GracefulOverload   Guarantee = "G14"
	OneBadNode         Guarantee = "G15"
)

// guarantees summarizes docs/reference/guarantees.md for failure reports.
var guarantees = map[Guarantee]struct{ name, statement string }{
	Durable: {"durability",
		"An acknowledged send survives kill -9, power loss and the loss of a minority of nodes."},
	ExclusiveDelivery: {"exclusive delivery",
		"While a delivery's visibility timeout runs, no other receive returns that message."},
	FinalDelete: {"final delete",
		"After an acknowledged delete with the current receipt handle, the message is never delivered again."},
	StaleHandles: {"stale handles are harmless",
		"A receipt handle from an earlier delivery, an earlier queue of the same name or another queue never affects a message."},
	AtMostOnce: {"FIFO order, at-most-once execution",
		"A request is executed at most once. A FIFO queue delivers each group in order and stores a deduplication ID once."},
	AtomicPurge: {"atomic purge and queue deletion",
		"A purge or queue deletion takes effect at one instant: nothing sent earlier is received later, and nothing sent later is lost."},
	AtomicMoves: {"atomic moves",
		"A message that moves between queues is never lost, duplicated or visible in both."},
	Linearizable: {"linearizability",
		"Every operation takes effect at one instant between request and response, and message counters are exact."},
	PromptDelivery: {"prompt delivery",
		"A long poll returns within milliseconds of a message becoming available, in arrival order."},
	Live: {"liveness",
		"Requests complete while a quorum can communicate, and within a bounded time after the last fault heals."},
	MonotonicTime: {"monotonic time",
		"Delays, timeouts and retention use replicated time, which never goes backwards."},
	NoSilentCorruption: {"no silent corruption",
		"Corrupt data is detected and never served."},
	FanOut: {"exactly-once fan-out",
		"An acknowledged Publish reaches the queue of every matching subscription exactly once, in publishing order."},
	GracefulOverload: {"graceful overload",
		"Load alone never makes an outcome unknown, hides a message, causes an election, exceeds the memory budget or starves a light queue."},
	OneBadNode: {"one bad node",
		"The files, clock or settings of one node of three never lose an acknowledged message or grant access that the policies deny."},
}

// Name returns the title of the guarantee, or "" if there is no such guarantee.
func (p Guarantee) Name() string { return guarantees[p].name }

// Statement returns a summary of the guarantee.
func (p Guarantee) Statement() string { return guarantees[p].statement }
