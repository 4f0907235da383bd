package check

import (
	"reflect"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// Log is the canonical log of every group: each command with the result of the first replica that applied it. All other replicas, and
// the same one after a restart, must apply the same commands with the same results. They may skip only what a snapshot contains.
type Log struct {
	Commands [Groups][]model.Commit
	Terms    [Groups][]uint64 // by index; 0 if no replica has applied the entry
	// All has the commands of all shards in the order in which they were first applied, including rollbacks and what they have discarded.
	All       []model.Commit
	AppliedAt []time.Duration // parallel to All
	Rollbacks int             // the total over all groups

	env      *env
	findings *Findings
	origins  map[origin]model.Position // where each proposal was applied
	kept     [Groups][]uint64          // by era: the last entry that the rollback at its end has kept
	cursors  byReplica[cursor]
}

// origin identifies a proposed command.
type origin struct {
	shard          topology.ShardID
	proposer       topology.NodeID
	boot, sequence uint64
}

// cursor is a replica's position in the canonical log, in one boot.
type cursor struct {
	started  bool // next is valid
	next     int
	diverged bool // the replica has other ticks than the first one, so positions are not comparable
}

func checkLog(env *env, findings *Findings) *Log {
	l := &Log{env: env, findings: findings, origins: map[origin]model.Position{}}
	env.on.ReplicaOpening.Subscribe(l.cursors.reset)
	env.on.Applying.Subscribe(l.checkTerm)
	env.on.Applied.Subscribe(l.checkCommand)
	env.on.SnapshotInstalled.Subscribe(l.skipTo)
	env.on.Recovering.Subscribe(func(r event.Replica) { l.cursors.of(r).started = false })
	env.on.RolledBack.Subscribe(l.rollBack)
	return l
}

// WasRecovered reports whether a recovery has rolled any group back.
func (l *Log) WasRecovered() bool { return l.Rollbacks > 0 }

// Position translates a position in a group's current log for package model.
func (l *Log) Position(at replica.Position) model.Position {
	p := inspect.ModelPosition(at)
	for era, kept := range l.kept[at.Shard] {
		if at.Index > kept {
			p.Era = uint32(era + 1)
		}
	}
	return p
}

// checkTerm checks that the entry at a committed index never changes.
func (l *Log) checkTerm(e event.Entry) {
	terms := &l.Terms[e.Shard]
	for uint64(len(*terms)) <= e.Index {
		*terms = append(*terms, 0)
	}

	if first := (*terms)[e.Index]; first != 0 && first != e.Term {
		engine.Violate(model.Durable, "", "node %d considers entry %d of term %d committed in %v, but the committed entry has term %d",
			e.Machine, e.Index, e.Term, model.Shard(e.Shard), first)
	}
	(*terms)[e.Index] = e.Term
}

func (l *Log) checkCommand(e event.Command) {
	c := l.cursors.of(e.Replica)
	log := l.Commands[e.Shard]
	commit := *e.Commit
	if c.diverged {
		return
	}
	if !c.started {
		c.started = true
		c.next = search(log, commit.At)
	}

	switch {
	case c.next == len(log):
		l.env.on.Committed.Publish(e)
		l.extend(commit)
	case inspect.ComparePositions(log[c.next].At, commit.At) != 0:
		missed := log[c.next]
		engine.Violate(model.Durable, missed.Request.Resource().Key(), "node %d applied %s at %v and skipped the command committed at %d.%d: %s",
			e.Machine, e.Request.Action(), commit.At.Location(), missed.At.Index, missed.At.Sub,
			inspect.Call(missed.Request, missed.Response, missed.Err))
	case log[c.next].At.Proposer != commit.At.Proposer && (log[c.next].At.Proposer == 0 || commit.At.Proposer == 0):
		c.diverged = true
		l.findings.Differ(model.Linearizable, commit.Request.Resource().Key(),
			"replicas diverged: queue time stopped within entry %d of %v on only one of them: node %d applied %s of %v, the first "+
				"replica applied %s of %v", e.At.Index, model.Shard(e.Shard), e.Machine, e.Request.Action(), commit.At,
			log[c.next].Request.Action(), log[c.next].At)
	default:
		l.compare(e.Machine, log[c.next], commit)
	}

	c.next++
}

// search returns the index of the first command at or after a position.
func search(log []model.Commit, at model.Position) int {
	i, _ := slices.BinarySearchFunc(log, at, func(c model.Commit, at model.Position) int { return inspect.ComparePositions(c.At, at) })
	return i
}

// extend appends a command that is new to all replicas.
func (l *Log) extend(c model.Commit) {
	shard := c.At.Shard
	log := l.Commands[shard]
	if n := len(log); n > 0 {
		last := log[n-1].At
		if inspect.ComparePositions(last, c.At) >= 0 {
			engine.Violate(model.Durable, c.Request.Resource().Key(), "%s was applied at %v, after %d.%d, which has been lost",
				c.Request.Action(), c.At.Location(), last.Index, last.Sub)
		}
		if c.At.Time < last.Time {
			engine.Violate(model.MonotonicTime, c.Request.Resource().Key(), "queue time went backwards from %d to %d at %v",
				last.Time, c.At.Time, c.At.Location())
		}
	}

	if c.At.Proposer != 0 {
		id := origin{topology.ShardID(shard), topology.NodeID(c.At.Proposer), c.At.Boot, c.At.Seq}
		if first, twice := l.origins[id]; twice {
			engine.Violate(model.AtMostOnce, c.Request.Resource().Key(), "one proposal of %s was applied twice, at %d.%d and at %v",
				c.Request.Action(), first.Index, first.Sub, c.At.Location())
		}
		l.origins[id] = c.At
	}

	l.Commands[shard] = append(log, c)
	if topology.ShardID(shard) != topology.ControlShard { // the specification has only queues
		l.All = append(l.All, c)
		l.AppliedAt = append(l.AppliedAt, l.env.Now())
	}
}

// compare compares what a replica has applied with the canonical log.
func (l *Log) compare(who topology.NodeID, want, got model.Commit) {
	at := got.At
	at.Time = want.At.Time
	if want.At != at || !reflect.DeepEqual(want.Request, got.Request) {
		engine.Violate(model.Durable, got.Request.Resource().Key(),
			"node %d applied a different command at %v than the committed one:\n  committed %v %s\n  applied   %v %s", who,
			got.At.Location(), want.At, inspect.Call(want.Request, want.Response, want.Err), got.At,
			inspect.Call(got.Request, got.Response, got.Err))
	}

	if want.At.Time != got.At.Time || !reflect.DeepEqual(want.Response, got.Response) || !reflect.DeepEqual(want.Err, got.Err) {
		if l.findings.Difference == nil {
			l.findings.OtherResult = &got
		}
		l.findings.Differ(model.Linearizable, got.Request.Resource().Key(),
			"replicas diverged: node %d returned a different result at %v:\n  first at %d: %s\n  now at %d: %s", who, at.Location(),
			want.At.Time, inspect.Call(want.Request, want.Response, want.Err), got.At.Time, inspect.Call(got.Request, got.Response, got.Err))
	}
}

func (l *Log) skipTo(e event.Snapshot) {
	*l.cursors.of(e.Replica) = cursor{started: true, next: search(l.Commands[e.Shard], model.Position{Index: e.Index + 1})}
}

func (l *Log) rollBack(e event.Rollback) {
	terms := l.Terms[e.Shard]
	log := l.Commands[e.Shard]
	kept := l.Position(replica.Position{Shard: e.Shard, Index: min(e.Kept, uint64(max(1, len(terms))-1))})
	end := search(log, model.Position{Index: kept.Index + 1})

	for _, c := range log[end:] {
		l.env.on.Discarded.Publish(c)
	}

	l.Terms[e.Shard] = terms[:min(int(kept.Index)+1, len(terms))]
	l.Commands[e.Shard] = log[:end]
	l.kept[e.Shard] = append(l.kept[e.Shard], kept.Index)

	l.Rollbacks++
	if e.Shard != topology.ControlShard {
		now := l.env.Now()
		l.AppliedAt = append(l.AppliedAt, now)
		l.All = append(l.All, model.Commit{
			At: model.Position{
				Shard: kept.Shard, Era: uint32(len(l.kept[e.Shard])), Index: kept.Index, Time: l.env.Epoch + wire.Time(now.Milliseconds()),
			},
			Request: &model.Rollback{Kept: kept, At: int64(now), Forgotten: e.Forgotten},
		})
	}
}
