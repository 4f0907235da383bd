package queue

import "sqsd/wire"

// A backup is a consistent snapshot of all shards (the algorithm of Lai and Yang): a message in transfer is in the source queue, the
// target queue or the outbox, and is never duplicated or missing. Barriers are numbered. Every log entry carries the latest barrier that
// its leader knows, and so does every message between shards. A shard's snapshot at a barrier is its state before the first entry with
// that number or a higher one. Whatever a shard does after a barrier therefore reaches other shards only after they have passed it too.

// Cut returns the number of the latest barrier that the machine has passed, or 0 if there was none.
func (m *Machine) Cut() uint64 { return m.barrier }

// CutCommand makes the shard pass a barrier. The number is recorded in the entry's stamp; the command has no other effect.
type CutCommand struct {
	wire.Caller
	Number uint64
}

// Action names the command in traces.
func (*CutCommand) Action() string { return "Cut" }

// Queue implements wire.Request.
func (*CutCommand) Queue() string { return "" }

func (m *Machine) passBarrier(*CutCommand) Result { return done() }

// CutOf returns the latest barrier that the sender of a command had passed. The entry that carries the command must have this number or
// a higher one.
func CutOf(req wire.Request) uint64 {
	switch c := req.(type) {
	case *CutCommand:
		return c.Number
	case *AcceptCommand:
		return c.Cut
	case *SettleCommand:
		return c.Cut
	case *ArriveCommand:
		return c.Cut
	case *LeftCommand:
		return c.Cut
	}
	return 0
}
