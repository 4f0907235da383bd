package sim

import "slices"

// Pair is two activities, the one with the lower number first.
type Pair struct{ A, B Activity }

func (p Pair) String() string { return p.A.String() + " + " + p.B.String() }

// Probe is the name of the coverage probe that counts the overlaps of the pair in a shard.
func (p Pair) Probe() string { return "overlap: " + p.String() }

// Impossible returns why the activities cannot overlap, or "" if they can.
func (p Pair) Impossible() string { return impossiblePairs[p] }

var impossiblePairs = map[Pair]string{
	{rebalance, sleep}:     "a shard with a learner stays awake",
	{snapshot, sleep}:      "a shard sleeps only while every member has the whole log",
	{bulkExpiry, sleep}:    "replicating the entry that expires the messages wakes the shard",
	{purging, sleep}:       "replicating the purge wakes the shard",
	{formatUpgrade, sleep}: "a shard stays awake until it has the format of its leader",
}

// overlapOdds says how hard each activity is to overlap with. At least one run in the product of two activities' odds has their overlap.
var overlapOdds = [Activities]int{
	splitCopy: 80, rebalance: 24, snapshot: 20, moveTask: 48, bulkExpiry: 64, purging: 16, backingUp: 9, importing: 10, formatUpgrade: 55,
	fullDisk: 18, leaderTransfer: 16, sleep: 90, fanOut: 12,
}

// overlapRarity implements Rarity for the probe of a pair. The Corruption, Lite and Recovery profiles lack many activities.
func overlapRarity(probe string, profile Profile) (runs int, isOverlap bool) {
	for _, p := range Pairs() {
		if p.Probe() != probe {
			continue
		}
		if p.Impossible() != "" || profile == Corruption || profile == Lite || profile == Recovery {
			return 0, true
		}
		return overlapOdds[p.A] * overlapOdds[p.B], true
	}
	return 0, false
}

// Pairs lists all pairs of activities, possible or not.
func Pairs() (all []Pair) {
	for a := range Activities {
		for b := a + 1; b < Activities; b++ {
			all = append(all, Pair{a, b})
		}
	}
	return all
}

// overlapProbes returns the probes of the possible pairs.
func overlapProbes() (probes []string) {
	for _, p := range Pairs() {
		if p.Impossible() == "" {
			probes = append(probes, p.Probe())
		}
	}
	return probes
}

// overlaps returns the pairs whose probes were hit.
func overlaps(probes map[string]int) []Pair {
	return slices.DeleteFunc(Pairs(), func(p Pair) bool { return probes[p.Probe()] == 0 })
}
