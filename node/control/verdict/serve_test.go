package verdict

import (
	"errors"
	"strings"
	"testing"

	"sqsd/node/replica"
	"sqsd/node/topology"
)

func (w *world) serve(inTransfer bool) error {
	v, n := w.view(), w.self
	for _, g := range v.Groups {
		r := g.Replicas[3]
		n.Groups = append(n.Groups, replica.Status{Shard: g.Shard, Member: 3, Leader: r.Leader, Members: r.Members(),
			AwaitsSuccessor: inTransfer})
	}
	n.Partitioned = IsOutreached(v, n.Partitioned)
	_, err := Serve(v, n)
	return err
}

// In the tables of this package, a row that starts with a commit is the regression test of that fix.
func TestServe(t *testing.T) {
	unconfirmed := errors.New("no time")
	second := placed(1, ids{4, 3})
	lostBesideHealthy := all(placed(1, ids{4}), killed(1, 2), leaderless)
	unready := func(w *world) { w.reports[4].Unready = true }
	peerReachesAll := func(w *world) { w.reports[4].Reaches = ids{1, 2, 3, 4} }
	peerLacksOne := func(w *world) { w.reports[4].Reaches = ids{1, 3, 4} }
	wasPartitioned := func(w *world) { w.self.Partitioned = true }
	for name, c := range map[string]struct {
		change     change
		inTransfer bool
		want       error
	}{
		"healthy":                      {change: healthy},
		"removed":                      {change: func(w *world) { w.self.Left = true }, want: errRemoved},
		"removed and stopping":         {change: func(w *world) { w.self.Left, w.self.Stopping = true, true }, want: ErrStopping},
		"joining":                      {change: func(w *world) { w.self.Joining = true }, want: errNew},
		"one election":                 {change: all(second, leaderless)},
		"no leader":                    {change: leaderless, want: errNoLeader},
		"lost shard at the start":      {change: all(second, leaderless, restarted, killed(1, 2))},
		"only a peer reaches voters":   {change: all(second, leaderless, restarted, killed(1, 2), peerReachesAll), want: errJustStarted},
		"waiting for the registry":     {change: func(w *world) { w.self = Node{} }, want: errUnreachable},
		"first peer has joined":        {change: func(w *world) { w.self.Informed = false }},
		"no replica, no majority":      {change: all(placed(0, ids{1, 2}), killed(1, 2)), want: errUnreachable},
		"cut off from a leader":        {change: all(second, killed(1), peerReachesAll), want: errPartitioned},
		"each reaches another node":    {change: all(second, killed(1), peerLacksOne)},
		"a restart during a partition": {change: all(second, killed(1), peerLacksOne, wasPartitioned), want: errPartitioned},

		"6f0bb4de cut off from a follower":    {change: all(killed(2), peerReachesAll)},
		"6f0bb4de the better peer is unready": {change: all(second, killed(1), peerReachesAll, unready)},
		"b0d0c8dc unconfirmed time":           {change: func(w *world) { w.self.Unconfirmed = unconfirmed }, want: unconfirmed},
		"8046f087 one election at the start":  {change: all(second, leaderless, restarted), want: errJustStarted},
		"631442ae only a peer knows a leader": {change: lostBesideHealthy, want: ErrForwardsOnly},
		"f953a61e last resort":                {change: all(lostBesideHealthy, unready)},
		"3d673156 restarted last resort":      {change: all(lostBesideHealthy, unready, restarted)},
		"d25d67cf leadership transfer":        {change: leaderless, inTransfer: true},
	} {
		w := newWorld()
		c.change(w)
		if got := w.serve(c.inTransfer); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// Without the words "this node", the load balancer would abort requests that the node can complete.
func TestNodeThatCanCompleteRequestsKeepsItsConnections(t *testing.T) {
	for _, reason := range []error{ErrStopping, errRemoved, errNew, ErrForwardsOnly, errJustStarted, errPartitioned} {
		if !strings.Contains(reason.Error(), "this node") {
			t.Error(reason)
		}
	}
}

func TestNodeBesideOlderReleaseIsNotReady(t *testing.T) {
	w := newWorld()
	tie := errors.New("they differ in --access")
	member := replica.Status{Member: 3, Leader: 1, Members: topology.Members{Voters: ids{1, 2, 3}}, AwaitsUpgrade: true}
	for name, c := range map[string]struct {
		self Node
		want error
	}{
		"with a replica":     {Node{Informed: true, Groups: []replica.Status{member}}, errOldFormat},
		"without a replica":  {Node{Informed: true, MayBeAhead: true, Groups: []replica.Status{{}}}, errOldFormat},
		"tied settings":      {Node{Informed: true, Tied: true, Unconfirmed: tie, Groups: []replica.Status{member}}, tie},
		"a shard of a split": {Node{Informed: true, WasReady: true, Groups: []replica.Status{member}}, nil},
	} {
		if _, err := Serve(w.view(), c.self); err != c.want {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}
