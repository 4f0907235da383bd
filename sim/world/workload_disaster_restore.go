package world

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/model/spec"
	"sqsd/node/backup"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// The operator restores the shards that a recovery has restarted empty. Its first attempts are interrupted or have other flags, and each
// may run at another node. It runs the successful command again.

const mostDetours = 3 // per run

// restore takes the next step towards resuming the shards that wait.
func (d *disaster) restore(ctx context.Context, at *process) error {
	const detourPercent = 65
	r := d.world.imports.restores
	whole := backup.Selection{Shards: d.importing}
	if d.backup == nil {
		return d.giveUp(ctx, at)
	}

	if d.world.plan.adminScenarios && !r.triedWrongFiles && len(r.waits) > 0 {
		r.triedWrongFiles = true
		if err := r.tryWrongFiles(ctx, at, d.backup); err != nil {
			return err
		}
	}

	plan, err := r.run(ctx, at, d.backup, backup.Selection{Shards: d.importing, DryRun: true, SkipExpired: true})
	if slices.ContainsFunc(d.importing, func(shard topology.ShardID) bool { return r.waits[shard] == nil }) {
		// The shard has resumed. A client may since have deleted a subscribed queue, and a queue that survived in a split is spared only
		// by a command with the same --again label. The operator accepts that the queue returns, or gets duplicates.
		plan.Problems = slices.DeleteFunc(plan.Problems, func(p string) bool {
			return strings.Contains(p, "but a subscription of topic") || (r.usedAgain && strings.Contains(p, "would deliver them twice"))
		})
	}
	switch {
	case err != nil:
		return err
	case len(plan.Problems) > 0:
		d.checkProblems(plan.Problems)
		return d.giveUp(ctx, at)
	case r.detours < mostDetours && len(r.waiting()) > 0 && r.random.Chance(detourPercent):
		r.detours++
		return cmp.Or(r.detour(ctx, at, d.backup), errors.New("the restore may be incomplete"))
	}

	if w := d.world; w.plan.adminScenarios && r.detours > 0 && r.replaced == nil && len(w.imports.jobs) == 0 && r.random.Chance(50) {
		whole.Replace = true // only once, because a split may forbid it
		r.replaced = slices.Clone(d.importing)
	}

	whole.Verified = plan.Checksum
	if _, err := r.run(ctx, at, d.backup, whole); err != nil {
		return err
	}

	whole.Replace = d.world.plan.adminScenarios && len(r.waits) == 0 // it must not affect shards that serve
	again, err := r.run(ctx, at, d.backup, whole)
	if err != nil {
		return err
	}
	for _, q := range again.ByQueue {
		if q.Messages > 0 && !d.mayHaveLacked(q.Queue) {
			engine.Violate(model.AtMostOnce, q.Queue, "repeating a successful import of shards %v restored %d more messages",
				d.importing, q.Messages)
		}
	}

	content, _ := readBackup(d.backup) // it has been checked
	d.world.on.ShardsImported.Publish(event.Import{Backup: content})
	d.importing = nil
	return nil
}

// mayHaveLacked reports whether a queue of a surviving shard may not have existed during an import. The import then leaves out the messages
// that were in transfer to the queue, and a later import restores them for the first time.
func (d *disaster) mayHaveLacked(name string) bool {
	wasDeleted := slices.ContainsFunc(d.world.seen.Log.All, func(c model.Commit) bool {
		r, deletes := c.Request.(*wire.DeleteQueueRequest)
		return deletes && r.Name == name && c.Err == nil
	})
	return wasDeleted && !slices.Contains(d.importing, topology.ShardID(d.world.ownerOf(name)))
}

// checkProblems checks that an import has a reason to reject the latest backup: its age, a policy, or messages from another file.
func (d *disaster) checkProblems(problems []string) {
	if w := d.world; !w.plan.cluster.enforces && len(w.imports.jobs) == 0 && d.strikes == 1 {
		engine.Violate(model.Durable, "", "an import of shards %v rejects a complete backup of the cluster: %s", d.importing, problems[0])
	}
}

