package queue

import "sqsd/wire"

// A backup is a consistent snapshot of all shards (the algorithm of Lai and Yang): a message in transfer is in the source queue, the
// target queue or the outbox, and is never duplicated or missing. Barriers are numbered. Every log entry carries the latest barrier that
// its leader knows, and so does every message between shards. A shard's snapshot at a barrier is its state before the first entry with
// that number or a higher one. Whatever a shard does after a barrier therefore reaches other shards only after they have passed it too.

// Barrier returns the number of the latest barrier that the machine has passed, or 0 if there was none.
func (m *Machine) Barrier() uint64 { return m.barrier }

// BarrierCommand makes the shard pass a barrier. The number is recorded in the entry's stamp; the command has no other effect.
type BarrierCommand struct {
	wire.Caller
	Number uint64
}

// Action names the command in traces.
func (*BarrierCommand) Action() string { return "Cut" }

// Resource implements wire.Request.
func (*BarrierCommand) Resource() wire.Resource { return wire.Resource{} }

func (m *Machine) passBarrier(*BarrierCommand) Result { return done() }

// BarrierOf returns the latest barrier that the sender of a command had passed. The entry that carries the command must have this number or
// a higher one.
func BarrierOf(req wire.Request) uint64 {
	switch c := req.(type) {
	case *BarrierCommand:
		return c.Number
	case *AcceptCommand:
		return c.Barrier
	case *SettleCommand:
		return c.Barrier
	case *IngestCommand:
		return c.Barrier
	case *CutoverCommand:
		return c.Barrier
	}
	return 0
}
