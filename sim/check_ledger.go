package sim

import (
	"slices"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/node/recovery"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// The ledger holds a recovery to the cost that docs/guarantees.md states. It lists the commands of all shards, and marks those that a
// recovery has discarded. At the end of the run it accounts for every message (check_ledger_audit.go).
type ledger struct {
	world     *World
	entries   []ledgerEntry
	announced map[node.ShardID]recovery.ShardPlan
	recovered []node.ShardID
	replaying []node.ShardID // the recovered shards that are still applying the survivor's log
	waits     []*cause       // of the shards that wait for an import
	importing []node.ShardID
	imported  []model.BackupMessage
	originals []string // the message IDs of the imported deduplication IDs
}

type ledgerEntry struct {
	at        node.Position
	cmd       wire.Request
	response  wire.Response
	discarded bool
	forced    bool // only a recovery has committed it, so no client has seen its response
}

const (
	recoveredShard  = "shard recovered"
	lostWrites      = "recovery: acknowledged writes discarded"
	lostArrival     = "recovery: arrival of a transfer discarded"
	lostMigration   = "recovery: migration of a queue discarded"
	recoveredEmpty  = "recovery: backup imported into an empty shard"
	recoveredParent = "recovery: parent recovered in the middle of a split"
	recoveredGroup  = "recovery: control group recovered"
)

var recoveryProbes = []string{lostWrites, lostArrival, lostMigration, recoveredEmpty, recoveredParent, recoveredGroup}

func (l *ledger) isEmpty() bool     { return len(l.recovered) == 0 }
func (l *ledger) isImporting() bool { return len(l.importing) > 0 }

// accountable replaces a request that would purge messages or let them expire, so that only deletes remove any.
func accountable(req wire.Request) wire.Request {
	switch r := req.(type) {
	case *wire.PurgeQueueRequest:
		return &wire.ListQueueTagsRequest{QueueRef: r.QueueRef}
	case *wire.DeleteQueueRequest:
		return &wire.ListQueueTagsRequest{QueueRef: r.QueueRef}
	case *wire.CreateQueueRequest:
		r.Attributes = r.Attributes.Without(wire.AttrMessageRetentionPeriod)
	case *wire.SetQueueAttributesRequest:
		if r.Attributes = r.Attributes.Without(wire.AttrMessageRetentionPeriod); len(r.Attributes) == 0 {
			return &wire.ListQueueTagsRequest{QueueRef: r.QueueRef}
		}
	}
	return req
}

// note is called when the first replica applies a command.
func (l *ledger) note(at node.Position, cmd wire.Request, result queue.Result) {
	w := l.world
	if w.plan.Profile != Recovery || at.Shard == node.ControlShard || result.Err != nil {
		return
	}
	e := ledgerEntry{at: at, cmd: cmd, response: result.Response, forced: slices.Contains(l.replaying, at.Shard)}
	switch cmd := cmd.(type) {
	case *queue.RecoverCommand:
		l.replaying = slices.DeleteFunc(l.replaying, func(s node.ShardID) bool { return s == at.Shard })
		if len(cmd.Moved) > 0 {
			w.probe(recoveredParent)
		}
		if cmd.Empty {
			l.waits = append(l.waits, w.causes.add(cause{what: "the wait for an import", kind: ofShard, shard: int(at.Shard), from: w.Now(), to: forever}))
		}
	case *queue.ResumeCommand:
		for _, wait := range l.waits {
			if wait.shard == int(at.Shard) {
				wait.to = min(wait.to, w.Now())
			}
		}
	}
	l.entries = append(l.entries, e)
}

// announce records the plan that the operator has confirmed.
func (l *ledger) announce(plan *recovery.Plan) {
	for _, s := range plan.Shards {
		l.announced[s.Shard] = s
	}
}

// recover notes that a shard continues after an index, and checks that the plan has announced it.
func (l *ledger) recover(shard node.ShardID, kept uint64) {
	w := l.world
	l.recovered, l.replaying = append(l.recovered, shard), append(l.replaying, shard)
	if shard == node.ControlShard {
		w.probe(recoveredGroup)
		return
	}
	plan, announced := l.announced[shard]
	if !announced {
		engine.Violate(model.Durable, "", "%v was recovered, but no plan has announced that", model.Shard(shard))
	}
	l.discard(shard, kept, plan.Until)
}

// discard marks the commands of a shard after an index. None may have taken effect before until.
func (l *ledger) discard(shard node.ShardID, kept uint64, until wire.Time) {
	w := l.world
	for i := range l.entries {
		e := &l.entries[i]
		if e.at.Shard != shard || e.at.Index <= kept {
			continue
		}
		if e.discarded = true; e.at.Time < until {
			engine.Violate(model.Durable, e.cmd.Resource().Key(), "the recovery of %v undid %s at %d, although its plan keeps everything before %d",
				model.Shard(shard), e.cmd.Action(), e.at.Time, until)
		}
		if isSend(e.cmd) {
			w.probe(lostWrites)
		}
	}
}

// beginImport notes the shards that a plan says to import. The operator repeats an import until it succeeds, with the same shards.
func (l *ledger) beginImport(shards []node.ShardID) {
	for _, shard := range shards {
		if !slices.Contains(l.importing, shard) {
			l.importing = append(l.importing, shard)
		}
	}
}

// endImport notes the messages that a successful import must have restored, in a cluster with some number of shards.
func (l *ledger) endImport(file []byte, shards int) {
	content, _ := readBackup(file) // there may be none
	isSelected := func(name string) bool {
		return slices.Contains(l.importing, node.ShardID(l.world.plan.sharding().Owner(name, shards)))
	}
	for _, m := range content.Messages {
		if isSelected(m.Queue) {
			l.world.probe(recoveredEmpty)
			l.imported = append(l.imported, m)
		}
	}
	for _, s := range content.Sends {
		if isSelected(s.Queue) {
			l.originals = append(l.originals, s.MessageID)
		}
	}
	l.importing = nil
}
