package verdict

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/node/control/survey"
	"sqsd/node/replica"
	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
)

func low(w *world)         { w.start.Space = replica.SpaceLow }
func full(w *world)        { w.start.Space = replica.SpaceFull }
func leaving(w *world)     { w.start.Leaving = true }
func isNew(w *world)       { w.Node(3).Replicated = false }
func learner(w *world)     { w.place(0, ids{1, 2}, 3) }
func copying(w *world)     { w.place(0, ids{1, 3}, 2) }
func dropped(w *world)     { w.place(0, ids{1, 2}); w.replica(1).Removed = []topology.MemberID{3} }
func peerDropped(w *world) { w.place(0, ids{1, 3}); w.replica(1).Removed = []topology.MemberID{2} }
func peerLow(w *world)     { w.reports[2].LowDisk = true }
func noQuorum(w *world)    { w.kill(2); w.reports[3].Shards, w.replica(1).Leader = nil, 0 }

// succeeds makes node 3 the machine of node 2 with a new disk.
func succeeds(w *world)       { w.kill(2); w.known[3], w.start.Former = w.known[2], ids{2} }
func besideFormerID(w *world) { w.place(0, ids{1, 2, 3, 4}); succeeds(w) }

func starting(some ...topology.NodeID) change {
	return func(w *world) {
		for _, id := range some {
			w.reports[id].Starting = true
		}
	}
}

// eachBehind leaves nodes 1 and 3 behind in the shard that the other one leads.
func eachBehind(w *world) {
	w.place(1, ids{3, 1, 2})
	w.reports[1].Shards[1].Applied--
	behind(w)
}

