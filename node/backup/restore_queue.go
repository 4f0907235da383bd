package backup

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"sqsd/node/queue"
	"sqsd/node/replica/clocks"
	"sqsd/node/task"
	"sqsd/node/topology"
	"sqsd/wire"
)

// target is a queue that a backup names, and what the import knows of it.
type target struct {
	queue.BackupQueue
	selected bool
	listed   bool      // the backup defines it; a partial one may have only messages on their way to it
	streams  []*stream // the first has the messages that the queue stored

	located  bool // the next fields are set
	current  queueState
	waits    bool // clients cannot reach it until a shard is resumed
	survived bool // a split has kept it out of the shard that was lost
	keeps    bool // it exists, and its settings stay
	mixed    bool // it waits, and holds messages that are not from this backup

	entry      topology.ShardID // gets its streams, unless it waits; set when the first one is open
	counts     Counts
	bytes      uint64 // of the new messages
	deferred   int    // messages from a selected shard that are left for the import of its own
	cutShort   int    // expired messages that the backup's retention period would keep
	unreadable error  // why a message cannot be decrypted
	unlinked   error  // why the redrive policy is omitted
	unguarded  error  // why a restriction in its policy would no longer apply
	comparison

	firstSent  wire.Time       // the SentTimestamp of its first message in the backup
	sample     map[string]bool // see sampleQueue
	duplicates bool            // one of the new messages is in the sample

	longExpired bool // a message has expired more than recentBackup ago
}

// isRestored reports whether the queue gets its definition and its stored messages. Others get at most messages that were on their way.
func (q *target) isRestored() bool { return q.selected && !q.survived }

// takesSettings reports whether the queue gets the backup's attributes and tags.
func (q *target) takesSettings() bool { return q.isRestored() && !q.keeps }

// queueState is a queue as the cluster has it.
type queueState struct {
	shard      topology.ShardID // serves the name
	attributes wire.Pairs       // nil if the queue does not exist
}

func (s queueState) exists() bool { return s.attributes != nil }

func (s queueState) messages() int {
	return number(s.attributes, wire.AttrMessages) + number(s.attributes, wire.AttrMessagesDelayed) +
		number(s.attributes, wire.AttrMessagesNotVisible)
}

func number(attributes wire.Pairs, name string) int {
	text, _ := attributes.Get(name)
	n, _ := strconv.Atoi(text)
	return n
}

func (r *restorer) target(name string) *target {
	q := r.byName[name]
	if q == nil {
		q = &target{BackupQueue: queue.BackupQueue{Name: name}, selected: r.selects(name)}
		r.stream(q, "")
		r.byName[name] = q
		r.queues = append(r.queues, q)
	}
	return q
}

// collectQueue notes a definition. A queue that a split is moving appears twice in a backup, and the later record wins.
func (r *restorer) collectQueue(b *queue.BackupQueue) error {
	q := r.target(b.Name)
	q.listed = true
	q.Attributes = r.withClusterARNs(b.Attributes)
	q.unguarded = r.checkRestrictions(b.Attributes)
	q.Tags = b.Tags
	q.Lead = b.Lead
	q.Attributes = queue.ShiftPause(q.Attributes, r.lead(b.Name))
	return nil
}

// lead returns how far the time of a queue or topic is ahead of the clock. A backup has pauses and deduplication IDs in clock time, so they
// would end that much earlier.
func (r *restorer) lead(key string) wire.Time {
	lead := r.shards[r.route(key)[0]].TimeAhead
	if lead <= clocks.Agreement {
		return 0
	}
	return wire.Time(lead.Milliseconds())
}

func (r *restorer) readQueue(name string) (queueState, error) {
	res, err := r.call(&wire.GetQueueAttributesRequest{QueueRef: wire.QueueRef{Name: name}})
	s := queueState{shard: res.At.Shard}
	if err == nil && !r.assumesEmpty(s.shard) {
		s.attributes = res.Response.(*wire.GetQueueAttributesResponse).Attributes
	} else if hasCode(err, wire.QueueDoesNotExist) {
		err = nil
	}
	return s, err
}

