// Package placement decides which nodes hold each shard's replicas. It is a pure function from the cluster's current state to the next
// single change; the caller makes that change, observes the cluster and asks again. No plan is stored, so an interrupted or concurrent
// rebalance does no harm.
//
// It removes a replica only after its replacement has been promoted. The controller removes a rebuilt node's former ID earlier.
package placement

import (
	"cmp"
	"math"
	"slices"
	"time"

	"sqsd/node/replica"
	"sqsd/node/topology"
)

// Cluster is the observed state and the placement policy.
type Cluster struct {
	Nodes    []Node
	Shards   []Shard // by number
	Replicas int     // the replication factor; with fewer nodes, every node holds every shard
	// Starting counts the nodes that have joined but not started yet, which Nodes omits. A leaving node waits for them if too few others stay.
	Starting int
	// LeaderZones are the zones whose nodes should lead; empty for all.
	LeaderZones []string
	// ReplaceAfter is how long a node may be unreachable before its replicas are replaced.
	ReplaceAfter time.Duration
}

// Node is a node of the cluster.
type Node struct {
	ID          topology.NodeID
	Zone        string        // the failure domain; empty if unknown
	Leaving     bool          // its replicas must move to other nodes
	Removed     bool          // it was removed permanently
	Unreachable time.Duration // how long it has been unreachable; 0 if it is reachable
	LowDisk     bool          // a copy to it may never complete
}

// Shard is a shard's current placement.
type Shard struct {
	Voters, Learners []topology.NodeID
	Size             uint64 // approximate, in bytes
	Busy             bool   // a membership change is in progress, or the membership is uncertain

	turn string // see view.turn
}

// Change adds a node to a shard or removes it.
type Change struct {
	Kind  replica.MemberChangeKind
	Shard topology.ShardID
	Node  topology.NodeID
	Keep  int // see replica.MemberChange
}

// Next returns the next change, if there is one. In order of priority it:
//  1. removes surplus replicas, which is quick;
//  2. adds missing replicas, starting with the shard that has the fewest live ones;
//  3. moves replicas to cover more zones, and then to a node with at least two fewer shards or a much emptier disk.
//
// Moves run concurrently, but each node takes part in one at a time. They wait until a majority of the nodes is reachable, whereas a
// repair needs only a quorum of the shard's voters.
func (c Cluster) Next() (Change, bool) {
	v := newView(c)
	var first Change
	found := false
	settled := v.majority(v.nodes)
	shortest := 0
	for i, s := range v.Shards {
		settled = settled && !s.Busy && len(s.Voters) <= c.Replicas && (len(s.Learners) == 0 || v.moves(s))
		if !v.canChange(s) {
			continue
		}

		change, ok := v.repair(s)
		wait := 0
		if change.Kind == replica.AddMember {
			wait = 1 + v.live(s.Voters)
		}
		if ok && (!found || wait < shortest) {
			change.Shard = topology.ShardID(i)
			first = change
			found = true
			shortest = wait
		}
	}

	if found || !settled {
		return first, found
	}
	return v.move()
}

// InitialVoters returns the voters for a new shard, sorted. They are fewer than the replication factor if too few nodes are available.
func (c Cluster) InitialVoters() (ids []topology.NodeID) {
	for v := newView(c); len(ids) < c.Replicas; {
		m := v.newcomer(v.all(ids), Shard{})
		if m == nil {
			break
		}
		ids = append(ids, m.ID)
	}
	slices.Sort(ids)
	return ids
}

// view is a cluster with the load of each node.
type view struct {
	Cluster
	nodes []*member // without the removed ones
	byID  map[topology.NodeID]*member
	stay  int    // the number of nodes that are neither leaving nor removed
	unit  uint64 // in bytes: disks that differ by less count as balanced
}

// member is a node with its load.
type member struct {
	Node
	shards int
	leads  int // shards that prefer it as their leader
	// byTurn counts its shards by the leader zone that leads them. The nodes of a zone lead equally often if they have equal shares of each.
	byTurn map[string]int
	bytes  uint64
	moving bool // it is the source or target of a replica move
}

func newMember(n Node) *member { return &member{Node: n, byTurn: map[string]int{}} }

func newView(c Cluster) *view {
	v := &view{Cluster: c, byID: map[topology.NodeID]*member{}}
	for _, n := range c.Nodes {
		m := newMember(n)
		v.byID[n.ID] = m
		if !n.Removed {
			v.nodes = append(v.nodes, m)
		}
		if m.stays() {
			v.stay++
		}
	}

	total := uint64(0)
	v.Shards = slices.Clone(c.Shards)
	for i := range v.Shards {
		s := &v.Shards[i]
		s.turn = v.turn(i, v.all(s.Voters))
		total += s.Size
		for _, m := range v.all(slices.Concat(s.Voters, s.Learners)) {
			m.shards++
			m.bytes += s.Size
			if s.turn != "" {
				m.byTurn[s.turn]++
			}
		}
		if len(s.Voters) > 0 {
			v.leader(i, v.all(s.Voters)).leads++
		}
	}
	v.unit = max(1<<30, total*uint64(min(c.Replicas, v.stay))/uint64(max(v.stay, 1))/8) // an eighth of a node's final share

	for _, s := range v.Shards {
		if v.moves(s) { // count the replica only at its target
			to := v.all(s.Learners)[0]
			with := v.all(slices.Concat(s.Voters, s.Learners))
			from := slices.MinFunc(with, v.worse(with, s))
			from.shards--
			from.bytes -= s.Size
			from.moving, to.moving = true, true
		}
	}
	return v
}

