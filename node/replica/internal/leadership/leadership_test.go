package leadership

import (
	"testing"
	"time"

	"sqsd/node/topology"
)

func TestConsequences(t *testing.T) {
	type verdict struct{ campaigns, accepts, heartbeats, avoids bool }
	for name, c := range map[string]struct {
		own  Conditions
		want verdict
	}{
		"fit":                              {0, verdict{true, true, true, false}},
		"slow":                             {Slow, verdict{true, true, true, false}},
		"drained":                          {Drained, verdict{true, true, true, true}},
		"low disk":                         {LowDisk, verdict{true, true, true, true}},
		"hung disk":                        {DiskStalled, verdict{true, true, false, true}},
		"stopping":                         {Stopping, verdict{false, false, true, true}},
		"diverged":                         {Diverged, verdict{false, false, false, true}},
		"no time":                          {NoTime, verdict{false, false, false, false}},
		"stale clocks":                     {StaleClocks, verdict{false, false, true, false}},
		"outside":                          {Outside, verdict{false, false, true, false}},
		"knows only the leader (1ddd6c27)": {Unmet, verdict{true, false, true, false}},
	} {
		if got := (verdict{!c.own.Any(NoCampaign), !c.own.Any(Declines), !c.own.Any(StepsDown), c.own.Any(Avoids)}); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

// failed describes transfers of which the last began some election timeouts ago.
func failed(ago time.Duration, targets ...topology.NodeID) func(*Facts) {
	return func(f *Facts) { f.Since, f.Attempts, f.Tried = f.Now-ago*f.ElectionTimeout, len(targets), targets }
}

func transferring(f *Facts) { f.Transferring = true }
func rejected(f *Facts)     { f.Rejected = true }
func full(f *Facts)         { f.BlocksSends = true }
func snapshot(f *Facts)     { f.SendsSnapshot = true }
func unready(f *Facts)      { f.Ready = false }
func preferred(f *Facts)    { f.Preferred = 1 }

// outside puts a node outside the leader zones.
func outside(id topology.NodeID) func(*Facts) {
	return func(f *Facts) {
		if id == 1 {
			f.OutOfZone = true
		} else {
			f.Peers[id-2].OutOfZone = true
		}
	}
}

type with []func(*Facts)

// Node 1 leads. Node 2 is preferred, and node 3 was heard from last. A commit in a name has fixed that case.
var decisions = []struct {
	name               string
	own, second, third Conditions
	with               with
	want               topology.NodeID
}{
	{"the preferred leader stays", 0, 0, 0, with{preferred}, 0},
	{"a fit leader yields to the preferred voter", 0, 0, 0, nil, 2},
	{"a new leader waits", 0, 0, 0, with{failed(2)}, 0},
	{"a drained preferred voter is spared", 0, Drained, 0, nil, 0},
	{"a lagging preferred voter is spared", 0, Behind, 0, nil, 0},
	{"a preferred voter without pongs is spared (231a1d58)", 0, Unstable, 0, nil, 0},
	{"a voter that is being removed is spared (84c3075f)", Stopping, Removing, Behind, nil, 0},
	{"balancing waits for a snapshot (febc4a7c)", 0, 0, 0, with{snapshot}, 0},
	{"a drain does not wait", Drained, 0, 0, with{snapshot, failed(0)}, 3},
	{"a slow leader yields to a better rank (46157a79)", Slow, Unstable, Slow, nil, 2},
	{"equal ranks keep the leader", LowDisk, Drained, Drained, nil, 0},
	{"the best rank succeeds", Drained, Unstable, Slow, nil, 2},
	{"a removal accepts any rank", Removing, Drained, Behind, nil, 2},
	{"leadership does not return at once (b582fc1d)", Drained, Predecessor, Drained, nil, 0},
	{"a low disk returns it at once", LowDisk, Predecessor, Drained, nil, 2},
	{"a leader yields only once it is ready", Drained, 0, 0, with{unready}, 0},
	{"a leader leaves without waiting", NoTime, 0, 0, with{unready, snapshot, failed(0, 2, 3)}, 2},
	{"an untried voter comes first (a33ee192)", LowDisk, Slow, 0, with{failed(3, 3)}, 2},
	{"voters are tried in turn (a624303f)", LowDisk, 0, 0, with{failed(6, 2, 3)}, 2},
	{"an improvement comes before an untried voter", LowDisk, 0, Drained, with{failed(3, 2)}, 2},
	{"a leader backs off after trying every voter", LowDisk, 0, 0, with{failed(5, 2, 3)}, 0},
	{"the backoff is bounded", 0, 0, 0, with{failed(24, 2, 2, 2, 2)}, 2},
	{"a full leader does not back off (231a1d58)", LowDisk, 0, 0, with{full, failed(2, 2, 3)}, 2},
	{"a full leader serves deletes between transfers (29ce243a)", LowDisk, 0, 0, with{full, failed(1, 3)}, 0},
	{"a full leader yields to a drained voter with space", LowDisk, Drained, Drained | LowDisk, with{full}, 2},
	{"a full leader does not yield to a voter without space", LowDisk, Behind, Drained | LowDisk, with{full}, 0},
	{"a full leader does not wait after a decline", LowDisk, 0, Declined, with{full, failed(0, 3), rejected}, 2},
	{"leadership enters the zones at the preferred voter", 0, 0, 0, with{outside(1)}, 2},
	{"leadership enters the zones without the preferred voter", 0, Behind, 0, with{outside(1)}, 3},
	{"leadership does not move outside the zones", 0, Behind, 0, with{outside(1), outside(3)}, 0},
	{"leadership does not enter the zones at an unfit voter", 0, Unstable, Slow, with{outside(1)}, 0},
	{"a new leader outside the zones waits too", 0, 0, 0, with{outside(1), failed(2)}, 0},
	{"a successor in the zones comes first", Stopping, 0, 0, with{outside(3)}, 2},
	{"a fit successor comes before one in the zones", Drained, Slow, 0, with{outside(3)}, 3},
	{"a transfer is not interrupted", Diverged, 0, 0, with{failed(2, 3), transferring}, 0},
	{"a decline ends a transfer (9c23e31e)", Diverged, Drained, Declined, with{failed(0, 3), transferring, rejected}, 2},
}

func TestDecide(t *testing.T) {
	for _, c := range decisions {
		f := Facts{
			Own:       c.own | StaleClocks, // never a reason for a transfer
			Peers:     []Peer{{Conditions: c.second, ID: 2, Heard: time.Second}, {Conditions: c.third, ID: 3, Heard: 2 * time.Second}},
			Preferred: 2, Now: time.Hour, ElectionTimeout: time.Second, Ready: true,
		}
		for _, change := range c.with {
			change(&f)
		}
		if to, reason := Decide(f); to != c.want || reason != c.own {
			t.Errorf("%s: node %d for reason %b, want node %d for %b", c.name, to, reason, c.want, c.own)
		}
	}
}
