package fitness

import (
	"log/slog"
	"testing"
	"time"

	"sqsd/node/topology"
)

const (
	testTick  = 150 * time.Millisecond
	near, far = 2 * time.Millisecond, 200 * time.Millisecond
)

// site is the monitor of node 1, whose two peers are near each other.
type site struct {
	*Monitor
	now      time.Duration
	peerTrip time.Duration // what the peers report
}

// newSite takes a letter for the zone of each node, or "". Zone L is a leader zone.
func newSite(zones string) *site {
	zoneOf := func(id topology.NodeID) string {
		if zones == "" {
			return ""
		}
		return zones[id-1 : id]
	}
	s := &site{now: time.Hour, peerTrip: near}
	s.Monitor = New(Config{
		Self: 1, Tick: testTick, Elapsed: func() time.Duration { return s.now }, Logger: slog.New(slog.DiscardHandler),
		ZoneOf: zoneOf, InLeaderZone: func(id topology.NodeID) bool { return zoneOf(id) == "L" },
	})
	return s
}

// run measures a round trip for long enough to reach a verdict. each is called in every round.
func (s *site) run(trip time.Duration, each func(*Monitor)) {
	for range 2 * badRounds {
		for _, id := range []topology.NodeID{2, 3} {
			s.NoteFellowVoter(id)
			s.NotePong(id, trip)
			s.NoteReport(id, Report{worst: readings{Disk: {delay: near}, Network: {delay: s.peerTrip}}})
		}
		each(s.Monitor)
		s.now += roundTicks * testTick
		s.endRound(roundTicks * testTick)
	}
}

func TestDistanceIsToldFromFaults(t *testing.T) {
	idle := func(*Monitor) {}
	busy := func(m *Monitor) { m.NoteLoad(Network, 50<<20) }
	slowDisk := func(m *Monitor) { m.NoteDelay(Disk, time.Second) }
	for _, c := range []struct {
		name, zones  string
		first, later time.Duration
		each         func(*Monitor)
		avoids       bool
		fault        string
	}{
		{"a near zone", "abc", near, near, idle, false, ""},
		{"a far zone", "abc", far, far, idle, true, ""},
		{"a far zone with jitter", "abc", far, 2 * far, idle, true, ""},
		{"a far zone that is busy", "abc", far, far, busy, true, ""},
		{"a far zone with a slow disk", "abc", far, far, slowDisk, true, "disk"},
		{"a far leader zone", "Lbc", far, far, idle, false, ""},
		{"a far leader zone with a slow disk", "Lbc", far, far, slowDisk, true, "disk"},
		{"jitter around the limit", "abc", 45 * time.Millisecond, 55 * time.Millisecond, idle, false, ""},
		{"a zone whose links become slow", "abc", near, far, idle, true, "network"},
		{"a zone whose links become saturated", "abc", near, far, busy, false, ""},
		{"a far node in a near zone", "aab", far, far, idle, true, "network"},
		{"a far node without a zone", "", far, far, idle, true, "network"},
		{"a far node without a zone that is busy", "", far, far, busy, true, "network"},
	} {
		s := newSite(c.zones)
		s.run(c.first, c.each)
		s.run(c.later, c.each)

		avoids, tells, fault := s.IsSlow(1), s.ReportFor(2).Slow, s.SlowNodes()[1]
		if avoids != c.avoids || tells != c.avoids || fault != c.fault {
			t.Errorf("%s: avoids leadership %t, tells its peers %t, fault %q; want %t and %q", c.name, avoids, tells, fault, c.avoids, c.fault)
		}
	}
}

func TestDistantNodeReturnsOnlyWellBelowTheLimit(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name        string
		trip, peers time.Duration
		want        bool
	}{
		{"its peers become busy", 60 * ms, 20 * ms, true},
		{"its peers become as far apart", 60 * ms, 50 * ms, false},
		{"its route becomes short", 20 * ms, near, false},
	} {
		s := newSite("abc")
		s.run(60*ms, func(*Monitor) {})
		s.peerTrip = c.peers
		for range windowRounds {
			s.run(c.trip, func(*Monitor) {})
		}

		if got := s.IsDistant(); got != c.want {
			t.Errorf("%s: distant: %t, want %t", c.name, got, c.want)
		}
	}
}

func TestPeersRememberADistanceAcrossItsOutage(t *testing.T) {
	s := newSite("abc")
	s.NoteReport(2, Report{Slow: true, Cause: Network})
	if got := s.SlowNodes(); len(got) > 0 {
		t.Errorf("the slow nodes are %v, although node 2 may only be distant", got)
	}

	s.now += time.Hour
	returned := s.now
	for s.NoteReport(2, Report{}); s.IsSlow(2) && s.now < returned+time.Minute; s.NoteReport(2, Report{}) {
		s.now += testTick
	}
	if got, want := s.now-returned, (badRounds+2)*roundTicks*testTick; got != want {
		t.Errorf("node 2 counts as slow for %v after its return, want %v", got, want)
	}
}

// With a replication factor, the nodes of a zone have different fellow voters, so one of them may be farther from its quorum.
func TestDistanceIsNoFaultBesideANearerNodeOfTheZone(t *testing.T) {
	s := newSite("abca")
	s.run(far, func(m *Monitor) {
		m.NotePong(4, near)
		m.NoteReport(4, Report{worst: readings{Network: {delay: near}}})
	})

	if !s.IsDistant() || len(s.SlowNodes()) > 0 {
		t.Errorf("distant: %t, with the slow nodes %v; want a distant node without a fault", s.IsDistant(), s.SlowNodes())
	}
}

func TestShortestTripFollowsOnlyALastingIncrease(t *testing.T) {
	s := newSite("abc")
	for _, c := range []struct {
		name                 string
		pongs                int
		interval, trip, want time.Duration
	}{
		{"the first pong", 1, testTick, near, near},
		{"a burst of load", periodTicks, testTick, far, near},
		{"a longer route", periodTicks, testTick, far, far},
		{"late pongs after outages", 3, time.Hour, time.Minute, far},
		{"a shorter route", 1, testTick, near, near},
	} {
		for range c.pongs {
			s.now += c.interval
			s.NotePong(2, c.trip)
		}
		if got := s.ShortestTrip(2); got != c.want {
			t.Errorf("after %s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestLastingNetworkFaultNeverPassesForDistance(t *testing.T) {
	s := newSite("abc")
	s.run(near, func(*Monitor) {})
	for range windowRounds {
		s.run(far, func(*Monitor) {})
	}

	if got := s.SlowNodes()[1]; got != "network" {
		t.Errorf("the fault is %q, want network", got)
	}
}
