package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/node/queue"
)

// unlessOutvoted hides from a comparison the nodes that report their own mismatch in one of the flags, which is already a finding. The
// comparison still covers settings that have no majority.
func unlessOutvoted(compare func(*Facts) []string, flags ...string) func(*Facts) []string {
	namesFlag := func(mismatch string) bool {
		flag, _, _ := strings.Cut(mismatch, " ")
		return slices.Contains(flags, flag)
	}

	return func(f *Facts) []string {
		rest := *f
		rest.Nodes = slices.DeleteFunc(slices.Clone(f.Nodes), func(n admin.NodeStatus) bool {
			return n.Report != nil && slices.ContainsFunc(n.Report.Mismatches, namesFlag)
		})
		return compare(&rest)
	}
}

// partialProfiles finds the keys that only some of the credentials files have.
func partialProfiles(f *Facts) (found []string) {
	holders := map[string][]string{}
	reporting := 0
	for _, n := range f.Nodes {
		if n.Report != nil {
			reporting++
			for _, p := range n.Report.Profiles {
				holders[p] = append(holders[p], fmt.Sprintf("node %d", n.ID))
			}
		}
	}

	for _, p := range slices.Sorted(maps.Keys(holders)) {
		if len(holders[p]) < reporting {
			found = append(found, p+": only on "+strings.Join(holders[p], ", "))
		}
	}
	return found
}

// ownAccess describes a node's flags. What it enforces may be stricter.
func ownAccess(r *admin.Report) string {
	if r.Signed {
		return "requests must be signed, --access is " + string(r.Access)
	}
	return "--access is off, without --credentials"
}

// namespaceMismatches finds the nodes whose account or region differs from a shard's. Until a shard has them, it compares the nodes.
func namespaceMismatches(f *Facts) (found []string) {
	if len(f.Namespaces) == 0 {
		return differences(func(r *admin.Report) string { return r.Namespace.Flags(queue.Namespace{}) })(f)
	}
	for _, used := range f.Namespaces {
		found = append(found, nodes(func(r *admin.Report) string {
			own := r.Namespace
			return when(own != used, "runs with %s, but shards use %s", own.Flags(used), used.Flags(own))
		})(f)...)
	}
	return found
}
