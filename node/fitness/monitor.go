package fitness

import (
	"context"
	"log/slog"
	"maps"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sqsd/node/task"
	"sqsd/node/topology"
)

const (
	// roundTicks is the least length of a round. A stall extends its round, so it counts once however long it is.
	roundTicks = 8
	// leastSamples is the fewest samples over which a node averages the lateness of its own timers. A stall that begins with a round is its
	// only sample, whereas peers that share the stall may average it with a round of punctual ones.
	leastSamples = roundTicks / 2
	// A node is slow after badRounds of its last windowRounds.
	badRounds, windowRounds = 4, 32
	// reportedRounds is how many rounds a report covers, the current one included. The rounds of different nodes are not aligned.
	reportedRounds = 4
	// reportTicks is the least interval between two reports to a peer.
	reportTicks = 2
	// outageTicks is the silence after which a peer counts as down, and the time in which all its shards fail over.
	outageTicks = 16
)

// Config configures a [Monitor].
type Config struct {
	Self    topology.NodeID
	Tick    time.Duration // raft's tick, from which all periods derive
	Elapsed func() time.Duration
	// CPUTime returns the processor time that the process has used. Only Run needs it and Logger.
	CPUTime func() time.Duration
	Logger  *slog.Logger
}

// Monitor holds a node's measurements and verdicts, for one incarnation. It is safe for concurrent use.
type Monitor struct {
	cfg  Config
	load [resources]atomic.Uint64 // of the current round

	mu        sync.Mutex
	rounds    [reportedRounds]readings          // the current one first
	samples   [2][resources]int                 // of the current round and the previous one
	trips     map[topology.NodeID]time.Duration // the shortest to each peer in the current round
	bad       uint32                            // one bit for each of the last windowRounds
	running   time.Duration                     // the clock of the probation; it advances by rounds, so that a stall is not healthy time
	cause     Resource
	probation probation
	peers     map[topology.NodeID]*peer
}

type peer struct {
	report         Report
	reported, told time.Duration // when its last report arrived, and when it was last sent one
	responded      time.Duration // when its last pong arrived
	votesUntil     time.Duration // until when it counts as a voter in one of this node's shards
	failed         time.Duration // when it last failed as a leader; 0 if never
	probation      probation     // for those failures
}

// New returns a monitor that regards all nodes as fit.
func New(cfg Config) *Monitor {
	return &Monitor{
		cfg: cfg, probation: probation{first: probationTicks * cfg.Tick},
		peers: map[topology.NodeID]*peer{}, trips: map[topology.NodeID]time.Duration{},
	}
}

func (m *Monitor) peer(id topology.NodeID) *peer {
	if m.peers[id] == nil {
		m.peers[id] = &peer{probation: probation{first: m.probation.first, tolerated: 1}}
	}
	return m.peers[id]
}

// Run measures the process's stalls and evaluates each round, until ctx ends.
func (m *Monitor) Run(ctx context.Context, rt task.Runtime) {
	for pause := m.cfg.Tick; ; {
		began, used := m.cfg.Elapsed(), m.cfg.CPUTime()
		for m.cfg.Elapsed()-began < roundTicks*m.cfg.Tick {
			// Steps of the golden ratio spread the pauses evenly, so that a periodic stall cannot hide between the samples.
			pause = (pause + 2*m.cfg.Tick*618/1000) % (2 * m.cfg.Tick)
			due := m.cfg.Elapsed() + pause
			if task.Sleep(ctx, rt, pause) != nil {
				return
			}
			m.NoteDelay(Process, m.cfg.Elapsed()-due)
		}
		m.NoteLoad(Process, int((m.cfg.CPUTime() - used).Microseconds()))
		m.endRound(m.cfg.Elapsed() - began)
	}
}

// NoteLoad records work of a resource, in the unit that [Resource] gives.
func (m *Monitor) NoteLoad(r Resource, amount int) { m.load[r].Add(uint64(amount)) }

// NoteDelay records one sample of a resource's delay.
func (m *Monitor) NoteDelay(r Resource, d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	d, delay := max(d, 1), &m.rounds[0][r].delay
	m.samples[0][r]++
	*delay += (d - *delay) / time.Duration(m.samples[0][r])
}

// endRound starts the next round, and logs a changed verdict. It does not log under the lock, which the event loops need.
func (m *Monitor) endRound(length time.Duration) {
	m.mu.Lock()
	for r := range resources {
		m.rounds[0][r].load = uint64(float64(m.load[r].Swap(0)) / length.Seconds())
	}
	was := m.isSlow()
	m.evaluate(m.cfg.Elapsed(), length)
	copy(m.rounds[1:], m.rounds[:])
	m.rounds[0] = readings{}
	m.samples = [2][resources]int{1: m.samples[0]}
	clear(m.trips)
	slow, cause, probation := m.isSlow(), m.cause, m.probation.length()
	m.mu.Unlock()
	switch {
	case slow && !was:
		m.cfg.Logger.Warn("this node is much slower than its peers, so it transfers its leadership; run sqsd doctor",
			"cause", cause.String(), "probation", probation)
	case was && !slow:
		m.cfg.Logger.Info("this node is no longer slow, and may lead again")
	}
}

