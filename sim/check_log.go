package sim

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/controller"
	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// observer keeps the canonical log of every shard: each command with the result of the first replica that applied it. All other
// replicas, and the same one after a restart, must apply the same commands with the same results. They may leave out only what a
// snapshot has brought.
type observer struct {
	world   *World
	shards  [][]model.Commit
	all     []model.Commit            // of all shards, in the order in which they were first applied
	origins map[origin]model.Position // where each proposed command was applied
	terms   map[term]node.NodeID      // who was seen leading
	// elections are the times at which a leader of a new term was first seen.
	elections []time.Duration
	// restored is when a snapshot last became the state of a node, by shard.
	restored []time.Duration
	arrivals moveArrivals
	// entries are the terms of committed entries, by shard; 0 if nobody has applied the entry.
	entries    [][]uint64
	together   beginnings
	cutovers   cutovers
	stored     map[int]storedSend        // by the number of the call's first step
	views      map[viewOf]model.Position // of the barriers that replicas have opened views at
	upgradedAt []time.Duration           // by shard: when it was first seen in the newest format

	members         []node.Members          // by shard: at the latest entry that a replica has applied
	applied         []uint64                // by shard: that entry
	claims          []node.Claim            // under which learners were added
	removed         []node.NodeID           // whose removal the operator has seen complete
	registry        *controller.Registry    // the latest committed one
	registryRecords map[node.ShardID]uint64 // the version of the record that stores it, by group
	registrySince   time.Duration           // when there first was one

	cut *historyCut // nil until a shard is recovered

	tasks []bool // a move task was started, by shard
}

// origin identifies a proposed command.
type origin struct {
	shard          node.ShardID
	proposer       node.NodeID
	boot, sequence uint64
}

// term is a raft term of a shard.
type term struct {
	shard  int
	number uint64
}

func newObserver(w *World) *observer {
	return &observer{
		world: w, shards: make([][]model.Commit, groupIDs),
		origins: map[origin]model.Position{}, terms: map[term]node.NodeID{},
		restored: make([]time.Duration, groupIDs), entries: make([][]uint64, groupIDs),
		together: beginnings{latest: make([]int, groupIDs)},
		tasks:    make([]bool, groupIDs),
		arrivals: newArrivals(groupIDs),
		cutovers: cutovers{world: w, copying: make([]string, w.plan.cluster.shards), done: make([]uint64, w.plan.cluster.shards)},
		stored:   map[int]storedSend{}, views: map[viewOf]model.Position{},
		upgradedAt: slices.Repeat([]time.Duration{forever}, groupIDs),
		members:    make([]node.Members, groupIDs), applied: make([]uint64, groupIDs),
		registry: &controller.Registry{}, registryRecords: map[node.ShardID]uint64{}, registrySince: forever,
	}
}

// replicaObserver observes a replica, in one boot.
type replicaObserver struct {
	world    *World
	process  *process
	round    round
	started  bool
	next     int  // the next command, as an index of the canonical log
	diverged bool // it has other ticks than the first replica, so that positions do not compare
}

// Applied implements node.Observer.
func (o *replicaObserver) Applied(at node.Position, format node.Format, cmd wire.Request, result queue.Result) {
	w := o.world
	if o.process.isFenced() {
		return
	}
	o.round.applied(cmd, result, format, w.disks.Work)
	w.splits.noteCommand(at, cmd, result)
	commit := model.Commit{
		At: modelPosition(at), Format: byte(format), Request: w.command(cmd), Response: response(result.Response), Err: result.Err,
	}
	w.Trace.Hash(engine.KindApply, uint64(o.process.id), at.Index<<20|uint64(at.Sub)<<4|uint64(at.Shard))
	if w.Trace.Writing() {
		o.process.printf("applies %d/%d.%d at %d: %s", at.Shard, at.Index, at.Sub, at.Time,
			describe(commit.Request, commit.Response, commit.Err))
	}
	w.record(Event{Kind: EventApply, Node: o.process.id, Shard: at.Shard, Number: at.Index, Sub: at.Sub})
	if o.diverged {
		return
	}
	w.observer.arrivals.note(at, cmd, result)
	w.fanOut.noteApplied(o.process, &commit)
	log := w.observer.shards[at.Shard]
	if !o.started {
		o.started = true
		o.next, _ = slices.BinarySearchFunc(log, commit.At, func(c model.Commit, at model.Position) int {
			return comparePositions(c.At, at)
		})
	}
	switch {
	case o.next == len(log):
		w.keys.checkApplied(at, cmd)
		w.observer.checkRegistry(at.Shard, cmd, result)
		w.observer.cutovers.note(at.Shard, cmd, result)
		w.noteActivityCommand(at.Shard, cmd, result)
		w.observer.checkStoredOnce(&commit)
		w.fanOut.note(&commit, cmd)
		w.disaster.ledger.note(at, cmd, result)
		w.observer.together.note(log, at, changed(cmd, result))
		w.observer.extend(commit)
	case comparePositions(log[o.next].At, commit.At) != 0:
		missed := log[o.next]
		engine.Violate(model.Durable, missed.Request.Resource().Key(), "node %d applied %s at %v and skipped the command committed at %d.%d: %s",
			o.process.id, cmd.Action(), commit.At.Location(), missed.At.Index, missed.At.Sub, describe(missed.Request, missed.Response, missed.Err))
	case log[o.next].At.Proposer != commit.At.Proposer && (log[o.next].At.Proposer == 0 || commit.At.Proposer == 0):
		o.diverged = true
		w.differ(model.Linearizable, commit.Request.Resource().Key(),
			"replicas diverged: queue time stopped within entry %d of %v on only one of them: node %d applied %s of %v, the first "+
				"replica applied %s of %v", at.Index, model.Shard(at.Shard), o.process.id, cmd.Action(), commit.At,
			log[o.next].Request.Action(), log[o.next].At)
	default:
		w.observer.compare(o.process.id, log[o.next], commit)
	}
	o.next++
}

