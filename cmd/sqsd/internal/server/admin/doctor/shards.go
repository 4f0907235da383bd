package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/node/control/health"
	"sqsd/node/control/membership"
	"sqsd/node/topology"
)

// describeShards names shards, each with its number of queues and its voters that are down, if those are known.
func (f *Facts) describeShards(ids []topology.ShardID) (found []string) {
	for _, id := range ids {
		text := fmt.Sprintf("shard %d", id)
		if int(id) < len(f.ShardList) {
			if s := f.ShardList[id]; len(f.Down(s.Voters)) > 0 {
				text += fmt.Sprintf(" (queues: %d, %s)", s.Queues, AreDown(f.Down(s.Voters)))
			}
		}
		found = append(found, text)
	}
	return found
}

// shardsWith returns a check that lists the shards with a kind of problem.
func shardsWith(kind health.Kind) func(*Facts) []string {
	return func(f *Facts) []string {
		f.presented[subject{kind: kind}] = true
		return f.describeShards(admin.WithoutControlGroup(f.verdict.Shards(kind)))
	}
}

// controlGroupWith returns a check that describes the control group if it has a problem of some kinds.
func controlGroupWith(kinds ...health.Kind) func(*Facts) []string {
	return func(f *Facts) []string {
		g := f.ControlGroup
		if !slices.Contains(f.verdict.Shards(kinds...), topology.ControlShard) {
			return nil
		}
		text := DescribeControlGroup(&g.ControlGroup)
		if down := f.Down(g.Voters); len(down) > 0 {
			text += "; " + AreDown(down)
		}
		return []string{text}
	}
}

// DescribeControlGroup names the control group's members.
func DescribeControlGroup(g *membership.ControlGroup) string {
	if len(g.Voters) == 0 {
		return "no reachable replica"
	}

	text := "voters " + List(g.Voters, ", ")
	if len(g.Voters) < g.Replicas {
		text += fmt.Sprintf(" (%d of %d)", len(g.Voters), g.Replicas)
	}
	if len(g.Learners) > 0 {
		text += "; learners " + List(g.Learners, ", ")
	}
	if g.Leader == 0 {
		return text + "; no leader"
	}
	return fmt.Sprintf("%s; leader %d", text, g.Leader)
}

// zonesWithQuorums finds the zones without which a shard has no quorum. A cluster in a single zone has chosen not to survive its loss.
func zonesWithQuorums(f *Facts) (found []string) {
	nodes := map[string][]topology.NodeID{}
	for _, n := range f.Nodes {
		if n.Zone != "" {
			nodes[n.Zone] = append(nodes[n.Zone], n.ID)
		}
	}

	for _, zone := range slices.Sorted(maps.Keys(nodes)) {
		stopped := 0
		for _, s := range f.ShardList {
			settled := s.State == admin.Healthy && len(f.Down(s.Voters)) == 0 // else its placement is about to change
			if settled && topology.LosesQuorum(s.Voters, nodes[zone]) {
				stopped++
			}
		}
		if stopped > 0 && len(nodes) > 1 {
			found = append(found, fmt.Sprintf("zone %s: %d of %s", zone, stopped, english.Plural(f.Shards, "shard", "")))
		}
	}
	return found
}

// machinesWithQuorums finds the machines that hold several voters of a group, which has no quorum without them.
func machinesWithQuorums(f *Facts) (found []string) {
	nodes := map[string][]topology.NodeID{}
	for _, n := range f.Nodes {
		if machine := n.Machine(); machine != "" {
			nodes[machine] = append(nodes[machine], n.ID)
		}
	}

	for _, machine := range slices.Sorted(maps.Keys(nodes)) {
		here := nodes[machine]
		isAtRisk := func(voters []topology.NodeID) bool {
			shared := slices.DeleteFunc(slices.Clone(voters), func(id topology.NodeID) bool { return !slices.Contains(here, id) })
			return len(shared) > 1 && topology.LosesQuorum(voters, shared)
		}

		var groups []string
		if n := len(slices.DeleteFunc(slices.Clone(f.ShardList), func(s admin.ShardStatus) bool { return !isAtRisk(s.Voters) })); n > 0 {
			groups = append(groups, fmt.Sprintf("%d of %s", n, english.Plural(f.Shards, "shard", "")))
		}
		if f.ControlGroup != nil && isAtRisk(f.ControlGroup.Voters) {
			groups = append(groups, "the control group")
		}

		if len(groups) > 0 {
			found = append(found, fmt.Sprintf("%s (nodes %s): %s", machine, List(here, ", "), strings.Join(groups, " and ")))
		}
	}
	return found
}

// AreDown says that one or more nodes are down.
func AreDown(ids []topology.NodeID) string {
	if len(ids) == 1 {
		return fmt.Sprintf("node %d is down", ids[0])
	}
	return fmt.Sprintf("nodes %s are down", List(ids, ", "))
}

// List joins node or shard IDs.
func List[ID topology.NodeID | topology.ShardID](ids []ID, separator string) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(ids), "[]"), " ", separator)
}