// giveUp resumes the shards without their data.
func (d *disaster) giveUp(ctx context.Context, at *process) error {
	r := d.world.imports.restores
	r.givenUp = append(r.givenUp, d.importing...)
	if err := at.daemon.Recovery.Resume(ctx, d.importing); err != nil {
		return err
	}
	at.acknowledge("sqsd recover --no-backup", func(*process) string { return r.stillWaits(d.importing) })
	d.importing = nil
	return nil
}

// detour runs an import that selects only a part of what waits, is interrupted, or both.
func (r *restores) detour(ctx context.Context, at *process, file []byte) error {
	w := r.world
	s := backup.Selection{Shards: r.waiting(), Again: oneOf(r.random, "", "", "again")}
	r.usedAgain = r.usedAgain || s.Again != ""
	switch content, _ := readBackup(file); {
	case r.random.Chance(30):
		s.Shards = []topology.ShardID{oneOf(r.random, s.Shards...)}
	case r.random.Chance(30) && len(content.Queues) > 0:
		s.Queues = []string{oneOf(r.random, content.Queues...).Name}
	}

	switch delay := r.random.Spread(restoreUpload); r.random.Between(0, 3) {
	case 0: // a truncated upload
		file = file[:r.random.Between(0, len(file)-2)]
	case 1: // a cancelled command
		interrupted, cancel := at.tasks.WithTimeout(ctx, delay, nil)
		defer cancel()
		ctx = interrupted
	case 2:
		victim := oneOf(r.random, append(w.having(int(s.Shards[0])), at)...)
		w.After(delay, func() { w.on.recoveryStep.Publish(victim) }) // it may crash
	}

	_, err := r.run(ctx, at, file, s)
	return err
}

// restoreUpload is how long a backup takes to reach the node.
const restoreUpload = 80 * time.Millisecond

// run runs an import, and checks what it reports.
func (r *restores) run(ctx context.Context, at *process, file []byte, s backup.Selection) (backup.Restored, error) {
	before := r.waiting()
	in := &upload{ctx: ctx, at: at, rest: file, piece: len(file)/uploadPieces + 1, pause: restoreUpload / uploadPieces}
	got, err := at.daemon.Restore(ctx, in, s, nil)

	if err == nil && len(s.Shards) > 0 {
		r.checkSelection(file, s.Shards, got)
	}
	if len(s.Queues) > 0 && len(got.Resumed) > 0 {
		engine.Violate(model.Durable, "", "an import of only the queues %q resumes the shards %v", s.Queues, got.Resumed)
	}

	if err != nil || s.DryRun {
		return got, err
	}

	at.acknowledge("sqsd import", func(*process) string {
		isOpen := func(shard topology.ShardID) bool {
			return slices.Contains(got.Waiting, shard) && (len(s.Queues) > 0 || len(got.Problems) > 0 || !slices.Contains(s.Shards, shard))
		}
		return r.stillWaits(slices.DeleteFunc(before, isOpen))
	})
	return got, nil
}

// A shard that a recovery has restarted empty must accept only an import until it resumes. Unless the operator abandons its data, it must
// by then have its queues, topics and subscriptions of the backup, and each queue's messages once and in order. Together these keep FIFO
// order across a restore. The check follows the shard's log, and trusts nothing that the import reports.

// restores tracks the shards that wait for an import.
type restores struct {
	world   *World
	random  engine.Random
	detours int
	waits   map[topology.ShardID]*shardRestore
	givenUp []topology.ShardID

	triedWrongFiles bool
	usedAgain       bool               // an attempt has had an --again label
	replaced        []topology.ShardID // shards replaced by sqsd import --replace
	subscribed      []subscribedQueue  // the subscriptions that no rollback can have discarded
}

type subscribedQueue struct {
	shard            topology.ShardID // the topic's shard
	topic, id, queue string
	since            time.Duration
}

// shardRestore is what a waiting shard has received.
type shardRestore struct {
	since    time.Duration
	created  map[string]bool     // the keys of queues and topics, the IDs of subscriptions, and the results of sendName
	messages map[string][]string // IDs by queue
	next     map[uint32]uint64   // by session: the number of the next new transfer
}

