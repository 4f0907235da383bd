package queue

import (
	"sqsd/node/codec"
	"sqsd/wire"
)

const second wire.Time = 1000

// never is later than every time.
const never = wire.Forever

// Stamp holds the nondeterministic inputs of a log entry. The leader chooses them when it proposes the entry.
type Stamp struct {
	// Time is the leader's clock. The machine's time never goes back: an older stamp counts as the time already reached.
	Time wire.Time
	// Seed seeds the generator of message IDs, queue nonces and receipt tokens.
	Seed [16]byte
	// Limits are the leader's settings that affect commands. Logging them makes all replicas use the same values.
	Limits Limits
	// Barrier is the number of the latest barrier that the leader knows, see backup_barrier.go.
	Barrier uint64
	// Format is the entry's data format, which selects the rules by which it is applied. It is encoded as the entry's
	// first byte, not as part of the stamp.
	Format byte
	// Namespace, unless it is zero, becomes the shard's namespace. It is encoded in the entry's header, from format 4.
	Namespace Namespace
	// ExpiryDeferral, unless it is nil, becomes the shard's expiry deferral. It is encoded in the entry's header, from format 6.
	ExpiryDeferral *ExpiryDeferral
	// NextTaskStep is the earliest time of a move task's next step, if the task takes one in this entry. It is 0 unless the leader's disk
	// is busy. It is encoded in the entry's header, from format 10.
	NextTaskStep wire.Time
}

// key returns the seed, zero-padded to a ChaCha8 key.
func (s *Stamp) key() (key [32]byte) {
	copy(key[:], s.Seed[:])
	return key
}

// Limits are settings that change what commands do.
type Limits struct {
	// DeletedQueueWindow is how long a deleted queue's name stays unavailable, in ms; 0 allows it at once. AWS: 60 s.
	DeletedQueueWindow int64
	// PurgeWindow is how long after a purge the next one is rejected, in ms; 0 allows it at once. AWS: 60 s.
	PurgeWindow int64
	// MaxInFlight is how many messages of a queue may be in flight. AWS: about 120,000.
	MaxInFlight int
	// DueBatch is how many due messages an entry handles on time. The rest follow in steps; see machine_step.go.
	DueBatch int
}

// DefaultLimits returns the limits that AWS uses.
func DefaultLimits() Limits { return implicitLimits }

// implicitLimits are the limits of a stamp that encodes none. They are part of the data format and must never change,
// even if DefaultLimits does.
var implicitLimits = Limits{DeletedQueueWindow: 60_000, PurgeWindow: 60_000, MaxInFlight: 120_000, DueBatch: 4096}

// Code implements codec.Record.
func (s *Stamp) Code(c *codec.Coder) {
	c.Time(&s.Time)
	c.Fixed(s.Seed[:])
	c.Uint(&s.Barrier)

	implicit := s.Limits == implicitLimits
	c.Bool(&implicit)
	if implicit {
		if c.Reading() {
			s.Limits = implicitLimits
		}
		return
	}
	s.Limits.code(c)
	if s.Limits == implicitLimits {
		c.Fail(codec.ErrNumber)
	}
}

func (l *Limits) code(c *codec.Coder) {
	c.Int(&l.DeletedQueueWindow)
	c.Int(&l.PurgeWindow)
	for _, n := range [...]*int{&l.MaxInFlight, &l.DueBatch} {
		v := int64(*n)
		c.Int(&v)
		if c.Reading() {
			*n = int(v)
		}
	}
}

// NextDue returns when the next timer fires, if any is set.
func (m *Machine) NextDue() (wire.Time, bool) {
	if m.timers.Len() == 0 {
		return 0, false
	}
	if due := min(m.timers.Min().due, max(m.sweeps.Min().sweepDue, m.nextStep())); due != never {
		return due, true
	}
	return 0, false
}

// TickCommand only advances time. The leader proposes it when something is due and there is no other command.
type TickCommand struct{ wire.Caller }

// Action names the command in traces.
func (*TickCommand) Action() string { return "Tick" }

// Resource implements wire.Request.
func (*TickCommand) Resource() wire.Resource { return wire.Resource{} }

func (m *Machine) tick(*TickCommand) Result { return done() }