// evaluate updates the verdict with the round before the one that ends now: by now, the peers have reported a stall that they shared.
func (m *Monitor) evaluate(now, length time.Duration) {
	own := m.worst()
	for r := range resources {
		own[r].delay = m.rounds[1][r].delay
	}
	if n := m.samples[1][Process]; n < leastSamples {
		own[Process].delay = own[Process].delay * time.Duration(n) / leastSamples
	}

	m.running += roundTicks * m.cfg.Tick
	m.bad <<= 1
	if cause, found := m.slowResource(&own, now-length-roundTicks*m.cfg.Tick); found {
		if m.bad |= 1; bits.OnesCount32(m.bad) >= badRounds {
			m.cause = cause
			m.probation.impose(m.running)
		}
	}
}

func (m *Monitor) isSlow() bool { return m.probation.covers(m.running) }

// slowResource finds a resource that lags behind most of the peers that have reported on it since the given time.
func (m *Monitor) slowResource(own *readings, since time.Duration) (Resource, bool) {
	for r := range resources {
		compared, faster := 0, 0
		for _, p := range m.peers { // order: sums commute
			if p.reported < since || p.report.worst[r].delay == 0 {
				continue
			}
			compared++
			if own.lagsBehind(&p.report.worst, r) {
				faster++
			}
		}
		if 2*faster > compared {
			return r, true
		}
	}
	return 0, false
}

func (m *Monitor) worst() (worst readings) {
	for _, round := range m.rounds {
		for r, got := range round {
			worst[r] = reading{max(worst[r].delay, got.delay), max(worst[r].load, got.load)}
		}
	}
	return worst
}

// ReportFor returns the report to send to a peer, or nil if the peer has just been sent one.
func (m *Monitor) ReportFor(id topology.NodeID) *Report {
	m.mu.Lock()
	defer m.mu.Unlock()
	p, now := m.peer(id), m.cfg.Elapsed()
	if now-p.told < reportTicks*m.cfg.Tick {
		return nil
	}
	p.told = now
	return &Report{Slow: m.isSlow(), Cause: m.cause, worst: m.worst()}
}

// NoteReport records a peer's report.
func (m *Monitor) NoteReport(id topology.NodeID, r Report) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.peer(id)
	p.report, p.reported = r, m.cfg.Elapsed()
}

// NoteFellowVoter records that this node and a peer vote in the same shard. Each such replica repeats that at every tick.
func (m *Monitor) NoteFellowVoter(id topology.NodeID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.peer(id).votesUntil = m.cfg.Elapsed() + outageTicks*m.cfg.Tick
}

// NotePong records a peer's response to a ping. Downtime does not count toward a probation, so the end of an outage restarts it.
func (m *Monitor) NotePong(id topology.NodeID, trip time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p, now := m.peer(id), m.cfg.Elapsed()
	if p.probation.covers(p.responded) && now-p.responded > outageTicks*m.cfg.Tick {
		p.probation.restart(now)
	}
	p.responded = now
	if now >= p.votesUntil {
		return // no commit of this node waits for that link
	}
	if trip = max(trip, 1); m.trips[id] == 0 || trip < m.trips[id] {
		m.trips[id] = trip
		m.rounds[0][Network].delay = m.quorumTrip()
	}
}

// quorumTrip returns the round trip that a commit would take: to the farthest of the nearest peers that form a majority with this node.
func (m *Monitor) quorumTrip() time.Duration {
	trips := slices.Sorted(maps.Values(m.trips))
	return trips[topology.Quorum(len(trips)+1)-2]
}

// NoteFailover records that a shard has replaced a leader that had exited or was silent. The failovers of one outage count once.
func (m *Monitor) NoteFailover(id topology.NodeID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p, now := m.peer(id), m.cfg.Elapsed()
	hasRecovered := p.responded > p.failed && now-p.failed > outageTicks*m.cfg.Tick
	if p.failed == 0 || hasRecovered {
		p.failed = now
		p.probation.impose(now)
	}
}

// IsUnstable reports whether a peer is on probation because it has failed repeatedly as a leader.
func (m *Monitor) IsUnstable(id topology.NodeID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.peers[id]
	return p != nil && p.probation.length() > 0 && p.probation.covers(p.responded)
}

// IsSlow reports whether this node or a peer has declared itself slow.
func (m *Monitor) IsSlow(id topology.NodeID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if id == m.cfg.Self && m.isSlow() {
		return true
	}
	return m.reportsSlow(m.peers[id])
}

// reportsSlow lets a report outlast the peer's stalls, but not its removal.
func (m *Monitor) reportsSlow(p *peer) bool {
	return p != nil && p.report.Slow && m.cfg.Elapsed()-p.reported < windowRounds*roundTicks*m.cfg.Tick
}

// SlowNodes returns the nodes for which IsSlow is true, each with the name of its slow [Resource].
func (m *Monitor) SlowNodes() map[topology.NodeID]string {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := map[topology.NodeID]string{}
	if m.isSlow() {
		all[m.cfg.Self] = m.cause.String()
	}
	for id, p := range m.peers { // order: fills a map
		if m.reportsSlow(p) {
			all[id] = p.report.Cause.String()
		}
	}
	return all
}