func newShardRestore(since time.Duration) *shardRestore {
	return &shardRestore{since, map[string]bool{}, map[string][]string{}, map[uint32]uint64{}}
}

func newRestores(w *World) *restores {
	r := &restores{world: w, random: w.stream("restores"), waits: map[topology.ShardID]*shardRestore{}}
	w.on.Committed.Subscribe(r.follow)
	w.on.Committed.Subscribe(r.followSubscriptions)
	return r
}

func (r *restores) waiting() []topology.ShardID { return slices.Sorted(maps.Keys(r.waits)) }

// stillWaits names one of the shards that waits, or returns "".
func (r *restores) stillWaits(shards []topology.ShardID) string {
	for _, shard := range shards {
		if r.waits[shard] != nil {
			return fmt.Sprintf("%v still waits for an import", model.Shard(shard))
		}
	}
	return ""
}

func (r *restores) follow(e event.Command) {
	if cmd, ok := e.Request.(*queue.RecoverCommand); ok && cmd.Empty {
		r.waits[e.Shard] = newShardRestore(r.world.Now())
	}
	if _, ok := e.Request.(*queue.ResetImportCommand); ok && e.Result.Err == nil {
		if r.waits[e.Shard] == nil || !slices.Contains(r.replaced, e.Shard) {
			engine.Violate(model.Durable, "", "an import emptied %v, which was serving or not selected for --replace", model.Shard(e.Shard))
		}
		r.waits[e.Shard] = newShardRestore(r.waits[e.Shard].since)
	}

	s := r.waits[e.Shard]
	if s == nil {
		return
	}

	key := e.Request.Resource().Key()
	isClient := key != "" && e.Request.By().Identity != queue.Importer.Identity
	switch cmd := e.Request.(type) {
	case *queue.AcceptCommand:
		isClient = !e.Commit.Request.(*model.Accept).IsImport()
		s.accept(cmd, e.Result.Response.(*queue.AcceptResponse))
	case *wire.CreateQueueRequest, *wire.CreateTopicRequest:
		s.created[key] = true
	case *wire.SubscribeRequest:
		s.created[cmd.ID] = true
	case *queue.RememberCommand:
		for _, send := range cmd.Sends() {
			s.created[sendName(key, send.DeduplicationID)] = true
		}
	case *queue.ResumeCommand:
		if !slices.Contains(r.givenUp, e.Shard) {
			r.checkComplete(e.Shard, s)
		}
		r.givenUp = slices.DeleteFunc(r.givenUp, func(shard topology.ShardID) bool { return shard == e.Shard })
		delete(r.waits, e.Shard)
	}

	if isClient {
		engine.Violate(model.Durable, key, "%v executed %s while it waited for an import", model.Shard(e.Shard), e.Request.Action())
	}
}

func (r *restores) followSubscriptions(e event.Command) {
	topic := e.Request.Resource().Name
	switch cmd := e.Request.(type) {
	case *wire.SubscribeRequest:
		if got, ok := e.Result.Response.(*wire.SubscribeResponse); ok {
			r.subscribed = append(r.subscribed, subscribedQueue{e.Shard, topic, got.ID, spec.QueueOf(cmd.Endpoint), r.world.Now()})
		}
	case *wire.UnsubscribeRequest:
		r.subscribed = slices.DeleteFunc(r.subscribed, func(s subscribedQueue) bool { return s.id == cmd.ID })
	case *wire.DeleteTopicRequest:
		r.subscribed = slices.DeleteFunc(r.subscribed, func(s subscribedQueue) bool { return s.topic == topic })
	case *queue.RecoverCommand:
		r.subscribed = slices.DeleteFunc(r.subscribed, func(s subscribedQueue) bool { return s.shard == e.Shard })
	}
}

func sendName(queue, id string) string { return fmt.Sprintf("%q of queue %s", id, queue) }

