package salvage

import (
	"math"
	"slices"
	"strconv"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/wire"
)

// redo replays logged commands on a repaired machine, where their effects may differ from the original ones.
type redo struct {
	queue.Replay
	skipped      map[uint64]bool // by index; nil for an intact machine
	unconfirmed  map[uint64]bool // by index; their term may have ended before the leader could record a skip
	doubtfulTerm uint64
	at           replica.Position // of the command being replayed
}

func (r *redo) apply(machine *queue.Machine, at queue.Stamp, cmd wire.Request) {
	r.Note(machine, at, cmd)
	machine.AlignTransfers(cmd)
	for _, name := range neededQueues(cmd) {
		r.recreate(machine, name, cmd)
	}

	isRecreated := slices.Contains(r.Recreated, cmd.Resource().Name)
	if isRecreated && wire.SendsLongDelay(cmd) { // only now, because an older format cannot store the setting
		longest := wire.Pairs{{Name: wire.MaxDelayTag, Value: "365d"}}
		machine.Apply(&wire.TagQueueRequest{QueueRef: wire.QueueRef{Name: cmd.Resource().Name}, Tags: longest}, false)
	}

	switch c := cmd.(type) {
	case *wire.DeleteMessageRequest:
		if r.SkipsDelete(machine, c.Resource().Name, c.ReceiptHandle) {
			return
		}
	case *wire.DeleteMessageBatchRequest:
		certain := *c
		certain.Entries = slices.DeleteFunc(slices.Clone(c.Entries), func(e wire.DeleteMessageBatchEntry) bool {
			return r.SkipsDelete(machine, c.Resource().Name, e.ReceiptHandle)
		})
		cmd = &certain
	case *wire.UndeleteRequest:
		r.undeleteInRecovered(machine, *c)
	case *wire.PurgeQueueRequest:
		if isRecreated { // the purge may originally have been rejected, because of an earlier purge whose record is lost
			return
		}
	case *wire.SetQueueAttributesRequest:
		if isRecreated { // the change may originally have been rejected, so ignore settings that could lose messages
			set := *c
			set.Attributes = permissive(c.Resource().Name, c.Attributes)
			cmd = &set
		}
	}

	r.Apply(machine, cmd)
}

// undeleteInRecovered repeats an undelete in the queues whose names are lost. It names messages by ID, so it hits no others.
func (r *redo) undeleteInRecovered(machine *queue.Machine, req wire.UndeleteRequest) {
	for _, d := range r.Corrupt {
		if d.Found {
			req.QueueRef = wire.QueueRef{Name: d.Queue}
			machine.Apply(&req, false)
		}
	}
}

// acceptsIn returns the value of [queue.Replay.EachAccept] for the logs of some nodes. It ignores errors, which the shard's own replay
// reports. Even an uncommitted entry has the right numbers, because a source sends only committed transfers.
func acceptsIn(copies []Copy, newest codec.Format) func(uint32, func(*queue.AcceptCommand)) {
	return func(shard uint32, visit func(*queue.AcceptCommand)) {
		for _, c := range copies {
			_ = store.ScanReadable(c.Log, topology.ShardID(shard), 0, math.MaxUint64, newest, func(e *raftpb.Entry) bool {
				_, commands := decode(e, newest)
				for _, cmd := range commands {
					if accept, ok := cmd.(*queue.AcceptCommand); ok {
						visit(accept)
					}
				}
				return true
			})
		}
	}
}

// noteLostNames completes the report for a state with unreadable keys. If they are queue records, or belong to no known queue, a queue
// may be lost without a trace, and with it the messages that the log sends to it. So may a move task, without which the replay can
// move other messages.
func (r *redo) noteLostNames(from CorruptStore, shard topology.ShardID, generation uint64) {
	gaps := from.Gaps()
	err := queue.ScanUncounted(store.NewReadOnlyState(from, shard, generation))
	if (len(r.Corrupt) == 0 || err != nil || from.Gaps() > gaps) && !slices.ContainsFunc(r.Corrupt, queue.Corruption.MayHaveLostName) {
		r.Corrupt = append(r.Corrupt, queue.Corruption{Lost: queue.Unknown})
	}
}

// losses returns the value of [queue.Source.Lost] for a machine as it is now.
func (r *redo) losses(m *queue.Machine) func(key string) bool {
	mayLackNames := slices.ContainsFunc(r.Corrupt, queue.Corruption.MayHaveLostName)
	lost := map[string]bool{}

	if mayLackNames {
		m.BackupQueues(func(q queue.BackupQueue) { lost[q.Name] = false })
		m.BackupTopics(func(t *queue.BackupTopic) { lost[wire.Topic(t.Name).Key()] = false })
	}

	for _, d := range r.Corrupt {
		lost[d.Queue] = lost[d.Queue] || d.Lost != 0 || d.Subscriptions > 0
	}

	return func(key string) bool {
		isLost, isKnown := lost[key]
		if !isKnown {
			return mayLackNames
		}
		return isLost
	}
}

// neededQueues returns the queues that a command creates, sends to, imports into, or delivers a topic's messages to.
func neededQueues(cmd wire.Request) (names []string) {
	_, isCreate := cmd.(*wire.CreateQueueRequest)
	if accept, ok := cmd.(*queue.AcceptCommand); ok {
		for i := range accept.Transfers {
			t := &accept.Transfers[i]
			isAcceptedCopy := t.Reason == queue.TopicCopy && !t.IsRefused()
			if t.Target != "" && (t.Reason == queue.Restored || isAcceptedCopy) {
				names = append(names, t.Target)
			}
		}
	} else if r := cmd.Resource(); r.Kind == wire.QueueKind && (isCreate || queue.Grows(cmd)) {
		names = append(names, r.Name)
	}
	return names
}

// recreate creates a queue that a command needs, if the queue's record may have been lost. Its original attributes are unknown, and so
// are the commands that it rejected. The new queue therefore gets the most permissive attributes, and a recent deletion does not block
// its name.
func (r *redo) recreate(machine *queue.Machine, name string, cmd wire.Request) {
	if _, exists := machine.Lookup(name); exists || !slices.ContainsFunc(r.Corrupt, queue.Corruption.MayHaveLostName) {
		return
	}

	req := &wire.CreateQueueRequest{QueueName: name}
	if create, ok := cmd.(*wire.CreateQueueRequest); ok {
		req.Caller = create.Caller // an import's backoff tag stays inactive
		req.Attributes = create.Attributes
		req.Tags = create.Tags
	}
	req.Attributes = permissive(name, req.Attributes)
	if wire.IsFIFO(name) {
		req.Attributes = req.Attributes.With(wire.AttrFIFOQueue, "true")
	}

	machine.AllowName(name)
	machine.Apply(req, false)
	if !slices.Contains(r.Recreated, name) {
		r.Recreated = append(r.Recreated, name)
		r.Corrupt = append(r.Corrupt, queue.Corruption{Queue: name, Lost: queue.Unknown})
	}
}

// permissive replaces the given attributes with ones under which a queue accepts and retains every message.
func permissive(queue string, given wire.Pairs) wire.Pairs {
	given = given.Without(wire.AttrMaximumMessageSize).With(wire.AttrMessageRetentionPeriod, strconv.Itoa(wire.MaxRetentionSeconds))
	if wire.IsFIFO(queue) {
		given = given.With(wire.AttrContentBasedDedup, "true").With(wire.AttrDedupScope, "messageGroup")
	}
	return given
}
