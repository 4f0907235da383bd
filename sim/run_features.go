package sim

import (
	"math"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// A feature is an optional part of the product. It counts once it has had an effect on a queue, and two features meet if both have had one
// on the same queue. Features are numbered after the activities, with which they share [Pair]. See plan_dense.go for how runs combine them.
const (
	withFIFO        = Activities + iota // a FIFO queue has delivered a message
	withFairness                        // a standard queue has stored a message with a group
	withDelays                          // the queue had delayed messages
	withDeadLetters                     // its redrive policy has moved a message
	withMoveTasks                       // a task has moved one of its messages
	withExpiry                          // a message has expired
	withPurges                          // it was purged
	withDiscards                        // an operator has deleted a message
	withSizeLimit                       // it has reached its limit
	withTopics                          // it was offered a topic's copy
	withFilters                         // a filter has withheld a copy
	withPolicies                        // its policy has decided on a copy
	withKeys                            // a request was signed with a rotating key
	withRetries                         // a retried send has succeeded
	withSplits                          // it has migrated
	withBackups                         // a backup has one of its messages
	withImports                         // an import has restored one, perhaps under another name
	withOldFormat                       // it has executed a command in an older format
	withLoad                            // it has shared the nodes with a burst
	withRecovery                        // its shard was recovered

	featuresEnd
)

// features records which features each queue has used.
type features struct {
	world     *World
	byQueue   map[string]activitySet
	recovered [groupIDs]bool
	hasLoad   bool
	sampledAt [groupIDs]time.Duration
}

func countFeatures(w *World) {
	f := &features{world: w, byQueue: map[string]activitySet{}}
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
	c, plan := e.Commit, &f.world.plan
	if _, redirected := c.Response.(*model.Redirect); c.Err != nil || redirected {
		return
	}
	name := c.Request.Resource().Key()
	f.note(name, withKeys, strings.HasPrefix(e.Request.By().Identity, keyPrefix))
	f.note(name, withOldFormat, len(plan.cluster.old) > 0 && node.Format(c.Format) < node.NewestFormat)
	switch r := c.Request.(type) {
	case wire.SendRequest:
		if slices.Contains(plan.load.heavy, name) {
			f.hasLoad = true
		} else if send, ok := r.(*wire.SendMessageRequest); ok {
			f.note(name, withFairness, send.MessageGroupID != "" && !wire.IsFIFO(name))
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
			f.note(t.Target, withTopics, r.Deliveries)
			f.note(t.Target, withPolicies, r.Deliveries && plan.cluster.enforces)
			for _, original := range plan.work.queues {
				f.note(original, withImports, r.IsImport() && strings.HasSuffix(t.Target, original))
			}
		}
	}
}

// sample reads the effects that no response shows from a shard's statistics.
func (f *features) sample(e event.Progress) {
	w := f.world
	if e.Shard == node.ControlShard || w.Now() < f.sampledAt[e.Shard]+500*time.Millisecond {
		return
	}
	f.sampledAt[e.Shard] = w.Now()
	for _, q := range e.State.Queues("", math.MaxInt) {
		limit, _ := wire.SizeLimit(q.SizeLimit, uint64(w.plan.cluster.maxQueue))
		f.note(q.Name, withLoad, f.hasLoad)
		f.note(q.Name, withRecovery, f.recovered[e.Shard])
		f.note(q.Name, withFIFO, q.Received > 0 && wire.IsFIFO(q.Name))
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
