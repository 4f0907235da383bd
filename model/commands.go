package model

import "sqsd/wire"

// Tick is the internal command that advances the replicated time and does nothing else.
type Tick struct{ wire.Caller }

func (*Tick) Action() string { return "Tick" }

func (*Tick) Queue() string { return "" }

// Release is the internal command that makes deliveries visible again which never reached their client. Old handles have no
// effect.
type Release struct {
	wire.Caller
	QueueName string
	Handles   []string
}

func (*Release) Action() string { return "Release" }

func (r *Release) Queue() string { return r.QueueName }

// A message moves to a queue of another shard in three steps. A command takes it out of its queue. An [Accept] in the other shard
// adds it there, or refuses it. A [Settle] in the first shard ends the move, or puts the message back. Meanwhile it is in no
// queue, but it still holds up its message group in a FIFO queue.

// Accept is the internal command that gives moves to the shard of their targets. Moves that it has seen before have no effect.
type Accept struct {
	wire.Caller
	From  uint32 // shard
	First uint64 // number of the first move; they are counted from 0 for each pair of shards
	Moves []Move
}

func (*Accept) Action() string { return "Accept" }

func (*Accept) Queue() string { return "" }

// Move is a message on its way to a queue of another shard.
type Move struct {
	Source, Target string // queue names
	MessageID      string // in the source
	Redriven       bool   // a task moves it: it is a new message in the target
}

// Outcomes is the answer to an [Accept]: what became of all moves from number First on.
type Outcomes struct {
	First    uint64
	Accepted []bool
}

// Settle is the internal command that ends moves in the shard that they come from. A refused message comes back. Settling again
// has no effect.
type Settle struct {
	wire.Caller
	To       uint32
	First    uint64
	Accepted []bool
}

func (*Settle) Action() string { return "Settle" }

func (*Settle) Queue() string { return "" }

// A queue may go to a later shard, with everything that was ever true of it. After a [Copy] it goes on as ever. It stands still from a
// [Leave]
// on, and goes on in the new shard when its last part has arrived there. Until a [Left] requests for it must wait, and then they are
// made in
// the new shard.

// Split is the internal command that says how many shards there are.
type Split struct {
	wire.Caller
	Shards uint32
	Leave  bool // queues that belong to later shards are to go there
}

func (*Split) Action() string { return "Split" }

func (*Split) Queue() string { return "" }

// Copy is the internal command that begins to copy a queue, if it belongs to a later shard and no other one is leaving.
type Copy struct {
	wire.Caller
	Name string
}

func (*Copy) Action() string { return "Copy" }

func (*Copy) Queue() string { return "" }

// Leave is the internal command that makes that queue stand still. It may be refused.
type Leave struct{ wire.Caller }

func (*Leave) Action() string { return "Leave" }

func (*Leave) Queue() string { return "" }

// Arrive is the internal command that brings the last part of a queue to its new shard. Parents count the queues that leave them.
type Arrive struct {
	wire.Caller
	Number uint64
}

func (*Arrive) Action() string { return "Arrive" }

func (*Arrive) Queue() string { return "" }

// Came is the answer to it: the number of the latest queue that is complete.
type Came struct{ Number uint64 }

// Left is the internal command that ends the leave of a queue.
type Left struct {
	wire.Caller
	Number uint64
}

func (*Left) Action() string { return "Left" }

func (*Left) Queue() string { return "" }

// Elsewhere is the answer to a request whose queue has left, or is leaving. It has had no effect.
type Elsewhere struct{}
