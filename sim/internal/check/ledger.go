package check

import (
	"slices"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/node/recovery"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// The ledger holds a recovery to the cost that docs/guarantees.md states. It lists the commands of all shards, and marks those that a
// recovery has discarded. At the end of the run it accounts for every message (ledger_audit.go).
type ledger struct {
	env       *env
	fanOut    *FanOut
	entries   []ledgerEntry
	announced map[node.ShardID]recovery.ShardPlan
	replaying []node.ShardID // the recovered shards that are still applying the survivor's log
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

// The probes of what recoveries cost.
const (
	ProbeLostWrites      node.Probe = "recovery: acknowledged writes discarded"
	ProbeLostArrival     node.Probe = "recovery: arrival of a transfer discarded"
	ProbeLostMigration   node.Probe = "recovery: migration of a queue discarded"
	ProbeRecoveredEmpty  node.Probe = "recovery: backup imported into an empty shard"
	ProbeRecoveredParent node.Probe = "recovery: parent recovered in the middle of a split"
	ProbeRecoveredGroup  node.Probe = "recovery: control group recovered"
)

func checkLedger(env *env, log *Log, fanOut *FanOut) {
	if !env.Recovery {
		return
	}
	l := &ledger{env: env, fanOut: fanOut, announced: map[node.ShardID]recovery.ShardPlan{}}
	env.on.Committed.Subscribe(l.add)
	env.on.RecoveryConfirmed.Subscribe(l.announce)
	env.on.RolledBack.Subscribe(func(e event.Rollback) {
		if e.Forgotten {
			l.discard(e.Shard, e.Kept, 0)
		} else {
			l.recover(e.Shard, e.Kept)
		}
	})
	env.on.ShardsImported.Subscribe(l.addImported)
	env.on.Drained.Subscribe(func(struct{}) {
		if log.WasRecovered() {
			l.audit()
		}
	})
}

func (l *ledger) add(e event.Command) {
	if e.Shard == node.ControlShard || e.Result.Err != nil {
		return
	}
	forced := slices.Contains(l.replaying, e.Shard)
	l.entries = append(l.entries, ledgerEntry{at: e.At, cmd: e.Request, response: e.Result.Response, forced: forced})
	if cmd, ok := e.Request.(*queue.RecoverCommand); ok {
		l.replaying = slices.DeleteFunc(l.replaying, func(s node.ShardID) bool { return s == e.Shard })
		if len(cmd.Moved) > 0 {
			l.env.Probe(ProbeRecoveredParent)
		}
	}
}

// announce records the plan that the operator has confirmed.
func (l *ledger) announce(plan *recovery.Plan) {
	for _, s := range plan.Shards {
		l.announced[s.Shard] = s
	}
}

// recover notes that a shard continues after an index, and checks that the plan has announced it.
func (l *ledger) recover(shard node.ShardID, kept uint64) {
	l.replaying = append(l.replaying, shard)
	if shard == node.ControlShard {
		l.env.Probe(ProbeRecoveredGroup)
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
	for i := range l.entries {
		e := &l.entries[i]
		if e.at.Shard != shard || e.at.Index <= kept {
			continue
		}
		if e.discarded = true; e.at.Time < until {
			engine.Violate(model.Durable, e.cmd.Resource().Key(), "the recovery of %v undid %s at %d, although its plan keeps everything before %d",
				model.Shard(shard), e.cmd.Action(), e.at.Time, until)
		}
		if wire.IsSend(e.cmd) {
			l.env.Probe(ProbeLostWrites)
		}
	}
}

// addImported notes the messages that a successful import must have restored.
func (l *ledger) addImported(e event.Import) {
	isSelected := func(name string) bool {
		return slices.Contains(e.Shards, node.ShardID(l.env.Sharding.Owner(name, e.ShardCount)))
	}
	for _, m := range e.Backup.Messages {
		if isSelected(m.Queue) {
			l.env.Probe(ProbeRecoveredEmpty)
			l.imported = append(l.imported, m)
		}
	}
	for _, s := range e.Backup.Sends {
		if isSelected(s.Queue) {
			l.originals = append(l.originals, s.MessageID)
		}
	}
}