// moves reports whether a replica move is in progress: the shard has all its voters, and one learner besides.
func (v *view) moves(s Shard) bool {
	return len(s.Learners) == 1 && len(s.Voters) == v.Replicas && count(v.all(s.Voters), v.holds) == v.Replicas
}

// all returns the members with the given IDs. An unknown ID counts as a node that has just become unreachable.
func (v *view) all(ids []topology.NodeID) (all []*member) {
	for _, id := range ids {
		if v.byID[id] == nil {
			v.byID[id] = newMember(Node{ID: id, Unreachable: 1})
		}
		all = append(all, v.byID[id])
	}
	return all
}

// leader returns a shard's preferred leader among the given voters.
func (v *view) leader(shard int, voters []*member) *member {
	var ids []topology.NodeID
	for _, m := range voters {
		ids = append(ids, m.ID)
	}
	slices.Sort(ids)
	inZone := replica.VotersInZone(topology.ShardID(shard), ids, v.leaderZoneOf)
	return v.byID[replica.PreferredLeader(topology.ShardID(shard), inZone)]
}

// turn returns the leader zone that leads a shard once it has one voter in each of its zones, or "" if it has none there.
func (v *view) turn(shard int, voters []*member) string {
	if len(voters) == 0 {
		return ""
	}
	slices.SortFunc(voters, func(a, b *member) int { return cmp.Compare(a.Zone, b.Zone) })
	onePerZone := slices.CompactFunc(voters, func(a, b *member) bool { return a.Zone == b.Zone })
	return v.leaderZoneOf(v.leader(shard, onePerZone).ID)
}

func (v *view) leaderZoneOf(id topology.NodeID) string {
	zone := v.byID[id].Zone
	if !slices.Contains(v.LeaderZones, zone) {
		return ""
	}
	return zone
}

func (m *member) stays() bool { return !m.Leaving && !m.Removed }
func (m *member) live() bool  { return m.Unreachable == 0 && !m.Removed }

// holds reports whether a node's replica needs no replacement.
func (v *view) holds(m *member) bool {
	return m.stays() && (m.live() || m.Unreachable < v.ReplaceAfter)
}

func count(nodes []*member, is func(*member) bool) (n int) {
	for _, m := range nodes {
		if is(m) {
			n++
		}
	}
	return n
}

func (v *view) live(ids []topology.NodeID) int { return count(v.all(ids), (*member).live) }

func (v *view) majority(nodes []*member) bool { return topology.HasQuorum(nodes, (*member).live) }

// canChange reports whether a shard can commit a membership change. A removed node votes for as long as it runs, and the shard may need
// that vote in order to leave it.
func (v *view) canChange(s Shard) bool {
	return !s.Busy && topology.HasQuorum(v.all(s.Voters), func(m *member) bool { return m.Unreachable == 0 })
}

// repair returns the change that a shard needs, regardless of the other shards.
func (v *view) repair(s Shard) (Change, bool) {
	voters, learners := v.all(s.Voters), v.all(s.Learners)
	for _, m := range learners {
		if !v.holds(m) { // Keep spares it if it has been promoted meanwhile, also after other learners: the shard may then need it
			return Change{Kind: replica.RemoveMember, Node: m.ID, Keep: len(voters) + len(learners)}, true
		}
	}

	for _, m := range slices.SortedFunc(slices.Values(voters), v.worse(voters, s)) {
		if v.canSpare(voters, m) {
			return Change{Kind: replica.RemoveMember, Node: m.ID, Keep: len(voters) - 1}, true
		}
	}

	members := slices.Concat(voters, learners)
	held := count(members, v.holds)
	stuck := count(learners, func(m *member) bool { return m.LowDisk })
	if held-stuck < v.Replicas { // a stuck learner stays: its removal could free just enough space to have it chosen again
		if m := v.newcomer(members, s); m != nil && (held < v.Replicas || !m.LowDisk) {
			return Change{Kind: replica.AddMember, Node: m.ID}, true
		}
	}
	return Change{}, false
}

// canSpare reports whether a shard has enough voters without m. No removal takes the live voters below the replication factor. A leaving
// node is replaced first, unless all remaining nodes have the shard already.
func (v *view) canSpare(voters []*member, m *member) bool {
	left := without(voters, m)
	if !v.majority(left) || v.isWorthAwaiting(voters, m) {
		return false
	}

	least := v.Replicas
	if m.Leaving {
		least = min(least, v.stay+v.Starting)
	}
	if m.Removed {
		return true
	}
	return len(left) >= least && (!m.live() || count(left, (*member).live) >= least)
}