// Committed implements node.Observer: an index has one entry for ever.
func (o *replicaObserver) Committed(shard node.ShardID, index, term uint64) {
	w := o.world
	if o.process.isFenced() {
		return
	}
	o.round.begin(index, w.disks.Work)
	log := &w.observer.entries[shard]
	for uint64(len(*log)) <= index {
		*log = append(*log, 0)
	}
	if first := (*log)[index]; first != 0 && first != term {
		engine.Violate(model.Durable, "", "node %d considers entry %d of term %d committed in %v, but the committed entry has term %d",
			o.process.id, index, term, model.Shard(shard), first)
	}
	(*log)[index] = term
}

// Restored implements node.Observer.
func (o *replicaObserver) Restored(shard node.ShardID, index uint64) {
	o.world.Trace.Hash(engine.KindRestore, uint64(o.process.id), index)
	o.process.printf("shard %d: installs a snapshot at entry %d", shard, index)
	o.process.restored[shard] = o.world.Now()
	o.world.observer.restored[shard] = o.world.Now()
	o.world.record(Event{Kind: EventRestore, Node: o.process.id, Shard: shard, Number: index})
	o.started, o.diverged, o.round = true, false, round{}
	o.next, _ = slices.BinarySearchFunc(o.world.observer.shards[shard], index+1, func(c model.Commit, index uint64) int {
		return cmp.Compare(c.At.Index, index)
	})
}

// extend appends a command that is new to all replicas.
func (o *observer) extend(c model.Commit) {
	w, shard := o.world, c.At.Shard
	log := o.shards[shard]
	if n := len(log); n > 0 {
		last := log[n-1].At
		if comparePositions(last, c.At) >= 0 {
			engine.Violate(model.Durable, c.Request.Resource().Key(), "%s was applied at %v, after %d.%d, which has been lost",
				c.Request.Action(), c.At.Location(), last.Index, last.Sub)
		}
		if c.At.Time < last.Time {
			engine.Violate(model.MonotonicTime, c.Request.Resource().Key(), "queue time went backwards from %d to %d at %v",
				last.Time, c.At.Time, c.At.Location())
		}
	}
	if c.At.Proposer != 0 {
		id := origin{node.ShardID(shard), node.NodeID(c.At.Proposer), c.At.Boot, c.At.Seq}
		if first, twice := o.origins[id]; twice {
			engine.Violate(model.AtMostOnce, c.Request.Resource().Key(), "one proposal of %s was applied twice, at %d.%d and at %v",
				c.Request.Action(), first.Index, first.Sub, c.At.Location())
		}
		o.origins[id] = c.At
	}
	o.shards[shard] = append(log, c)
	if int(shard) == controlGroup { // the specification has only queues
		return
	}
	w.probeCommit(&c)
	w.probeImport(&c)
	o.all = append(o.all, c)
}

// compare compares what a replica has applied with the canonical log.
func (o *observer) compare(who node.NodeID, want, got model.Commit) {
	w := o.world
	at := got.At
	at.Time = want.At.Time
	if want.At != at || !reflect.DeepEqual(want.Request, got.Request) {
		engine.Violate(model.Durable, got.Request.Resource().Key(),
			"node %d applied a different command at %v than the committed one:\n  committed %v %s\n  applied   %v %s", who,
			got.At.Location(), want.At, describe(want.Request, want.Response, want.Err), got.At, describe(got.Request, got.Response, got.Err))
	}
	if want.At.Time != got.At.Time || !reflect.DeepEqual(want.Response, got.Response) || !reflect.DeepEqual(want.Err, got.Err) {
		if w.difference == nil {
			w.otherResult = &got
		}
		w.differ(model.Linearizable, got.Request.Resource().Key(),
			"replicas diverged: node %d returned a different result at %v:\n  first at %d: %s\n  now at %d: %s", who, at.Location(),
			want.At.Time, describe(want.Request, want.Response, want.Err), got.At.Time, describe(got.Request, got.Response, got.Err))
	}
}

