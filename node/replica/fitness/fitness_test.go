package fitness

import (
	"log/slog"
	"testing"
	"time"

	"sqsd/node/codec"
	"sqsd/node/topology"
)

func TestProbationGrowsToACapAndDecays(t *testing.T) {
	p := probation{first: 10}
	for i, step := range []struct{ after, want time.Duration }{ // after the end of the previous one
		{0, 10}, {-1, 10}, {0, 20}, {0, 40}, {0, 80}, {0, 160}, {0, 320}, {0, 320}, {3 * 320, 80}, {100 * 320, 10},
	} {
		now := p.until + step.after
		if p.impose(now); p.until-now != step.want {
			t.Errorf("probation %d lasts %d, want %d", i, p.until-now, step.want)
		}
	}
}

func TestDelayedNodeCountsAsSlowUnlessMoreHeavilyLoaded(t *testing.T) {
	for _, c := range []struct {
		name         string
		slow, loaded Resource
		own, peer    uint64
		lags         bool
	}{
		{"overloaded process", Process, Process, 900_000, 300_000, false},
		{"equally busy", Process, Process, 900_000, 800_000, true},
		{"busier, but nearly idle", Process, Process, 50_000, 10_000, true},
		{"syncs behind a busy loop", Disk, Process, 900_000, 300_000, false},
		{"saturated link", Network, Network, 12 << 20, 6 << 20, false},
		{"a leader's traffic and a slow disk", Disk, Network, 12 << 20, 6 << 20, true},
	} {
		var own, peer readings
		own[c.slow].delay, peer[c.slow].delay = time.Second, time.Millisecond
		own[c.loaded].load, peer[c.loaded].load = c.own, c.peer
		if got := own.lagsBehind(&peer, c.slow); got != c.lags {
			t.Errorf("%s: lags is %t, want %t", c.name, got, c.lags)
		}
	}
}

func TestReportLayout(t *testing.T) {
	const golden = "\x01\x02\x02\x03\x04\x05\x06\x07"
	var got Report
	want := Report{Slow: true, Cause: Network, worst: readings{{1, 3}, {2, 5}, {3, 7}}}
	if err := codec.Read([]byte(golden), &got); err != nil || got != want {
		t.Errorf("decoded %+v, %v; want %+v", got, err, want)
	}
}

func TestSlownessCheckIgnoresPeerReportsOlderThanTwoRounds(t *testing.T) {
	const tick, round = time.Second, roundTicks * time.Second
	for r := range resources {
		for age, want := range map[time.Duration]bool{tick: true, 2*round - tick: true, 2*round + tick: false} {
			now := time.Hour
			m := New(Config{Self: 1, Tick: tick, Elapsed: func() time.Duration { return now }, Logger: slog.New(slog.DiscardHandler)})
			var fast Report
			fast.worst[r].delay = time.Millisecond
			for range badRounds + 1 {
				m.NoteReport(2, fast)
				m.NoteDelay(r, time.Second)
				now += age
				m.endRound(round)
			}
			if got := m.IsSlow(1); got != want {
				t.Errorf("%v, with reports that are %v old: slow is %t, want %t", r, age, got, want)
			}
		}
	}
}

func TestStallThatFillsARoundCountsOnlyIfPeersDidNotShareIt(t *testing.T) {
	const tick, stall = 100 * time.Millisecond, time.Second
	for peerDelay, want := range map[time.Duration]bool{stall / roundTicks: false, time.Millisecond: true} {
		m := New(Config{Self: 1, Tick: tick, Elapsed: func() time.Duration { return time.Hour }, Logger: slog.New(slog.DiscardHandler)})
		m.NoteReport(2, Report{worst: readings{Process: {delay: peerDelay}}})
		for range badRounds + 1 {
			m.NoteDelay(Process, stall)
			m.endRound(stall)
		}

		if got := m.IsSlow(1); got != want {
			t.Errorf("beside a peer with a mean delay of %v: slow is %t, want %t", peerDelay, got, want)
		}
	}
}

func TestNetworkDelayIsTheRoundTripToAQuorum(t *testing.T) {
	for want, trips := range map[time.Duration][]time.Duration{9: {9}, 1: {90, 1}, 80: {1, 90, 80}, 70: {90, 1, 80, 70}, 2: {90, 1, 80, 2}} {
		m := New(Config{Self: 9, Tick: time.Second, Elapsed: func() time.Duration { return time.Hour }})
		for i, trip := range trips {
			m.NoteFellowVoter(topology.NodeID(i + 1))
			m.NotePong(topology.NodeID(i+1), trip)
			m.NotePong(topology.NodeID(i+1), 2*trip)
		}
		if got := m.ReportFor(1).worst[Network].delay; got != want {
			t.Errorf("round trips %v: got %v, want %v", trips, got, want)
		}
	}
}

func TestReportIgnoresWhichPongOfARoundCameFirst(t *testing.T) {
	const near, far = time.Millisecond, 200 * time.Millisecond
	m := New(Config{Self: 1, Tick: time.Second, Elapsed: func() time.Duration { return time.Hour }})
	m.NoteFellowVoter(2)
	m.NoteFellowVoter(3)
	m.NotePong(2, near)
	m.NotePong(3, far)
	m.endRound(roundTicks * time.Second)

	m.NotePong(3, far)
	if got := m.ReportFor(3).worst[Network].delay; got != near {
		t.Errorf("the reported round trip to a quorum is %v, want %v", got, near)
	}
}
