package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/node/topology"
)

// DescribeLeaderZones lists the leader zones, and marks those that no node has. It returns "" if there are none.
func DescribeLeaderZones(s *admin.Status) string {
	known := knownZones(s)
	var all []string
	for _, zone := range s.LeaderZones {
		all = append(all, zone+when(!slices.Contains(known, zone), " (no node has this zone)"))
	}
	return strings.Join(all, ", ")
}

// knownZones returns the zones of the nodes, sorted.
func knownZones(s *admin.Status) (known []string) {
	for _, n := range s.Nodes {
		zone := n.Zone
		if n.Report != nil { // the node registry lacks the zone of a node that has just started
			zone = cmp.Or(n.Report.Zone, zone)
		}
		if zone != "" {
			known = append(known, zone)
		}
	}
	slices.Sort(known)
	return slices.Compact(known)
}

func unknownLeaderZones(f *Facts) (found []string) {
	if len(f.Nodes) == 1 { // it leads in any case
		return nil
	}

	known := knownZones(&f.Status)
	list := cmp.Or(strings.Join(known, ", "), "none")
	for _, zone := range f.LeaderZones {
		if !slices.Contains(known, zone) {
			found = append(found, fmt.Sprintf("zone %s (the nodes have: %s)", zone, list))
		}
	}
	return found
}

func distantNodes(f *Facts) (found []string) {
	for _, n := range f.Nodes {
		if n.Report != nil && n.Report.Distant {
			found = append(found, fmt.Sprintf("node %d in zone %s", n.ID, n.Zone))
		}
	}
	return found
}

// shardsOutsideLeaderZones leaves it to unknownLeaderZones if no node at all is in those zones.
func shardsOutsideLeaderZones(f *Facts) []string {
	inZone := map[topology.NodeID]bool{}
	for _, n := range f.Nodes {
		if slices.Contains(f.LeaderZones, n.Zone) {
			inZone[n.ID] = true
		}
	}

	outside := 0
	for _, s := range f.ShardList {
		if len(s.Voters) > 0 && !slices.ContainsFunc(s.Voters, func(id topology.NodeID) bool { return inZone[id] }) {
			outside++
		}
	}
	if len(inZone) == 0 || outside == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%d of %s", outside, english.Plural(f.Shards, "shard", ""))}
}
