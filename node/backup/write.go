package backup

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"

	"github.com/go-json-experiment/json"

	"sqsd/node/backup/internal/delta"
	"sqsd/node/queue"
)

// writer writes the records of a backup. It stops at the first error.
type writer struct {
	out   bufio.Writer
	sum   hash.Hash
	end   Summary
	leads bool  // see Options.Leads
	base  *Base // see Options.Base
	err   error

	authorize func(topic, queue, policy string) bool // see Options.AuthorizeCopy

	record line // reused for each record, because an argument would escape to the heap
}

// Options controls the content of a backup.
type Options struct {
	QueuesOnly bool
	Origin     Origin
	// Leads includes [queue.BackupQueue.Lead].
	Leads bool
	// Missing lists the shards that no part covers.
	Missing []MissingShard
	// RejectEmptied fails the backup if a shard that is not in Missing waits for an import, or is in no part.
	RejectEmptied bool
	// Lost lists messages that are known to be missing.
	Lost []Lost
	// Base, if set, makes the output an increment for package repository, which omits what the base has.
	Base *Base
	// AuthorizeCopy, if set, decides by its queue's policy where a topic's pending copy goes. See [queue.Backup.Enforce].
	AuthorizeCopy func(topic, queue, policy string) bool
}

// Write writes a backup from parts that together cover all shards at one barrier, except the missing ones.
func Write(out io.Writer, h Header, parts []Part, o Options) (Summary, error) {
	w := &writer{sum: sha256.New(), leads: o.Leads, base: o.Base, authorize: o.AuthorizeCopy}
	h.Format = newestFormat
	h.Origin = o.Origin
	h.QueuesOnly = o.QueuesOnly

	w.out.Reset(io.MultiWriter(out, w.sum))
	w.line(line{Archive: &h})

	arrivals := make([][]queue.ShardSummary, len(parts))
	for i, p := range parts {
		arrivals[i] = p.queues(w)
	}
	if o.RejectEmptied {
		w.fail(o.checkShards(slices.Concat(arrivals...)))
	}

	if !o.QueuesOnly {
		var sources []partSource
		for i, p := range parts {
			var otherShards []queue.ShardSummary
			for _, m := range o.Missing {
				otherShards = append(otherShards, queue.ShardSummary{Shard: uint32(m.Shard), Missing: true})
			}
			for other, a := range arrivals {
				if other != i {
					otherShards = append(otherShards, a...)
				}
			}

			for _, s := range p.messages(w, otherShards) {
				sources = append(sources, partSource{p, s})
			}
		}
		w.inTransfer(parts, sources) // they must follow the stored messages of their target queues
	}

	for _, m := range o.Missing {
		w.end.Missing++
		w.line(line{Missing: &m})
	}
	for _, l := range o.Lost {
		w.end.Lost += l.Messages
		w.line(line{Lost: &l})
	}

	w.flush()
	w.end.SHA256 = hex.EncodeToString(w.sum.Sum(nil))
	w.line(line{End: &w.end})
	w.flush()
	return w.end, w.err
}

type partSource struct {
	part Part
	queue.TransferSource
}

// inTransfer writes the messages in transfer. It merges the parts, so that the order of [queue.Backup.Sources] holds across nodes.
func (w *writer) inTransfer(parts []Part, sources []partSource) {
	slices.SortFunc(sources, func(a, b partSource) int { return cmp.Compare(b.Shard, a.Shard) })
	for _, s := range sources {
		s.part.nextMoving(w, s.Messages)
	}
	for _, p := range parts {
		p.inTransfer(w)
	}
}

// checkShards fails if the backup would lack a shard's queues without saying so. The shards may know of one that this node does not.
func (o *Options) checkShards(shards []queue.ShardSummary) error {
	covered := map[uint32]bool{}
	for _, m := range o.Missing {
		covered[uint32(m.Shard)] = true
	}

	var count uint32
	for _, s := range shards {
		if s.AwaitsImport && !covered[s.Shard] {
			return fmt.Errorf("shard %d was restarted empty during this backup, which would lack its queues", s.Shard)
		}
		covered[s.Shard] = true
		count = max(count, s.Shards)
	}

	if int(count) > len(covered) {
		return fmt.Errorf("%w: the cluster has %d shards, but only %d were read", queue.ErrBarrierMismatch, count, len(covered))
	}
	return nil
}

