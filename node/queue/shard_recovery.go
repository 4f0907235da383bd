package queue

import (
	"slices"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// A shard that is recovered after the loss of its quorum continues from one surviving replica, and so may have forgotten entries whose
// effects other shards have seen. A [RecoverCommand] reconciles it with them:
//
//   - Its transfers and migrations get numbers from a new epoch. Otherwise their targets would discard new ones as duplicates of forgotten
//     ones. Unsettled transfers are sent again under their new numbers, so they may arrive twice.
//   - It accepts a gap in the transfers that it receives, because their source has already settled the forgotten ones.
//   - It drops the queues that a split has already moved to a later shard.

// recovery is the state that the latest [RecoverCommand] has left.
type recovery struct {
	epoch        uint32 // 0 if the shard was never recovered
	awaitsImport bool
}

// Code implements codec.Record.
func (r *recovery) Code(c *codec.Coder) {
	c.Format(byte(codec.FormatRecovery))
	c.Uint32(&r.epoch)
	c.Bool(&r.awaitsImport)
}

func (m *Machine) saveRecovery() {
	m.put(keys.InShard(m.key[:0], keys.Recovery), &m.recovery)
}

// epochShift is the position of the epoch in the numbers of transfers and migrations.
const epochShift = 44

// base returns the offset that the shard adds to its outbox numbers in an AcceptCommand.
func (r *recovery) base() uint64 { return uint64(r.epoch) << epochShift }

func epochOf(number uint64) uint32 { return uint32(number >> epochShift) }

// FollowsRecovery reports whether the source shard had been recovered when it sent the command.
func (c *AcceptCommand) FollowsRecovery() bool { return epochOf(c.First) > 0 }

// RecoverCommand is the first command of a recovered shard.
type RecoverCommand struct {
	wire.Caller
	Epoch uint32   // greater than that of any earlier recovery of the shard
	Empty bool     // no replica has survived, so the shard awaits an import
	Moved []string // queues that later shards have; the shard drops its copies
}

// Action names the command in traces.
func (*RecoverCommand) Action() string { return "Recover" }

// Resource implements wire.Request.
func (*RecoverCommand) Resource() wire.Resource { return wire.Resource{} }

func layoutRecover(c *codec.Coder, r *RecoverCommand) {
	c.Uint32(&r.Epoch)
	c.Bool(&r.Empty)
	codec.List(c, &r.Moved, 1, codec.Unbounded, (*codec.Coder).String)
}

func (m *Machine) recover(cmd *RecoverCommand) Result {
	m.recovery = recovery{max(cmd.Epoch, m.recovery.epoch+1), cmd.Empty || m.recovery.awaitsImport}
	m.saveRecovery()

	for _, name := range cmd.Moved {
		if q, exists := m.names.Get(name); exists {
			m.removeQueue(q)
		}
	}

	m.split.migration = m.recovery.base() // a copy in progress starts again
	m.saveSplit()
	return done()
}

// ResumeCommand ends a shard's wait for an import.
type ResumeCommand struct{ wire.Caller }

// Action names the command in traces.
func (*ResumeCommand) Action() string { return "Resume" }

// Resource implements wire.Request.
func (*ResumeCommand) Resource() wire.Resource { return wire.Resource{} }

func (m *Machine) resume(*ResumeCommand) Result {
	if m.recovery.awaitsImport {
		m.recovery.awaitsImport = false
		m.saveRecovery()
	}
	return done()
}

// ResetImportCommand discards what imports have restored in a waiting shard: all their progress, and up to maxReset queues and topics. The
// response is a [wire.Page] of the deleted ones, so the shard is empty once the page is.
type ResetImportCommand struct{ wire.Caller }

const maxReset = 100

// Action names the command in traces.
func (*ResetImportCommand) Action() string { return "ResetImport" }

// Resource implements wire.Request.
func (*ResetImportCommand) Resource() wire.Resource { return wire.Resource{} }

func (m *Machine) resetImport(*ResetImportCommand) Result {
	switch {
	case !m.recovery.awaitsImport:
		return rejected(wire.Errorf(wire.InvalidParameterValue, "The shard no longer waits for an import, so it keeps its queues."))
	case m.split.ingested > 0 || m.split.keyspace != 0:
		return rejected(wire.Errorf(wire.InvalidParameterValue, "The shard takes part in a split, and may have the last copy of a queue."))
	}

	first, _ := slices.BinarySearchFunc(m.inboxes, uint32(ImportRoute(0)), compareInbox)
	for _, box := range m.inboxes[first:] {
		m.store.Delete(keys.ForRoute(m.key[:0], keys.Inbox, box.from))
	}
	m.inboxes = append([]inbox(nil), m.inboxes[:first]...) // an empty list must be nil, to equal its loaded form

	var restored []*queue
	collect := func(_ string, q *queue) bool {
		restored = append(restored, q)
		return len(restored) < maxReset
	}
	m.names.Ascend("", collect)
	if len(restored) < maxReset {
		m.topics.Ascend("", collect)
	}

	deleted := &wire.Page{}
	for _, q := range restored {
		deleted.Keys = append(deleted.Keys, q.name)
		m.removeQueue(q)
	}
	return Result{Response: deleted}
}

// AwaitsImport reports whether the shard was restarted empty, and has not been resumed since.
func (m *Machine) AwaitsImport() bool { return m.recovery.awaitsImport }

// Epoch identifies the shard's latest recovery. It is 0 if there was none.
func (m *Machine) Epoch() uint32 { return m.recovery.epoch }

// Importer is the caller of an import's requests. No client can sign as it, because a slash ends the access key in a signature.
var Importer = wire.Caller{Identity: "/import"}

// IsImport reports whether a request is part of an import.
func IsImport(req wire.Request) bool {
	if accept, ok := req.(*AcceptCommand); ok {
		return accept.Source().IsImport()
	}
	return req.By().Identity == Importer.Identity
}

// NeedsImport reports whether a request must wait until the shard is resumed. Until then only an import may use its queues and topics.
func (m *Machine) NeedsImport(req wire.Request) bool {
	if !m.recovery.awaitsImport || IsImport(req) {
		return false
	}
	switch req := req.(type) {
	case *wire.ListQueuesRequest, *wire.ListTopicsRequest, *wire.ListSubscriptionsRequest, *AcceptCommand:
		return true
	case *SplitCommand: // it would move half-restored queues to a shard that serves
		return req.Migrate && req.Shards > m.split.migrateBelow
	}
	return req.Resource().Name != ""
}

// SkipsImported reports whether an import builds on messages or queues that a recovery has discarded. Accepting the command would record
// progress for messages that the shard does not have.
func (m *Machine) SkipsImported(cmd *AcceptCommand) bool {
	if !cmd.Source().IsImport() {
		return false
	}

	box := m.inboxFrom(cmd.From)
	lacksQueue := func(t Transfer) bool { return t.Target != "" && m.place(t.Target) == Here && m.targetQueue(&t) == nil }
	if cmd.First > box.next() {
		return true
	}
	return m.recovery.awaitsImport && slices.ContainsFunc(cmd.Transfers, lacksQueue)
}
