package fitness

import (
	"cmp"
	"slices"
	"time"

	"sqsd/node/topology"
)

// A node's distance is its round trip to a quorum, if each link is as fast as it has ever been since the node started. Unlike the current
// round trip, it grows neither with load nor with a fault that begins later. It never expires, or a lasting fault would pass for distance.
//
//	a distance far above the peers' round trips    verdict
//	without a zone                                 slow network
//	also from a nearer node of its own zone        slow network
//	in a leader zone                               fit
//	in any other zone                              distant: the node ranks as slow, but has no fault

// judgeDistance reports whether this node is far from most peers. explained is its distance if its zone accounts for that, and otherwise 0.
func (m *Monitor) judgeDistance(since time.Duration) (isFar bool, explained time.Duration) {
	distance := m.distance()
	isNearer := func(peer *readings) bool { return Network.exceeds(distance, peer.usual(Network)) }
	isFar = m.mostPeers(Network, since, isNearer) || m.staysDistant(distance, since)

	zone := m.cfg.ZoneOf(m.cfg.Self)
	if zone == "" {
		return isFar, 0
	}
	for id, p := range m.peers { // order: any match has the same result
		isBadLink := m.cfg.ZoneOf(id) == zone && Network.exceeds(p.shortestTrip, 0)
		if isBadLink && p.hasReported(Network, since) && isNearer(&p.report.worst) {
			return isFar, 0
		}
	}
	return isFar, distance
}

// staysDistant applies a lower limit to a node that is distant already. Its peers' round trips vary with their load, and a node near the
// limit would otherwise keep taking and transferring leadership.
func (m *Monitor) staysDistant(distance, since time.Duration) bool {
	if !m.distant.covers(m.running) || !Network.exceeds(distance, 0) {
		return false
	}
	return m.mostPeers(Network, since, func(peer *readings) bool { return distance > 2*peer.usual(Network) })
}

// distance considers the voters that have responded in the current round. It is 0 if there is none.
func (m *Monitor) distance() time.Duration {
	var trips []time.Duration
	for id := range m.trips { // order: sorted below
		trips = append(trips, m.peers[id].shortestTrip)
	}
	if len(trips) == 0 {
		return 0
	}
	slices.Sort(trips)
	return quorumTrip(trips)
}

// ShortestTrip returns the shortest recent round trip to a peer, or 0 if the peer has never responded. Unlike the distance, it follows a
// route that has become longer, or a peer that has moved.
func (m *Monitor) ShortestTrip(id topology.NodeID) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	recent := m.peer(id).recentTrips
	return shorter(recent.current, recent.previous)
}

// periodTicks is how long a peer's round trips must all be longer, at least, before ShortestTrip follows.
const periodTicks = windowRounds * roundTicks

// recentTrips holds the shortest round trip of two periods.
type recentTrips struct {
	current, previous time.Duration // 0 without a sample
	age               time.Duration // of the current period
}

// noteTrip records a round trip, given the time since the previous one. Downtime does not count toward a period, so a late pong after an
// outage is never the only sample.
func (m *Monitor) noteTrip(p *peer, trip, silence time.Duration) {
	p.shortestTrip = shorter(p.shortestTrip, trip)

	recent := &p.recentTrips
	recent.current = shorter(recent.current, trip)
	recent.age += min(silence, roundTicks*m.cfg.Tick)
	if recent.age >= periodTicks*m.cfg.Tick {
		*recent = recentTrips{previous: recent.current}
	}
}

// shorter ignores a round trip of 0, which is unknown.
func shorter(a, b time.Duration) time.Duration { return cmp.Or(min(a, b), a, b) }

// IsDistant reports whether this node avoids leadership because its zone is far from the others.
func (m *Monitor) IsDistant() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.isDistant()
}

func (m *Monitor) isDistant() bool {
	return m.distant.covers(m.running) && !m.cfg.InLeaderZone(m.cfg.Self)
}

// verdictTicks is how long a node may need to reach a verdict after its start.
const verdictTicks = (badRounds + 3) * roundTicks

// noteNetworkVerdict lets a peer's verdict on its network last until the peer has denied it for verdictTicks. A restart or an outage makes
// a node forget its verdict, but does not bring it nearer.
func (m *Monitor) noteNetworkVerdict(p *peer, next Report) {
	if next.Slow && next.Cause == Network {
		p.networkDoubt = verdictTicks * m.cfg.Tick
		return
	}
	denied := min(m.cfg.Elapsed()-p.reported, roundTicks*m.cfg.Tick) // downtime does not count
	p.networkDoubt = max(0, p.networkDoubt-denied)
}
