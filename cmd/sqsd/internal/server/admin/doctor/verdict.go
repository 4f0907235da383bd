package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/node/control/health"
	"sqsd/node/topology"
)

// This file presents the problems of the server's health verdict. It decides nothing.

// subject identifies the problems that one check presents.
type subject struct {
	kind     health.Kind
	waitsFor health.Wait
}

// present returns a check that describes each problem of a kind. It omits empty descriptions.
func present(kind health.Kind, describe func(*Facts, health.Problem) string) func(*Facts) []string {
	return func(f *Facts) (found []string) {
		f.presented[subject{kind: kind}] = true
		for _, p := range f.verdict.Of(kind) {
			if text := describe(f, p); text != "" {
				found = append(found, text)
			}
		}
		return found
	}
}

// problems returns a check that lists the problems of a kind.
func problems(kind health.Kind) func(*Facts) []string { return present(kind, describe) }

// reported returns a check that presents a kind of problem from the nodes' reports, which have its details.
func reported(kind health.Kind, describe func(*admin.Report) string) func(*Facts) []string {
	return func(f *Facts) []string {
		f.presented[subject{kind: kind}] = true
		return nodes(describe)(f)
	}
}

// repairWaits returns the check for the repairs that wait for one reason.
func repairWaits(reason health.Wait, advice string) check {
	return check{RepairWaits, advice, false, func(f *Facts) (found []string) {
		f.presented[subject{health.RepairWaits, reason}] = true
		for _, p := range f.verdict.Of(health.RepairWaits) {
			if p.WaitsFor == reason {
				found = append(found, describe(f, p))
			}
		}
		return found
	}}
}

func describe(_ *Facts, p health.Problem) string {
	parts := []string{NameGroups(p.Shards), when(len(p.Nodes) > 0, "%s", Named("node", p.Nodes)), p.Detail}
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), ": ")
}

// otherProblems lists the problems that no earlier check has presented, which come from a newer server.
func otherProblems(f *Facts) (found []string) {
	for _, p := range f.verdict.Problems {
		if !f.presented[subject{p.Kind, p.WaitsFor}] {
			found = append(found, fmt.Sprintf("%s (%s)", p.Kind, describe(f, p)))
		}
	}
	return found
}

// NameGroups names some shards, which may include the control group.
func NameGroups(ids []topology.ShardID) string {
	var names []string
	if shards := admin.WithoutControlGroup(ids); len(shards) > 0 {
		names = append(names, Named("shard", shards))
	}
	if slices.Contains(ids, topology.ControlShard) {
		names = append(names, topology.ControlShard.Name())
	}
	return strings.Join(names, " and ")
}

// node returns a node's status, which has only the ID if the node is unknown.
func (f *Facts) node(id topology.NodeID) admin.NodeStatus {
	if i := slices.IndexFunc(f.Nodes, func(n admin.NodeStatus) bool { return n.ID == id }); i >= 0 {
		return f.Nodes[i]
	}
	return admin.NodeStatus{ID: id}
}

var unreachable = present(health.Unreachable, func(f *Facts, p health.Problem) string {
	n := f.node(p.Nodes[0])
	switch why := when(n.Problem != "", " (%s)", n.Problem); {
	case !n.CertificateExpired.IsZero(): // that has its own finding, and the node may well run
		return ""
	case n.UnreachableSince.IsZero():
		return fmt.Sprintf("node %d is not responding%s", n.ID, why)
	default:
		return fmt.Sprintf("node %d for %v%s", n.ID, time.Since(n.UnreachableSince).Round(time.Second), why)
	}
})

// catchingUp lists the lagging voters whose leaders report their progress.
func catchingUp(f *Facts) (found []string) {
	for _, p := range f.verdict.Of(health.Lagging) {
		for _, c := range f.catchUpsOf(p) {
			found = append(found, fmt.Sprintf("%s: node %d (%s)", c.Shard.Name(), c.Node, c.Progress()))
		}
	}
	return found
}

// lagging omits the problems that catchingUp covers in full.
var lagging = present(health.Lagging, func(f *Facts, p health.Problem) string {
	covered := len(f.catchUpsOf(p))
	return when(covered == 0 || covered < len(p.Shards)*len(p.Nodes), "%s", describe(f, p))
})

func (f *Facts) catchUpsOf(p health.Problem) []health.CatchUp {
	return slices.DeleteFunc(slices.Clone(f.CatchUps), func(c health.CatchUp) bool {
		return !slices.Contains(p.Shards, c.Shard) || !slices.Contains(p.Nodes, c.Node)
	})
}

var upgrading = present(health.Upgrading, func(f *Facts, p health.Problem) string {
	text := NameGroups(p.Shards) + ": " + p.Detail
	for _, id := range p.Nodes {
		switch r := f.node(id).Report; {
		case r == nil:
			text += fmt.Sprintf(", node %d is down", id)
		case r.Format < r.BinaryFormat:
			text += fmt.Sprintf(", node %d runs with --max-format %d", id, r.Format)
		default:
			text += fmt.Sprintf(", node %d runs version %s", id, r.Version)
		}
	}
	return text
})
