package simnet

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sqsd/sim/internal/engine"
)

type arrival struct {
	at    time.Duration
	frame string
}

// testLink records the frames that arrive over one link.
type testLink struct {
	*engine.Engine
	network *Network
	link    *Link
	arrived []arrival
}

func newTestLink(c Config) *testLink {
	e, r := engine.New(nil), engine.NewRandom(3, "network")
	n := New(e, c, 2, func(int, int) time.Duration { return c.DrawLatency(r, "", "") })
	return &testLink{Engine: e, network: n, link: &n.Links[0][1]}
}

func (l *testLink) send(frame []byte) {
	l.network.Send(l.link, l.Jitter("frames"), len(frame), func() { l.arrived = append(l.arrived, arrival{l.Now(), string(frame)}) })
}

func TestLinkFaults(t *testing.T) {
	const frames = 1000
	for _, c := range []struct {
		name     string
		plan     Config
		arrive   func(n int) bool // accepts the number of frames that arrived
		overtake bool
	}{
		{"a good link delivers everything in order", Config{Latency: time.Millisecond, Jitter: time.Millisecond, Ordered: true},
			func(n int) bool { return n == frames }, false},
		{"an unordered link reorders frames", Config{Latency: time.Millisecond, Jitter: time.Millisecond},
			func(n int) bool { return n == frames }, true},
		{"a lossy link drops frames", Config{Latency: time.Millisecond, Loss: 300, Ordered: true},
			func(n int) bool { return n > frames/2 && n < frames*9/10 }, false},
		{"a link duplicates frames", Config{Latency: time.Millisecond, Duplication: 300, Ordered: true},
			func(n int) bool { return n > frames*11/10 && n < frames*2 }, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := newTestLink(c.plan)
			for i := range frames {
				l.send(fmt.Appendf(nil, "%04d", i))
				l.Until(l.Now()+10*time.Microsecond, nil)
			}
			l.Until(l.Now()+time.Second, nil)
			if !c.arrive(len(l.arrived)) {
				t.Errorf("%d of %d frames arrive", len(l.arrived), frames)
			}
			sorted := slices.IsSortedFunc(l.arrived, func(a, b arrival) int { return slices.Compare([]byte(a.frame), []byte(b.frame)) })
			if sorted == c.overtake {
				t.Errorf("in order: %v", sorted)
			}
		})
	}
}

func TestLinkBandwidth(t *testing.T) {
	l := newTestLink(Config{Latency: time.Millisecond, Ordered: true, Bandwidth: 10_000})
	frame := make([]byte, 1000-frameOverhead)
	const frames = 100
	for range frames {
		l.send(frame)
	}
	l.Until(time.Minute, nil)
	if most := linkQueue/1000 + 2; len(l.arrived) < most-1 || len(l.arrived) > most {
		t.Errorf("%d of %d frames arrive, want as many as the queue holds: %d", len(l.arrived), frames, most)
	}
	for i := range l.arrived {
		if at := time.Duration(i+1) * 100 * time.Millisecond; l.arrived[i].at < at || l.arrived[i].at > at+2*time.Millisecond {
			t.Errorf("frame %d arrives at %v, want %v and the latency of the link", i, l.arrived[i].at, at)
		}
	}
}

func TestLinkTailLatency(t *testing.T) {
	l := newTestLink(Config{Latency: time.Millisecond, Jitter: time.Millisecond, Tail: 20})
	for range 1000 {
		l.send(nil)
	}
	l.Until(time.Minute, nil)
	late := 0
	for _, a := range l.arrived {
		if a.at > 20*time.Millisecond {
			late++
		}
	}
	if late < 5 || late > 40 {
		t.Errorf("%d of 1000 frames are late, want about 20", late)
	}
}

func TestSlowLink(t *testing.T) {
	l := newTestLink(Config{Latency: time.Millisecond})
	l.send(nil)
	l.Until(time.Second, nil)
	l.link.SlowUntil = 2 * time.Second
	l.send(nil)
	l.Until(3*time.Second, nil)
	l.send(nil)
	l.Until(4*time.Second, nil)
	usual := l.arrived[0].at
	if took := l.arrived[1].at - time.Second; took != slowness*usual {
		t.Errorf("a frame takes %v on a slow link, want %v", took, slowness*usual)
	}
	if took := l.arrived[2].at - 3*time.Second; took != usual {
		t.Errorf("a frame takes %v afterwards, want %v", took, usual)
	}
}
