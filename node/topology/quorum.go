package topology

import "slices"

// Quorum returns the size of the smallest majority of n voters. Any two quorums of a group intersect. A group without voters never has one.
func Quorum(n int) int { return n/2 + 1 }

// HasQuorum reports whether the voters that satisfy counts form a quorum. It calls counts once for each voter, in order.
func HasQuorum[V any](voters []V, counts func(V) bool) bool {
	n := 0
	for _, v := range voters {
		if counts(v) {
			n++
		}
	}
	return n >= Quorum(len(voters))
}

// LosesQuorum reports whether a group has no quorum while some nodes are down. Nodes that are not voters make no difference.
func LosesQuorum(voters, down []NodeID) bool {
	return !HasQuorum(voters, func(id NodeID) bool { return !slices.Contains(down, id) })
}

// FaultTolerance returns how many of n voters can fail while the others still form a quorum.
func FaultTolerance(n int) int { return n - Quorum(n) }