// restartTime is how long a node may be unreachable merely because it restarts.
const restartTime = 15 * time.Second

// isWorthAwaiting reports whether a voter may only be restarting, and its removal would cost a zone that another removal would not.
// That includes an unknown zone: the registry lacks it if the node has been down since the bootstrap.
func (v *view) isWorthAwaiting(voters []*member, m *member) bool {
	sharesZone := func(other *member) bool { return other.Zone != "" && neighbours(voters, other) > 0 }
	return !m.live() && m.Unreachable < restartTime && v.holds(m) && !sharesZone(m) && slices.ContainsFunc(voters, sharesZone)
}

// worse orders a shard's nodes by priority for removal: removed, unreachable for longest, leaving, with the most replicas in the same
// zone, with the highest load, and then with the most shards of the same leader zone.
func (v *view) worse(nodes []*member, s Shard) func(a, b *member) int {
	return func(a, b *member) int {
		return cmp.Or(
			before(a.Removed, b.Removed), cmp.Compare(b.Unreachable, a.Unreachable), before(a.Leaving, b.Leaving),
			neighbours(nodes, b)-neighbours(nodes, a), v.load(b, s)-v.load(a, s), b.byTurn[s.turn]-a.byTurn[s.turn], cmp.Compare(b.ID, a.ID),
		)
	}
}

// load scores how much giving up a shard would relieve a node: one shard, plus more if both the shard and the node's disk usage are large.
// Each move therefore lowers the sum of the squares of the nodes' shard counts and disk units, so rebalancing terminates.
func (v *view) load(m *member, s Shard) int {
	units := func(bytes uint64) float64 { return float64(bytes) / float64(v.unit) }
	return m.shards + int(math.Round(units(m.bytes)*units(s.Size)))
}

func before(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// neighbours counts the other nodes in m's zone.
func neighbours(nodes []*member, m *member) int {
	return count(nodes, func(other *member) bool { return other != m && other.Zone == m.Zone })
}

// newcomers returns the nodes that can take a replica of a shard with the given members.
func (v *view) newcomers(members []*member) []*member {
	return slices.DeleteFunc(slices.Clone(v.nodes), func(m *member) bool { return !m.live() || !m.stays() || slices.Contains(members, m) })
}

// newcomer returns the best of the newcomers, or nil.
func (v *view) newcomer(members []*member, s Shard) *member {
	all := v.newcomers(members)
	if len(all) == 0 {
		return nil
	}
	stay := slices.DeleteFunc(slices.Clone(members), func(m *member) bool { return !v.holds(m) })
	return slices.MinFunc(all, func(a, b *member) int {
		return cmp.Or(
			before(!a.LowDisk, !b.LowDisk), neighbours(stay, a)-neighbours(stay, b), v.load(a, s)-v.load(b, s),
			a.byTurn[s.turn]-b.byTurn[s.turn], cmp.Compare(a.ID, b.ID),
		)
	})
}

// move starts the most useful replica move: first for zone coverage, then for balance, then for the spread of preferred leaders. Ties go to
// the move that leaves the fuller of the two disks emptiest. The target counts as one unit fuller than it is, because queue sizes fluctuate
// and a smaller gain is not worth a copy.
func (v *view) move() (best Change, found bool) {
	var most []int
	for i, s := range v.Shards {
		voters := v.all(s.Voters)
		if len(voters) != v.Replicas || len(s.Learners) > 0 || count(voters, (*member).live) < len(voters) {
			continue
		}
		for _, to := range v.newcomers(voters) {
			with := append(slices.Clone(voters), to)
			// Score the move as if it were complete, and then restore the target.
			had := *to
			to.shards = had.shards + 1
			to.bytes = had.bytes + s.Size + v.unit
			from := slices.MinFunc(with, v.worse(with, s)) // the voter that will be removed after the promotion
			balance := v.load(from, s) - v.load(to, s)
			*to = had

			spread := neighbours(with, from) - neighbours(voters, to)
			switch {
			case from == to: // the new replica would be removed again
				continue
			case to.LowDisk: // the copy may never complete
				continue
			case from.moving || to.moving: // each node takes part in one move at a time
				continue
			case spread < 0: // it would cost zone coverage
				continue
			case spread == 0 && balance < 1: // it would gain nothing
				continue
			}

			leads := v.leader(i, voters).leads - v.leader(i, without(with, from)).leads
			share := from.byTurn[s.turn] - to.byTurn[s.turn]
			gain := []int{spread, balance, share, leads, -int(max(from.bytes-s.Size, to.bytes+s.Size))}
			if !found || slices.Compare(gain, most) > 0 {
				best = Change{Kind: replica.AddMember, Shard: topology.ShardID(i), Node: to.ID}
				most = gain
				found = true
			}
		}
	}
	return best, found
}

func without(nodes []*member, m *member) []*member {
	return slices.DeleteFunc(slices.Clone(nodes), func(other *member) bool { return other == m })
}