// advanced checks a replica after it has advanced. A term has one leader.
func (o *observer) advanced(p *process, shard int) {
	m := p.member(shard)
	status := m.replica.BasicStatus()
	if p.isFenced() && status.Leading && !m.leading {
		engine.Violate(model.Linearizable, "", "node %d leads %v, although a recovery has declared it lost", p.id, model.Shard(shard))
	}
	if o.cut == nil { // a recovery upgrades the format in another branch of the log
		o.world.formats.watch(p, shard, &status)
	}
	if m.last = status.Last; status.Applied > o.applied[shard] && status.Failed == nil && !p.hasLostData() {
		o.applied[shard] = status.Applied
		o.noteMembers(&status)
		o.world.noteSizes(shard, m.replica)
	}
	if status.Format == node.NewestFormat {
		o.upgradedAt[shard] = min(o.upgradedAt[shard], o.world.Now())
	}
	o.world.fanOut.noteStatus(p, &status)
	o.world.watchChanges(p, &status)
	o.world.splits.checkStill(p, shard)
	if status.Leading != m.leading {
		m.leading = status.Leading
		o.world.causes.noteLeader(p, shard, m.leading)
		kind := EventFollows
		if m.leading {
			kind = EventLeads
		}
		o.world.record(Event{Kind: kind, Node: p.id, Shard: node.ShardID(shard), Number: status.Term})
	}
	if !status.Leading {
		return
	}
	if queue, why := m.replica.CheckPolls(); why != "" && status.Failed == nil {
		engine.Violate(model.PromptDelivery, queue, "a receive is still waiting on node %d, although %s", p.id, why)
	}
	p.ledAt = o.world.Now()
	defer o.world.noteActivityStatus(p, &status)
	t := term{shard, status.Term}
	leader, known := o.terms[t]
	if !known {
		o.terms[t] = p.id
		o.elections = append(o.elections, o.world.Now())
		o.world.lastLeader[shard] = p.id
		p.printf("leads shard %d in term %d", shard, status.Term)
		return
	}
	if leader != p.id {
		engine.Violate(model.Linearizable, "", "nodes %d and %d both lead %v in term %d", leader, p.id, model.Shard(shard), status.Term)
	}
}

func modelPosition(at node.Position) model.Position {
	return model.Position{
		Shard: uint32(at.Shard), Index: at.Index, Sub: at.Sub, Read: at.Read, Time: at.Time,
		Proposer: uint64(at.Proposer), Boot: at.Boot, Seq: at.Seq,
	}
}

// command translates a command for package model.
func (w *World) command(cmd wire.Request) wire.Request {
	switch c := cmd.(type) {
	case *queue.TickCommand, *queue.BarrierCommand, *queue.PutUsersCommand, *queue.PutNodesCommand, *queue.RememberCommand,
		*queue.RecoverCommand, *queue.ResumeCommand:
		return &model.Tick{}
	case *queue.ReleaseCommand:
		return &model.Release{QueueName: c.QueueName, Handles: c.Handles}
	case *queue.AcceptCommand:
		accept := &model.Accept{From: c.From, First: c.First, Deliveries: c.HasDeliveries()}
		if accept.Deliveries {
			accept.From = queue.TargetShard(c.From)
		}
		for i := range c.Transfers {
			m := &c.Transfers[i]
			accept.Transfers = append(accept.Transfers, model.Transfer{
				Source: m.Source, Target: m.Target, MessageID: m.MessageID(), Redriven: m.Reason == queue.Redrive,
				Restored: w.restoredMessage(m), Refused: m.IsRefused(),
			})
		}
		return accept
	case *queue.SplitCommand:
		return &model.Split{Shards: c.Shards, Migrate: c.Migrate}
	case *queue.CopyCommand:
		return &model.Copy{Name: c.QueueName}
	case *queue.FreezeCommand:
		return &model.Freeze{}
	case *queue.IngestCommand:
		if !c.IsFinal() {
			return &model.Tick{}
		}
		return &model.Ingest{Number: c.Number}
	case *queue.CutoverCommand:
		return &model.Cutover{Number: c.Number}
	case *queue.SettleCommand:
		to := queue.TargetShard(c.To)
		return &model.Settle{To: to, First: c.First, Accepted: accepted(c.Outcomes), Deliveries: to != c.To}
	}
	return cmd
}

// response translates a result for package model.
func response(resp wire.Response) wire.Response {
	switch r := resp.(type) {
	case *queue.AcceptResponse:
		return &model.Outcomes{First: r.First, Accepted: accepted(r.Outcomes)}
	case *queue.Users, *queue.Nodes:
		return wire.Empty{}
	case *queue.IngestResponse:
		return &model.Ingested{Number: r.Ingested}
	case *queue.Redirect:
		return &model.Redirect{}
	}
	return resp
}

func accepted(outcomes []queue.Outcome) []bool {
	var list []bool
	for _, o := range outcomes {
		list = append(list, o == queue.Accepted)
	}
	return list
}

func comparePositions(a, b model.Position) int {
	return cmp.Or(cmp.Compare(a.Index, b.Index), cmp.Compare(a.Sub, b.Sub))
}
