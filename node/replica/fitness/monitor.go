package fitness

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sqsd/node/task"
	"sqsd/node/topology"
)

const (
	// roundTicks is the least length of a measurement round. A stall extends its round, so it counts once however long it is.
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
	// ZoneOf returns a node's zone, or "". InLeaderZone reports whether that is a leader zone. Both must not block, and may be nil.
	ZoneOf       func(topology.NodeID) string
	InLeaderZone func(topology.NodeID) bool
}

// Monitor holds a node's measurements and verdicts, for one incarnation. It is safe for concurrent use.
type Monitor struct {
	cfg  Config
	load [resources]atomic.Uint64 // of the current round

	mu            sync.Mutex
	rounds        [reportedRounds]readings          // the current one first
	samples       [2][resources]int                 // of the current round and the previous one
	trips         map[topology.NodeID]time.Duration // the shortest to each peer in the current round
	earlierTrips  map[topology.NodeID]time.Duration // the same for the previous round
	running       time.Duration                     // the clock of the probation; it advances by rounds, so that a stall is not healthy time
	slow, distant verdict
	cause         Resource // of the verdict slow
	stall         stall
	peers         map[topology.NodeID]*peer
}

type peer struct {
	report         Report
	reported, told time.Duration // when its last report arrived, and when it was last sent one
	responded      time.Duration // when its last pong arrived
	shortestTrip   time.Duration // since this node started; 0 before the first pong
	recentTrips    recentTrips   // see ShortestTrip
	networkDoubt   time.Duration // see noteNetworkVerdict
	votesUntil     time.Duration // until when it counts as a voter in one of this node's shards
	failed         time.Duration // when it last failed as a leader; 0 if never
	probation      probation     // for those failures
}

// New returns a monitor that regards all nodes as fit.
func New(cfg Config) *Monitor {
	if cfg.ZoneOf == nil {
		cfg.ZoneOf = func(topology.NodeID) string { return "" }
	}
	if cfg.InLeaderZone == nil {
		cfg.InLeaderZone = func(topology.NodeID) bool { return false }
	}

	fit := verdict{probation: probation{first: probationTicks * cfg.Tick}}
	return &Monitor{
		cfg: cfg, slow: fit, distant: fit,
		peers: map[topology.NodeID]*peer{}, trips: map[topology.NodeID]time.Duration{},
	}
}

func (m *Monitor) peer(id topology.NodeID) *peer {
	if m.peers[id] == nil {
		m.peers[id] = &peer{probation: probation{first: m.slow.first, tolerated: 1}}
	}
	return m.peers[id]
}

