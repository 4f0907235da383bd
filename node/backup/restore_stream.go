package backup

import (
	"fmt"
	"hash/fnv"
	"slices"
	"time"

	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/task"
	"sqsd/node/topology"
	"sqsd/wire"
)

// stream is the messages of a backup that have the same queue and source. They arrive as transfers, numbered without gaps, so a shard skips
// those that it has. A selection takes a stream whole or not at all, so the numbers do not depend on it.
type stream struct {
	source string // see queue.BackupMessage.From
	index  uint32 // among the streams of the backup, from 1
	length uint64 // the number of the next message that is read

	session uint32           // the source route of its transfers; 0 until the stream is open
	shard   topology.ShardID // stores its progress
	next    uint64           // earlier imports have sent the transfers before this number
}

// A filler is a transfer without a message. Each stream starts with two, which take its progress to these values.
const (
	probed = 1 // an import or a dry run has read the progress
	begun  = 2 // an import sends the stream to this shard
)

var filler = queue.Transfer{Reason: queue.Restored}

func (r *restorer) stream(q *target, source string) *stream {
	if i := slices.IndexFunc(q.streams, func(s *stream) bool { return s.source == source }); i >= 0 {
		return q.streams[i]
	}

	r.streams++
	s := &stream{source: source, index: r.streams, length: begun}
	q.streams = append(q.streams, s)
	return s
}

// session returns the source route of a stream's transfers. Those of one backup are consecutive, so they cannot collide.
func (r *restorer) session(s *stream, again string) uint32 {
	id := fnv.New32a()
	fmt.Fprintf(id, "%q %q", r.header.ID, again)
	return uint32(queue.ImportRoute(id.Sum32() + s.index))
}

// open chooses the shard for a stream, and reads its progress there.
//
// A stream normally goes to the first shard that its queue has not left in a complete split. It stays there and is forwarded, so that a
// later split cannot separate it from its progress. It goes directly if its queue or its source waits, because it must have arrived before
// they serve. No client can have removed a message from a queue that waits, so Again does not apply to it.
func (r *restorer) open(q *target, s *stream) (err error) {
	if s.session != 0 {
		return nil
	}

	s.session = r.session(s, r.selection.Again)
	s.shard = q.current.shard
	if q.waits {
		s.session = r.session(s, "")
	} else if q.isRestored() {
		s.shard = max(q.entry, topology.ShardOf(q.Name, r.Shards)) // on another route it could overtake the queue's first stream
	}

	if r.selection.DryRun && !r.known {
		return nil
	}

	for _, at := range r.lineage(q.current.shard) {
		if q.waits || at == s.shard {
			continue
		}
		if next, err := r.fill(s.session, at, probed); err != nil || next >= begun { // an earlier import has chosen differently
			s.shard = at
			s.next = next
			return err
		}
	}

	if s.source == "" && !q.waits && q.isRestored() && !r.selection.DryRun {
		return r.startInChain(q.Name, s)
	}
	s.next, err = r.start(s.session, s.shard)
	return err
}

// startInChain begins a stream in the first shard of its queue's chain that has it already or does not decline it.
func (r *restorer) startInChain(name string, s *stream) error {
	for ; ; s.shard = topology.NextShard(name, r.Shards, s.shard) {
		fillers := []queue.Transfer{filler, queue.BeginStream(name)}
		resp, err := r.callIn(s.shard, &queue.AcceptCommand{From: s.session, To: uint32(s.shard), Transfers: fillers})
		if err != nil {
			return err
		}

		got := resp.(*queue.AcceptResponse)
		s.next = got.First + uint64(len(got.Outcomes))
		if s.next >= begun {
			return nil
		}
	}
}

// start begins a session, except in a dry run, and returns its progress.
func (r *restorer) start(session uint32, shard topology.ShardID) (next uint64, err error) {
	switch {
	case r.assumesEmpty(shard):
		return probed, nil
	case r.selection.DryRun:
		return r.fill(session, shard, probed)
	}
	return r.fill(session, shard, begun)
}

// backupSession returns the session that stands for the whole backup.
func (r *restorer) backupSession() uint32 { return r.session(&stream{}, "") }

// announce starts the backup's session in the initial and the waiting shards. Shards keep every session that they are asked about, so a dry
// run asks about the streams only if an import has begun this one.
func (r *restorer) announce() error {
	progress := make([]uint64, len(r.shards))
	err := forEach(r.Runtime, r.shards, func(s replica.Status) (err error) {
		if int(s.Shard) < r.Shards || s.AwaitsImport {
			progress[s.Shard], err = r.start(r.backupSession(), s.Shard)
		}
		return err
	})
	r.known = slices.Max(progress) >= begun
	return err
}

