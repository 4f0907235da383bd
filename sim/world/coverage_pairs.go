package world

import (
	"math"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/codec"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/event"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// Matrix is a range of activities or features, each pair of which has a coverage probe.
type Matrix struct {
	Name       string
	First, End Activity // End is exclusive
}

// Matrices returns the pairwise coverage matrices: activities per shard, and features per queue.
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

	{withFIFO, withFairness}:           "a fair queue is a standard queue",
	{withFairness, withReceiveRetries}: "only a FIFO queue has receive attempts",
	{withOldFormat, withRecovery}:      "the simulator has no disasters with old binaries",
	{withBackoff, withLoad}:            "the simulator has no backoff with bursts",
	{withPauses, withLoad}:             "the simulator has no pauses with bursts",
	{withDeliveryLimits, withLoad}:     "the simulator has no delivery limits with bursts",
	{withLoad, withRecovery}:           "the simulator has no disasters with bursts",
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
	withReceiveRetries: {"receive retries", 20}, withBackoff: {"backoff", 12}, withPauses: {"pauses", 12},
	withDeliveryLimits: {"delivery limits", 20},
}

func (a Activity) String() string { return pairMembers[a].name }

// rarity implements Rarity for the probe of a pair. The Corruption, Lite, Recovery and Upgrade profiles lack many activities and features.
func (p Pair) rarity(profile Profile) (runs int) {
	switch {
	case p.Impossible() != "", profile == Corruption, profile == Lite, profile == Upgrade, (profile == Recovery) != (p.B == withRecovery):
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
				w.probe(replica.Probe(Pair{a, b}.Probe()))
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
func overlapProbes() []string {
	return lists.Map(lists.Filter(Pairs(), func(p Pair) bool { return p.Impossible() == "" }), Pair.Probe)
}

// overlaps returns the pairs of activities whose probes were hit.
func overlaps(probes map[string]int) []Pair {
	return slices.DeleteFunc(Pairs(), func(p Pair) bool { return p.B >= Activities || probes[p.Probe()] == 0 })
}

// A feature is an optional part of the product. It counts once it has had an effect on a queue, and two features meet if both have had one
// on the same queue. Features are numbered after the activities, with which they share [Pair]. See plan_dense.go for how runs combine them.
const (
	withFIFO           = Activities + iota // a FIFO queue has delivered a message
	withFairness                           // a standard queue has stored a message with a group
	withDelays                             // the queue had delayed messages
	withDeadLetters                        // its redrive policy has moved a message
	withMoveTasks                          // a task has moved one of its messages
	withExpiry                             // a message has expired
	withPurges                             // it was purged
	withDiscards                           // an operator has deleted a message
	withSizeLimit                          // it has reached its limit
	withTopics                             // it was offered a topic's copy
	withFilters                            // a filter has withheld a copy
	withPolicies                           // its policy has decided on a copy
	withKeys                               // a request was signed with a rotating key
	withRetries                            // a retried send has succeeded
	withReceiveRetries                     // a FIFO receive has repeated an earlier one
	withBackoff                            // it had messages in flight under a retry backoff
	withPauses                             // it was paused
	withDeliveryLimits                     // it has reached its delivery rate or its in-flight limit
	withSplits                             // it has migrated
	withBackups                            // a backup has one of its messages
	withImports                            // an import has restored one, perhaps under another name
	withOldFormat                          // it has executed a command in an older format
	withLoad                               // it has shared the nodes with a burst
	withRecovery                           // its shard was recovered

	featuresEnd
)

// features records which features each queue has used.
type features struct {
	world     *World
	byQueue   map[string]activitySet
	handles   map[string]bool // the first receipt handle of each receive
	recovered [groupIDs]bool
	hasLoad   bool
	sampledAt [groupIDs]time.Duration
}

func countFeatures(w *World) {
	f := &features{world: w, byQueue: map[string]activitySet{}, handles: map[string]bool{}}
	w.on.Committed.Subscribe(f.noteCommand)
	w.on.GroupAdvanced.Subscribe(f.sample)
	w.on.ended.Subscribe(func(op *operation) {
		f.note(op.Request.Resource().Key(), withRetries, op.Succeeded() && op.step.isRetry())
	})

	w.on.reporting.Subscribe(func(r *Report) {
		for _, b := range r.History.Backups {
			for i := range b.Messages {
				f.note(b.Messages[i].Queue, withBackups, true)
			}
		}
		for _, name := range w.plan.queues() {
			w.probePairs(f.byQueue[name], f.byQueue[name])
		}
	})
}

func (f *features) note(queue string, feature Activity, isUsed bool) {
	if isUsed {
		f.byQueue[queue] |= 1 << feature
	}
}

func (f *features) noteCommand(e event.Command) {
	c := e.Commit
	plan := &f.world.plan
	if _, redirected := c.Response.(*model.Redirect); c.Err != nil || redirected {
		return
	}

	name := c.Request.Resource().Key()
	f.note(name, withKeys, strings.HasPrefix(e.Request.By().Identity, keyPrefix))
	f.note(name, withOldFormat, len(plan.cluster.old) > 0 && codec.Format(c.Format) < codec.NewestFormat)

	switch r := c.Request.(type) {
	case wire.SendRequest:
		if slices.Contains(plan.load.heavy, name) {
			f.hasLoad = true
		} else if send, ok := r.(*wire.SendMessageRequest); ok {
			f.note(name, withFairness, send.MessageGroupID != "" && !wire.IsFIFO(name))
		}
	case *wire.ReceiveMessageRequest:
		if got := inspect.Received(c.Response); len(got) > 0 {
			f.note(name, withReceiveRetries, f.handles[got[0].ReceiptHandle])
			f.handles[got[0].ReceiptHandle] = true
		}
	case *wire.PurgeQueueRequest:
		f.note(name, withPurges, true)
	case *wire.DiscardRequest:
		got, ok := c.Response.(*wire.BatchResponse)
		f.note(name, withDiscards, ok && len(got.Successful) > 0)
	case *model.Ingest:
		f.note(r.Name, withSplits, true)
	case *model.Recover:
		f.recovered[e.Shard] = true
	case *model.Accept:
		for _, t := range r.Transfers {
			f.note(t.Target, withTopics, r.Copies)
			f.note(t.Target, withPolicies, r.Copies && plan.cluster.enforces)
			for _, original := range plan.work.queues {
				f.note(original, withImports, r.IsImport() && strings.HasSuffix(t.Target, original))
			}
		}
	}
}

// sample reads the effects that no response shows from a shard's statistics.
func (f *features) sample(e event.Progress) {
	w := f.world
	if e.Shard == topology.ControlShard || w.Now() < f.sampledAt[e.Shard]+500*time.Millisecond {
		return
	}

	f.sampledAt[e.Shard] = w.Now()
	for _, q := range e.State.Queues("", math.MaxInt) {
		limit, _ := wire.SizeLimit(q.SizeLimit, uint64(w.plan.cluster.maxQueue))
		f.note(q.Name, withLoad, f.hasLoad)
		f.note(q.Name, withRecovery, f.recovered[e.Shard])
		f.note(q.Name, withFIFO, q.Received > 0 && wire.IsFIFO(q.Name))
		f.note(q.Name, withBackoff, q.Backoff.Initial > 0 && q.InFlight > 0)
		f.note(q.Name, withPauses, q.PauseEnd != 0)
		f.note(q.Name, withDeliveryLimits, q.Throttled || (q.MaxInFlight > 0 && q.InFlight-q.InBackoff >= q.MaxInFlight))
		f.note(q.Name, withDelays, q.Delayed > 0)
		f.note(q.Name, withDeadLetters, q.DeadLettered > 0)
		f.note(q.Name, withMoveTasks, q.Moved > 0)
		f.note(q.Name, withExpiry, q.Expired > 0)
		f.note(q.Name, withSizeLimit, limit > 0 && q.Bytes >= limit)
	}

	for _, t := range e.State.Topics("", math.MaxInt) {
		for _, s := range t.Subscriptions {
			f.note(s.Queue, withFilters, s.Filtered > 0)
		}
	}
}
