package jepsen

import (
	"context"
	"fmt"
	"math/rand/v2"
)

// drawPartition draws a partition topology. Packets are dropped silently.
func (n *Nemesis) drawPartition(random *rand.Rand) (what string, begin, end func(context.Context) error) {
	order := random.Perm(n.Network.hosts) // the hosts' positions in the topology
	place := func(host int) int { return order[host-1] }
	first := 1
	for place(first) != 0 {
		first++
	}
	half := 1 + random.IntN(n.Network.hosts-1)

	shapes := []struct {
		what string
		lost func(from, to int) bool
	}{
		{fmt.Sprintf("host %d is isolated", first), func(from, to int) bool { return from == first || to == first }},
		{fmt.Sprintf("all packets from host %d are dropped", first), func(from, _ int) bool { return from == first }},
		{fmt.Sprintf("all packets to host %d are dropped", first), func(_, to int) bool { return to == first }},
		{"two partitions", func(from, to int) bool { return (place(from) < half) != (place(to) < half) }},
		{"one-way partition", func(from, to int) bool { return place(from) < half && place(to) >= half }},
		{fmt.Sprintf("two partitions bridged by host %d", first), func(from, to int) bool {
			return from != first && to != first && (place(from) <= half) != (place(to) <= half)
		}},
		{"a ring: each host reaches two neighbours on either side", func(from, to int) bool {
			apart := (place(from) - place(to) + n.Network.hosts) % n.Network.hosts
			return min(apart, n.Network.hosts-apart) > 2
		}},
		{"a quarter of all routes are dropped", func(from, to int) bool { return (place(from)*31+place(to)*17)%4 == 0 }},
	}

	shape := shapes[random.IntN(len(shapes))]
	return shape.what, func(context.Context) error { return n.Network.Drop(shape.lost) },
		func(context.Context) error { return n.Network.Drop(func(int, int) bool { return false }) }
}
