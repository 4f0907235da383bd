package sim

import (
	"slices"

	"sqsd/node"
)

// Matrix is a range of activities or features, each pair of which has a coverage probe.
type Matrix struct {
	Name       string
	First, End Activity // End is exclusive
}

// Matrices returns the matrix of activities, which overlap in a shard, and that of features, which meet in a queue.
func Matrices() []Matrix {
	return []Matrix{{"activities", 0, Activities}, {"features", Activities, featuresEnd}}
}

// Has reports whether the pair belongs to the matrix.
func (m Matrix) Has(p Pair) bool { return m.First <= p.A && p.B < m.End }

// Pair is two activities or two features, the one with the lower number first.
type Pair struct{ A, B Activity }

func (p Pair) String() string { return p.A.String() + " + " + p.B.String() }

// Probe is the name of the coverage probe that counts the overlaps of the pair.
func (p Pair) Probe() string { return "overlap: " + p.String() }

// Impossible returns why the pair cannot overlap, or "" if it can.
func (p Pair) Impossible() string { return impossiblePairs[p] }

var impossiblePairs = map[Pair]string{
	{rebalance, sleep}:     "a shard with a learner stays awake",
	{snapshot, sleep}:      "a shard sleeps only while every member has the whole log",
	{bulkExpiry, sleep}:    "replicating the entry that expires the messages wakes the shard",
	{purging, sleep}:       "replicating the purge wakes the shard",
	{formatUpgrade, sleep}: "a shard stays awake until it has the format of its leader",

	{withFIFO, withFairness}:      "a fair queue is a standard queue",
	{withOldFormat, withRecovery}: "the simulator has no disasters with old binaries",
	{withLoad, withRecovery}:      "the simulator has no disasters with bursts",
}

// pairMembers describes the activities and features. At least one run in the product of two members' odds has their overlap.
var pairMembers = [featuresEnd]struct {
	name string
	odds int
}{
	splitCopy: {"split copy", 80}, rebalance: {"rebalance", 24}, snapshot: {"snapshot", 20}, moveTask: {"move task", 48},
	bulkExpiry: {"bulk expiry", 64}, purging: {"purge", 16}, backingUp: {"backup", 9}, importing: {"import", 10},
	formatUpgrade: {"format upgrade", 55}, fullDisk: {"full disk", 18}, leaderTransfer: {"leader transfer", 16}, sleep: {"sleep", 90},
	fanOut: {"fan-out", 12},

	withFIFO: {"FIFO", 5}, withFairness: {"fair queues", 5}, withDelays: {"delays", 4}, withDeadLetters: {"dead letters", 6},
	withMoveTasks: {"move tasks", 9}, withExpiry: {"expiry", 9}, withPurges: {"purges", 4}, withDiscards: {"discards", 6},
	withSizeLimit: {"size limits", 7}, withTopics: {"topics", 5}, withFilters: {"filters", 7}, withPolicies: {"policies", 6},
	withKeys: {"keys", 4}, withRetries: {"retries", 4}, withSplits: {"splits", 6}, withBackups: {"backups", 4}, withImports: {"imports", 9},
	withOldFormat: {"old formats", 8}, withLoad: {"load", 9}, withRecovery: {"recovery", 2},
}

func (a Activity) String() string { return pairMembers[a].name }

// rarity implements Rarity for the probe of a pair. The Corruption, Lite and Recovery profiles lack many activities and features.
func (p Pair) rarity(profile Profile) (runs int) {
	switch {
	case p.Impossible() != "", profile == Corruption, profile == Lite, (profile == Recovery) != (p.B == withRecovery):
		return 0
	case p == Pair{withImports, withRecovery}: // only a shard without a survivor is imported
		return 150
	}
	return pairMembers[p.A].odds * pairMembers[p.B].odds
}

// Pairs lists the pairs of all matrices, possible or not.
func Pairs() (all []Pair) {
	for _, m := range Matrices() {
		for a := m.First; a < m.End; a++ {
			for b := a + 1; b < m.End; b++ {
				all = append(all, Pair{a, b})
			}
		}
	}
	return all
}

// probePairs counts the pairs within a set that have a member in begun.
func (w *World) probePairs(set, begun activitySet) {
	for b := range featuresEnd {
		for a := Activity(0); a < b && set.has(b); a++ {
			if set.has(a) && (begun.has(a) || begun.has(b)) {
				w.probe(node.Probe(Pair{a, b}.Probe()))
			}
		}
	}
}

var pairsByProbe = func() map[string]Pair {
	all := map[string]Pair{}
	for _, p := range Pairs() {
		all[p.Probe()] = p
	}
	return all
}()

// overlapProbes returns the probes of the possible pairs.
func overlapProbes() (probes []string) {
	for _, p := range Pairs() {
		if p.Impossible() == "" {
			probes = append(probes, p.Probe())
		}
	}
	return probes
}

// overlaps returns the pairs of activities whose probes were hit.
func overlaps(probes map[string]int) []Pair {
	return slices.DeleteFunc(Pairs(), func(p Pair) bool { return p.B >= Activities || probes[p.Probe()] == 0 })
}