// claimSession returns the session that an import of any backup begins when it finds a waiting queue empty during a split. Later imports
// can then tell its messages from those of a queue that has survived.
func (r *restorer) claimSession(q *target) uint32 {
	id := fnv.New32a()
	for _, shard := range r.route(q.Name) {
		fmt.Fprintf(id, "%q %d", q.Name, r.shards[shard].Epoch)
	}
	return uint32(queue.ImportRoute(id.Sum32()))
}

// survivorSession returns the session that records that a queue has survived a split, which nothing else shows once the shard has resumed.
func (r *restorer) survivorSession(q *target) uint32 {
	return r.session(q.streams[0], r.selection.Again+" survived")
}

// isMarkedAsSurvivor reports whether an earlier run of the same command has spared a queue. It asks only if a split and a recovery have
// affected the queue, because shards keep every session.
func (r *restorer) isMarkedAsSurvivor(q *target) (bool, error) {
	chain := r.lineage(topology.OwnerOf(q.Name, r.Shards, len(r.shards)))
	if !r.known || len(chain) == 1 || !slices.ContainsFunc(chain, func(shard topology.ShardID) bool { return r.shards[shard].Epoch > 0 }) {
		return false, nil
	}

	next, err := r.fill(r.survivorSession(q), topology.ShardOf(q.Name, r.Shards), probed)
	return next >= begun, err
}

// markRestored completes the sessions that the same command would use once no shard waits, so that repeating it then changes nothing.
func (r *restorer) markRestored(q *target) (err error) {
	changesSession := q.waits && r.selection.Again != ""
	for _, s := range q.streams {
		if s.length > begun && (q.survived || changesSession) {
			if _, err := r.fill(r.session(s, r.selection.Again), topology.ShardOf(q.Name, r.Shards), s.length); err != nil {
				return err
			}
		}
	}

	if q.survived && q.selected {
		_, err = r.fill(r.survivorSession(q), topology.ShardOf(q.Name, r.Shards), begun)
	}
	return err
}

// readLegacyProgress reads how many of the selected messages release 0.3.0 or an earlier one has imported, by initial shard. Those releases
// used one session for each selection.
func (r *restorer) readLegacyProgress() error {
	r.legacy = make([]uint64, r.Shards)
	if r.header.Format >= extendedFormat {
		return nil
	}

	id := fnv.New32a()
	fmt.Fprintf(id, "%s %s %q", r.header.ID, r.selection.Again, slices.Compact(slices.Sorted(slices.Values(r.selection.Queues))))
	if shards := r.selection.Shards; len(shards) > 0 {
		fmt.Fprintf(id, " %d of %d", slices.Compact(slices.Sorted(slices.Values(shards))), len(r.shards))
	}

	session := uint32(queue.ImportRoute(id.Sum32()))
	return forEach(r.Runtime, r.shards[:r.Shards], func(s replica.Status) error {
		next, err := r.fill(session, s.Shard, probed)
		r.legacy[s.Shard] = next - probed
		return err
	})
}

// fill sends fillers until a session's progress has reached a number, and returns the progress.
func (r *restorer) fill(session uint32, shard topology.ShardID, until uint64) (next uint64, err error) {
	for next < until {
		fillers := slices.Repeat([]queue.Transfer{filler}, int(min(until-next, queue.ImportBatch)))
		got, err := r.accept(&queue.AcceptCommand{From: session, To: uint32(shard), First: next, Transfers: fillers})
		if err != nil {
			return 0, err
		}
		next = got.First + uint64(len(got.Outcomes))
	}
	return next, nil
}

// cutoverPause is the delay before resending messages whose queue is frozen for a split's cutover.
const cutoverPause = 10 * time.Millisecond

// accept submits transfers until their shard has accepted or rejected all of them.
func (r *restorer) accept(cmd *queue.AcceptCommand) (got *queue.AcceptResponse, err error) {
	for ; err == nil; err = task.Sleep(r.ctx, r.Runtime, cutoverPause) {
		var resp wire.Response
		resp, err = r.callIn(topology.ShardID(cmd.To), cmd)
		got, _ = resp.(*queue.AcceptResponse)
		if err != nil || got.First+uint64(len(got.Outcomes)) >= cmd.First+uint64(len(cmd.Transfers)) {
			break
		}
	}
	return got, err
}