func (s *shardRestore) accept(cmd *queue.AcceptCommand, got *queue.AcceptResponse) {
	end := got.First + uint64(len(got.Outcomes))
	for i, t := range cmd.Transfers {
		if n := cmd.First + uint64(i); n >= s.next[cmd.From] && n < end && got.Outcomes[n-got.First] == queue.Accepted {
			s.messages[t.Target] = append(s.messages[t.Target], t.MessageID())
		}
	}
	s.next[cmd.From] = max(s.next[cmd.From], end)
}

// checkComplete compares a shard that resumes with the backup. It skips the queues of an unfinished split, which may have survived.
func (r *restores) checkComplete(shard topology.ShardID, s *shardRestore) {
	w := r.world
	file, _ := readBackup(w.disaster.backup)
	require := func(name, what string) {
		if !s.created[name] {
			engine.Violate(model.Durable, "", "%v resumed before the import had restored %s %s", model.Shard(shard), what, name)
		}
	}

	for _, t := range file.Topics {
		if key := wire.Topic(t.Name).Key(); w.plan.sharding().First(key) == uint32(shard) {
			require(key, "topic")
			for _, b := range t.Subscriptions {
				require(b.ID, "subscription")
			}
		}
	}

	owns := func(queue string) bool {
		return w.plan.sharding().Owner(queue, w.shards()) == uint32(shard) && w.splits.settled[shard] <= s.since
	}
	for _, b := range r.subscribed {
		if b.since < s.since && owns(b.queue) {
			require(b.queue, "the subscribed queue")
		}
	}

	for _, send := range file.Sends {
		if send.Sequence == "" && owns(send.Queue) {
			require(sendName(send.Queue, send.DeduplicationID), "deduplication ID")
		}
	}

	want := map[string][]string{}
	for _, m := range file.Messages {
		want[m.Queue] = append(want[m.Queue], m.ID)
	}
	for _, q := range file.Queues {
		if !owns(q.Name) {
			continue
		}
		require(q.Name, "queue")
		if !slices.Equal(s.messages[q.Name], want[q.Name]) {
			engine.Violate(model.Durable, q.Name, "%v resumed with %d restored messages, which are not the backup's %d in their order: %v",
				model.Shard(shard), len(s.messages[q.Name]), len(want[q.Name]), model.Compare("IDs", s.messages[q.Name], want[q.Name]))
		}
	}
}

// checkSelection checks that an import of some shards reports no more queues and topics than they can hold at any stage of a split.
func (r *restores) checkSelection(file []byte, shards []topology.ShardID, got backup.Restored) {
	plan := r.world.plan
	selected := map[string]bool{}
	see := func(key string) {
		for n := plan.cluster.first(); n <= plan.cluster.shards; n++ {
			if slices.Contains(shards, topology.ShardID(plan.sharding().Owner(key, n))) {
				selected[key] = true
			}
		}
	}

	content, _ := readBackup(file) // the import has read it
	for _, q := range content.Queues {
		see(q.Name)
	}
	for _, m := range content.Messages { // a message in transfer may name a queue that is not listed
		see(m.Queue)
	}
	for _, t := range content.Topics {
		see(wire.Topic(t.Name).Key())
	}

	if got.Queues+got.Topics > len(selected) {
		engine.Violate(model.FinalDelete, "", "an import of shards %v covers %d queues and %d topics, but only %d belong to those shards",
			shards, got.Queues, got.Topics, len(selected))
	}
}

// restorable has the messages of the backups that the operator may import after a disaster. Their IDs do not identify them: a message can
// be in two backups, and twice in one after a recovery. The key is therefore the transfer that restores the message.
type restorable map[string]*model.BackupMessage

func transferKey(t *queue.Transfer) string {
	return string(queue.AppendCommand(nil, &queue.AcceptCommand{Transfers: []queue.Transfer{*t}}))
}

// add adds the messages of a backup that has been checked. file may be nil.
func (r restorable) add(file []byte) {
	content, _ := readImport(file)
	_, _ = backup.Read(bytes.NewReader(file), backup.Visitor{Message: func(m *queue.BackupMessage) error {
		m.Due = content.Messages[0].Due
		t, err := m.Transfer()
		if key := transferKey(&t); r[key] == nil {
			r[key] = &content.Messages[0]
		}
		content.Messages = content.Messages[1:]
		return err
	}})
}