func (w *writer) line(l line) {
	if w.err == nil {
		w.record = l
		w.fail(json.MarshalWrite(&w.out, &w.record, json.Deterministic(true), json.FormatNilSliceAsNull(l.Missing != nil)))
		w.fail(w.out.WriteByte('\n'))
	}
}

func (w *writer) message(a *queue.BackupMessage) (more bool) {
	w.end.Messages++
	w.line(line{Message: a})
	return w.err == nil
}

func (w *writer) send(s *queue.BackupSend) (more bool) {
	w.line(line{Send: s})
	return w.err == nil
}

func (w *writer) flush() {
	if w.err == nil {
		w.fail(w.out.Flush())
	}
}

func (w *writer) fail(err error) {
	if w.err == nil {
		w.err = err
	}
}

// Part is the content of some shards at a barrier. Its methods are called in this order.
type Part interface {
	// queues writes the queues, and returns the summaries that the other parts need.
	queues(*writer) []queue.ShardSummary
	// messages writes the stored messages, and returns the sources of those that are moving between shards.
	messages(w *writer, otherShards []queue.ShardSummary) []queue.TransferSource
	// nextMoving writes the messages of the next source, and inTransfer all that remain in transfer.
	nextMoving(w *writer, n int)
	inTransfer(*writer)
}

// local is a part whose shards are on this node.
type local struct {
	all        []*queue.Machine
	summaries  []queue.ShardSummary
	archive    *queue.Backup
	onMismatch func(error)
}

// Local returns the Part for state machines on this node. If the shards are not at a common barrier, it calls onMismatch, or fails the
// backup if onMismatch is nil.
func Local(all []*queue.Machine, onMismatch func(error)) Part {
	return &local{all: all, onMismatch: onMismatch}
}

func (p *local) queues(w *writer) []queue.ShardSummary {
	record := line{Queue: &queue.BackupQueue{}}
	for _, m := range p.all {
		m.BackupQueues(func(q queue.BackupQueue) {
			w.end.Queues++
			*record.Queue = q
			record.Queue.LongDelays = m.HasScheduled(q.Name)
			if w.leads {
				record.Queue.Lead = m.ExpiryDeferral().Lead
			}
			w.line(record)
		})

		m.BackupTopics(func(t *queue.BackupTopic) {
			w.line(line{Topic: t})
			for i := range t.Subscriptions {
				w.line(line{Subscription: &t.Subscriptions[i]})
			}
		})

		a := m.Summary()
		if w.authorize != nil {
			a.Policies = m.Policies()
		}
		p.summaries = append(p.summaries, a)
		w.fail(m.Err())
	}
	return p.summaries
}

func (p *local) messages(w *writer, otherShards []queue.ShardSummary) []queue.TransferSource {
	var err error
	p.archive, err = queue.NewBackup(p.all, otherShards...)
	if errors.Is(err, queue.ErrBarrierMismatch) && p.onMismatch != nil {
		p.onMismatch(err)
	} else {
		w.fail(err)
	}
	if w.authorize != nil {
		p.archive.Enforce(slices.Concat(p.summaries, otherShards), w.authorize)
	}

	for i, m := range p.all {
		if w.base != nil {
			w.delta(delta.Line{Time: new(m.Now())})
		}
		p.archive.TopicSendBlocks(m, w.sendBlock)

		for _, name := range p.summaries[i].Queues {
			p.archive.SendBlocks(m, name, w.sendBlock)
			if w.base == nil {
				p.archive.Queue(m, name, w.message)
				continue
			}
			w.series(m, name, p.archive.Inventory(m, name))
			w.series(m, "scheduled/"+name, p.archive.ScheduledInventory(m, name))
		}
		w.fail(m.Err())
	}

	return p.archive.Sources()
}

func (p *local) nextMoving(w *writer, n int) {
	p.archive.NextMoving(n, func(a *queue.BackupMessage) { w.message(a) })
}

func (p *local) inTransfer(w *writer) {
	p.archive.InTransfer(func(a *queue.BackupMessage) { w.message(a) })
	for _, m := range p.all {
		w.fail(m.Err())
	}
}