// Run measures the process's stalls and evaluates each round, until ctx ends.
func (m *Monitor) Run(ctx context.Context, rt task.Runtime) {
	for pause := m.cfg.Tick; ; {
		began := m.cfg.Elapsed()
		used := m.cfg.CPUTime()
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
	d = max(d, 1)
	delay := &m.rounds[0][r].delay
	m.samples[0][r]++
	*delay += (d - *delay) / time.Duration(m.samples[0][r])
}

// endRound starts the next round, and logs a changed verdict. It does not log under the lock, which the event loops need.
func (m *Monitor) endRound(length time.Duration) {
	m.mu.Lock()
	for r := range resources {
		m.rounds[0][r].load = uint64(float64(m.load[r].Swap(0)) / length.Seconds())
	}

	m.readNetwork(nil)

	was := m.isSlow()
	wasDistant := m.isDistant()
	m.evaluate(m.cfg.Elapsed(), length)
	copy(m.rounds[1:], m.rounds[:])
	m.rounds[0] = readings{}
	m.samples = [2][resources]int{1: m.samples[0]}
	m.earlierTrips = m.trips
	m.trips = map[topology.NodeID]time.Duration{}
	slow := m.isSlow()
	cause := m.cause
	probation := m.slow.length()
	distant := m.isDistant()
	m.mu.Unlock()

	if distant && !wasDistant {
		m.cfg.Logger.Info("this node's zone is far from the others, so it transfers its leadership")
	}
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
	since := now - length - roundTicks*m.cfg.Tick
	isFar, explained := m.judgeDistance(since)
	m.distant.noteRound(isFar && explained > 0, m.running)

	cause, found := m.slowResource(&own, explained, since)
	if !found && isFar && explained == 0 {
		cause = Network
		found = true
	}
	if m.slow.noteRound(found, m.running) {
		m.cause = cause
	}
}

func (m *Monitor) isSlow() bool { return m.slow.covers(m.running) }

// slowResource finds a resource that lags behind most peers. A round trip of the given distance is usual for this node.
func (m *Monitor) slowResource(own *readings, distance, since time.Duration) (Resource, bool) {
	for r := range resources {
		if r == Network && !Network.exceeds(own[r].delay, distance) {
			continue
		}
		if m.mostPeers(r, since, func(peer *readings) bool { return own.lagsBehind(peer, r) }) {
			return r, true
		}
	}
	return 0, false
}

// mostPeers reports whether something holds for most of the peers that have reported on a resource since the given time.
func (m *Monitor) mostPeers(r Resource, since time.Duration, holds func(*readings) bool) bool {
	compared := 0
	matched := 0
	for _, p := range m.peers { // order: sums commute
		if !p.hasReported(r, since) {
			continue
		}
		compared++
		if holds(&p.report.worst) {
			matched++
		}
	}
	return 2*matched > compared
}

func (p *peer) hasReported(r Resource, since time.Duration) bool {
	return p.reported >= since && p.report.worst[r].delay != 0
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
	p := m.peer(id)
	now := m.cfg.Elapsed()
	if now-p.told < reportTicks*m.cfg.Tick {
		return nil
	}

	p.told = now
	if m.isDistant() && !m.isSlow() {
		return &Report{Slow: true, Cause: Network, worst: m.worst()}
	}
	return &Report{Slow: m.isSlow(), Cause: m.cause, worst: m.worst()}
}

// NoteReport records a peer's report.
func (m *Monitor) NoteReport(id topology.NodeID, r Report) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.peer(id)
	m.noteNetworkVerdict(p, r)
	p.report = r
	p.reported = m.cfg.Elapsed()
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
	p := m.peer(id)
	now := m.cfg.Elapsed()
	if p.probation.covers(p.responded) && now-p.responded > outageTicks*m.cfg.Tick {
		p.probation.restart(now)
	}
	if trip > 0 { // a ping of an earlier incarnation can yield a negative one
		m.noteTrip(p, trip, now-p.responded)
	}
	p.responded = now

	if now >= p.votesUntil {
		return // no commit of this node waits for that link
	}
	trip = max(trip, 1)
	if m.trips[id] == 0 || trip < m.trips[id] {
		m.trips[id] = trip
		m.readNetwork(m.earlierTrips)
	}
}

// readNetwork updates the current round's network delay. Until the round ends, a peer that has yet to respond counts with its earlier trip,
// or a report would give the trip to a distant peer just because its pong came first.
func (m *Monitor) readNetwork(earlier map[topology.NodeID]time.Duration) {
	if len(m.trips) == 0 {
		return
	}
	trips := slices.Collect(maps.Values(m.trips)) // order: sorted below
	for id, trip := range earlier {               // order: sorted below
		if m.trips[id] == 0 {
			trips = append(trips, trip)
		}
	}
	slices.Sort(trips)
	m.rounds[0][Network].delay = quorumTrip(trips)
}

// quorumTrip returns the round trip that a commit would take: to the farthest of the nearest peers that form a majority with this node.
// trips must be sorted.
func quorumTrip(trips []time.Duration) time.Duration {
	return trips[topology.Quorum(len(trips)+1)-2]
}

// NoteFailover records that a shard has replaced a leader that had exited or was silent. The failovers of one outage count once.
func (m *Monitor) NoteFailover(id topology.NodeID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.peer(id)
	now := m.cfg.Elapsed()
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

// IsSlow reports whether this node or a peer has declared itself slow or distant.
func (m *Monitor) IsSlow(id topology.NodeID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if id == m.cfg.Self {
		return m.isSlow() || m.isDistant()
	}
	p := m.peers[id]
	return p != nil && (m.reportsSlow(p) || p.networkDoubt > 0)
}

// reportsSlow lets a report outlast the peer's stalls, but not its removal.
func (m *Monitor) reportsSlow(p *peer) bool {
	return p.report.Slow && m.cfg.Elapsed()-p.reported < windowRounds*roundTicks*m.cfg.Tick
}

// SlowNodes returns the nodes that are known to have a slow [Resource], each with its name.
func (m *Monitor) SlowNodes() map[topology.NodeID]string {
	m.mu.Lock()
	defer m.mu.Unlock()

	all := map[topology.NodeID]string{}
	if m.isSlow() {
		all[m.cfg.Self] = m.cause.String()
	}
	for id, p := range m.peers { // order: fills a map
		mayBeDistant := p.report.Cause == Network && m.cfg.ZoneOf(id) != "" // only the peer itself can tell
		if m.reportsSlow(p) && !mayBeDistant {
			all[id] = p.report.Cause.String()
		}
	}
	return all
}