func TestRolloutWaitsOnlyForWhatEndsByItself(t *testing.T) {
	own, peer := Hold{"shard 0", true, 0}, Hold{"shard 0 waits for the copy to node 2", true, 0}
	paused := Hold{peer.Reason, true, spaceLimit}
	former := Hold{"shard 0 waits for the removal of this node's former ID 2", true, 0}
	const rejoin = "it is leaving the cluster to rejoin with an empty data directory"
	unverified := func(w *world) { w.reports[1].Shards, w.reports[1].Incomplete = nil, true }
	for name, c := range map[string]struct {
		change change
		want   Hold
	}{
		"caught up":          {healthy, Hold{}},
		"a peer lags":        {func(w *world) { w.replica(2).Applied-- }, Hold{}},
		"a peer is down":     {killed(2), Hold{}},
		"69aa3923 behind":    {behind, own},
		"silent leader":      {unverified, own},
		"no quorum":          {all(killed(1, 2), leaderless), Hold{}},
		"dropped replica":    {dropped, own},
		"unreported shard":   {all(dropped, hung(1, 2)), own},
		"new node":           {all(placed(0, ids{1, 2}), isNew), own},
		"rebuilt node":       {all(placed(0, ids{1, 2, 4}), isNew, succeeds), own},
		"needed learner":     {learner, own},
		"additional learner": {placed(0, ids{1, 2, 4}, 3), Hold{}},
		"snapshot": {all(behind, func(w *world) {
			w.replica(1).CatchUps = map[topology.NodeID]replica.CatchUp{3: {Snapshot: true, Done: 1 << 20, Remaining: 3 << 20, Rate: 1 << 19,
				Seconds: 6}}
		}), Hold{"shard 0 (snapshot, 1 of 4 MiB at 0.5 MiB/s, about 6s left)", true, 0}},

		"41821e85 failed query":          {func(w *world) { w.reports[3].Incomplete = true }, Hold{"its replicas have not responded", true, 0}},
		"81169d55 full, and leaving":     {all(leaving, full), Hold{rejoin, true, 0}},
		"leaving without a peer":         {all(leaving, killed(2)), Hold{rejoin, false, 0}},
		"f3cf7531 copy during an outage": {all(learner, noQuorum), Hold{"shard 0", false, 0}},
		"copy beside a healthy shard":    {all(dropped, placed(1, ids{1, 2, 4}), noQuorum), Hold{}},

		"e3e4757a former ID":        {besideFormerID, former},
		"former ID and a full disk": {all(besideFormerID, full), former},
		"former ID in a lost shard": {all(besideFormerID, killed(1), leaderless, func(w *world) { w.replica(4).Leader = 0 }), Hold{}},
		"former ID has moved":       {all(besideFormerID, func(w *world) { w.known[2] = "elsewhere" }), Hold{}},

		"cold start":                     {all(eachBehind, killed(2, 4), starting(1, 3)), Hold{}},
		"a peer has served":              {all(eachBehind, killed(2, 4), starting(3)), own},
		"81169d55 a slow peer may serve": {all(eachBehind, killed(4), hung(2), starting(1, 3)), own},

		"f3cf7531 copy to a peer":         {copying, peer},
		"repair beside a dead voter":      {all(placed(0, ids{1, 3, 4}, 2), killed(4)), peer},
		"starting peer reclaims space":    {all(copying, peerLow, starting(2)), peer},
		"learner is down":                 {all(copying, killed(2)), Hold{}},
		"learner is cut off":              {all(copying, func(w *world) { w.reports[2].Reaches = ids{2, 3} }), Hold{}},
		"other voter is starting":         {all(copying, starting(1)), Hold{}},
		"other voter is stopping":         {all(copying, func(w *world) { w.reports[1].Stopping = true }), Hold{}},
		"a voter to spare":                {placed(0, ids{1, 3, 4}, 2), Hold{}},
		"65b83a26 peer is no learner yet": {peerDropped, paused},
		"65b83a26 peer reclaims space":    {all(copying, peerLow), paused},
		"65b83a26 snapshot does not fit":  {all(copying, func(w *world) { w.reports[2].Crowded = true }), paused},
		"65b83a26 taking over":            {all(placed(0, ids{3, 1}, 2), func(w *world) { w.replica(3).TakingOver = true }), paused},
	} {
		w := newWorld()
		c.change(w)
		if got := Rollout(w.view(), w.start); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

// The steps are a minute apart.
func TestGateOpensOnlyAtTheLastStep(t *testing.T) {
	applied := func(leader, peer, own uint64) change {
		return func(w *world) { w.replica(1).Applied, w.replica(2).Applied, w.replica(3).Applied = leader, peer, own }
	}
	filled, short, lagging := all(full, behind), all(low, dropped), all(low, behind)
	silentLeader := all(placed(0, ids{1, 2, 3, 4}), hung(1), starting(2, 3, 4))
	for name, steps := range map[string][]change{
		"writes since the last check":     {applied(100, 100, 10), applied(200, 200, 50), applied(300, 300, 150), applied(400, 400, 390)},
		"1112ec70 a follower is ahead":    {applied(100, 101, 10), applied(200, 201, 190)},
		"full from the start":             {filled},
		"81169d55 filled twice":           {behind, filled, filled, lagging, filled, filled, filled},
		"stays low":                       {short, short, short},
		"81169d55 low twice":              {short, dropped, short, short, short},
		"dropped late":                    {lagging, lagging, lagging, short, short, short},
		"low learner":                     {short, all(low, learner), all(low, learner), all(low, learner), low},
		"65b83a26 paused twice":           {peerDropped, peerDropped, copying, peerDropped, peerDropped, peerDropped},
		"3ada87f6 lag between pauses":     {peerDropped, all(copying, behind), peerDropped, peerDropped, peerDropped},
		"73996b8c silent at a cold start": {silentLeader, silentLeader},
		"a former ID has no limit":        {besideFormerID, besideFormerID, besideFormerID, besideFormerID, healthy},
	} {
		synctest.Test(t, func(t *testing.T) {
			var gate Gate
			for i, step := range steps {
				w := newWorld()
				step(w)
				query := func(_ context.Context, id topology.NodeID) *survey.Report { return w.reports[id] }
				gate.Collector, gate.Former = survey.Collector{Runtime: goroutine.Runtime{}, Local: w.local, Query: query}, w.start.Former
				gate.ObserveDisk(w.start.Space, false)
				if h := gate.Check(t.Context()); (h.Reason == "") != (i == len(steps)-1) {
					t.Errorf("%s: got %+v at step %d", name, h, i)
				}
				time.Sleep(time.Minute)
			}
		})
	}
}
