package queue

import (
	"sqsd/node/codec"
	"sqsd/wire"
)

const second wire.Time = 1000

// never is later than every time.
const never wire.Time = 1<<63 - 1

// Stamp holds the nondeterministic inputs of a log entry. The leader chooses them when it proposes the entry.
type Stamp struct {
	// Time is the leader's clock. The machine's time never goes back: an older stamp counts as the time already reached.
	Time wire.Time
	// Seed feeds the generator that message ids, incarnations and receipt tokens are drawn from.
	Seed [16]byte
	// Limits are the leader's settings that commands depend on, so that all replicas use the same.
	Limits Limits
	// Barrier is the number of the latest barrier that the leader knows, see barrier.go.
	Barrier uint64
	// Format is that of the entry: an older one keeps the results that it had. The entry begins with it, so it is not encoded here.
	Format byte
	// Namespace, unless it is zero, becomes the shard's namespace. It is encoded in the entry's header, from format 4.
	Namespace Namespace
}

// key is the seed as the generator wants it.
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
	// DueBatch is how many time-driven transitions an entry makes before its time stops; what is due in the same
	// millisecond still happens.
	DueBatch int
}

// DefaultLimits are AWS's values.
func DefaultLimits() Limits { return usualLimits }

// usualLimits are left out of stamps. They are part of the format: they must never change, whatever becomes of
// DefaultLimits.
var usualLimits = Limits{DeletedQueueWindow: 60_000, PurgeWindow: 60_000, MaxInFlight: 120_000, DueBatch: 4096}

// Code implements codec.Record.
func (s *Stamp) Code(c *codec.Coder) {
	c.Time(&s.Time)
	c.Fixed(s.Seed[:])
	c.Uint(&s.Barrier)
	usual := s.Limits == usualLimits
	if c.Bool(&usual); usual {
		if c.Reading() {
			s.Limits = usualLimits
		}
		return
	}
	if s.Limits.code(c); s.Limits == usualLimits {
		c.Fail(codec.ErrNumber)
	}
}

func (l *Limits) code(c *codec.Coder) {
	c.Int(&l.DeletedQueueWindow)
	c.Int(&l.PurgeWindow)
	for _, n := range [...]*int{&l.MaxInFlight, &l.DueBatch} {
		v := int64(*n)
		if c.Int(&v); c.Reading() {
			*n = int(v)
		}
	}
}

// advance moves the clock towards the time of an entry, and does what is due on the way, in order of time. After
// Limits.DueBatch transitions it stops where they were due.
func (m *Machine) advance(target wire.Time) {
	defer m.stepBehind(m.now)
	happened := 0
	for m.err == nil {
		if m.timers.len() == 0 || m.timers.min().due > target {
			m.now = max(m.now, target)
			return
		}
		q := m.timers.min()
		if q.due > m.now && happened >= max(1, m.limits.DueBatch) {
			m.probe(probeTimeStopped)
			return
		}
		m.now = max(m.now, q.due)
		happened += m.endTimeouts(q) + m.step(q) + m.runTask(q) + m.sweepDedupRecords(q, target)
		m.touch(q)
	}
}

// NextDue is the earliest time at which a timer ends.
func (m *Machine) NextDue() (wire.Time, bool) {
	if m.timers.len() == 0 || m.timers.min().due == never {
		return 0, false
	}
	return m.timers.min().due, true
}

// TickCommand only advances time. The leader proposes it when something is due and there is no other command.
type TickCommand struct{ wire.Caller }

// Action names the command in traces.
func (*TickCommand) Action() string { return "Tick" }

// Resource implements wire.Request.
func (*TickCommand) Resource() wire.Resource { return wire.Resource{} }

func (m *Machine) tick(*TickCommand) Result { return done() }