// locate finds out what the cluster has of a queue. Splits pause while a shard waits, so a queue that waits stays where it is.
func (r *restorer) locate(q *target) (err error) {
	if q.current, err = r.readQueue(q.Name); err != nil {
		return err
	}

	route := r.route(q.Name)
	q.located = true
	q.keeps = r.keepsSettings(q)
	q.waits = slices.ContainsFunc(route, func(shard topology.ShardID) bool { return shard <= q.current.shard && r.waits(shard) })

	switch hasMoved := q.current.shard != route[0]; {
	case !q.waits:
		q.survived = q.current.exists() && r.mayWait(q.Name)
		if q.current.exists() && !q.survived {
			q.survived, err = r.isMarkedAsSurvivor(q)
		}
	case q.current.messages() > 0:
		return r.identifyMessages(q, hasMoved)
	case hasMoved:
		_, err = r.start(r.claimSession(q), q.current.shard)
	}
	return err
}

func (r *restorer) keepsSettings(q *target) bool {
	return q.current.exists() && !r.overwrites(q.current.shard)
}

// identifyMessages finds out whether the messages in a waiting queue are from this backup, are from another, or have survived.
func (r *restorer) identifyMessages(q *target, hasMoved bool) error {
	next, err := r.fill(r.session(q.streams[0], ""), q.current.shard, probed)
	if err != nil || next >= begun {
		return err
	}

	if hasMoved {
		next, err = r.fill(r.claimSession(q), q.current.shard, probed)
		q.survived = next < begun
	}
	q.mixed = !q.survived
	return err
}

func (r *restorer) defineQueues(all []*target) error {
	if err := forEach(r.Runtime, all, r.locate); err != nil {
		return err
	}

	if err := r.checkNames(all); err != nil {
		return err
	}
	if err := forEach(r.Runtime, all, r.checkRedrive); err != nil {
		return err
	}
	if err := r.checkDeletedSubscribers(all); err != nil {
		return err
	}

	r.protectSubscriptions(all)
	return forEach(r.Runtime, all, r.defineQueue)
}

// checkNames fails if some of the queues cannot be created yet. It names the one with the longest wait.
func (r *restorer) checkNames(all []*target) (err error) {
	now := wire.Time(r.Runtime.Now().UnixMilli())
	latest := now
	for _, q := range all {
		if until := r.blocked[q.Name]; until > latest && q.isRestored() && !q.current.exists() {
			latest = until
			err = fmt.Errorf("queue %s was deleted recently, and cannot be created yet: retry in %d s, or select other queues with --queue",
				q.Name, (until-now)/1000+1)
		}
	}
	return err
}

// forwardPause is how long a queue's old shard gets to forward another batch of messages.
const forwardPause = 250 * time.Millisecond

// finishQueue completes a queue's streams, and counts the messages that the queue holds.
func (r *restorer) finishQueue(q *target) error {
	expected := q.current.messages() + q.counts.Messages
	q.counts.Stored = expected
	if !q.located || r.selection.DryRun {
		return nil
	}

	if err := r.markRestored(q); err != nil {
		return err
	}

	for before := -1; q.counts.Messages > 0; before = q.counts.Stored {
		now, err := r.readQueue(q.Name)
		q.counts.Stored = now.messages()
		if err != nil || q.counts.Stored >= expected || q.counts.Stored <= before ||
			!slices.ContainsFunc(q.streams, func(s *stream) bool { return s.session != 0 && s.shard != now.shard }) {
			return err
		}
		_ = task.Sleep(r.ctx, r.Runtime, forwardPause) // the next read reports a cancellation
	}
	return nil
}

// remember restores a deduplication ID of a queue or topic.
func (r *restorer) remember(s *queue.BackupSend) error {
	if err := r.define(); err != nil {
		return err
	}

	q := r.byName[s.Queue]
	if survived := q != nil && q.survived; survived || !r.selects(s.Queue) {
		return nil
	}

	if r.sends == nil || r.sends.QueueName != s.Queue || r.sends.Len() == queue.MaxRemembered {
		if err := r.flushSends(); err != nil {
			return err
		}
		r.sends = &queue.RememberCommand{QueueName: s.Queue}
	}

	s.Sent += r.lead(s.Queue)
	return r.sends.Add(s)
}

func (r *restorer) flushSends() error {
	cmd := r.sends
	r.sends = nil
	if cmd == nil || r.selection.DryRun {
		return nil
	}
	if _, err := r.call(cmd); !hasCode(err, wire.QueueDoesNotExist) { // the messages of a deleted queue count as orphaned
		return err
	}
	return nil
}
