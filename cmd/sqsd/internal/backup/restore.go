package backup

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/wire"
)

// Cluster is the target of a restore.
type Cluster struct {
	Shards          int // initial number of shards; messages are numbered per shard
	Account, Region string
	// Do executes an API request.
	Do func(context.Context, wire.Request) (wire.Response, *wire.Error)
	// DoWithRetry executes an idempotent command on a shard, and retries while the shard is unavailable.
	DoWithRetry func(context.Context, node.ShardID, wire.Request) (wire.Response, *wire.Error)
	// Encrypt encrypts a send request if encryption at rest is on.
	Encrypt func(wire.Request) wire.Request
}

// Selection selects what to restore from a backup.
type Selection struct {
	Queues []string // names; all if there are none
	Again  string   // any token; messages are imported once per token
}

func (c Selection) has(queueName string) bool {
	return len(c.Queues) == 0 || slices.Contains(c.Queues, queueName)
}

// Restored is the result of a restore.
type Restored struct {
	Queues   int `json:"queues"`
	Messages int `json:"messages"` // that are new
	// Skipped counts messages that an earlier import of the same backup and selection restored.
	Skipped int `json:"skipped,omitzero"`
	// Orphaned counts messages whose queue was deleted during the restore.
	Orphaned int `json:"homeless,omitzero"`
	// Unlinked lists the redrive policies that were not restored, with the reasons.
	Unlinked []string `json:"unlinked,omitempty"`
}

// Restore imports the queues and messages of a backup into a cluster. Existing queues get the backup's attributes and tags. Restore is
// idempotent, so it can be retried after any failure: each message is imported once per selection.
//
// Messages arrive as cross-shard transfers, numbered without gaps, so a shard skips the ones it already has. The source shard ID is derived
// from the backup's ID and the selection, and lies outside the range of real shards.
func Restore(ctx context.Context, c Cluster, choice Selection, in io.Reader) (Restored, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	r := &restoring{Cluster: c, Selection: choice, ctx: ctx}
	visitor := Visitor{
		Header: func(h Header) error { r.begin(h, cancel); return nil },
		Queue:  r.define,
		Message: func(a *queue.BackupMessage) error {
			if !r.has(a.Queue) {
				return nil
			}
			if err := r.link(); err != nil {
				return err
			}
			return r.send(a)
		},
	}
	_, err := Read(in, visitor)
	if err == nil {
		err = r.link()
	}
	for _, moves := range r.moves {
		close(moves)
	}
	r.working.Wait()
	if cause := context.Cause(ctx); cause != nil {
		err = cause
	}
	return Restored{r.queues, int(r.messages.Load()), int(r.skipped.Load()), int(r.orphaned.Load()), r.unlinked}, err
}

type restoring struct {
	Cluster
	Selection
	ctx     context.Context
	session uint32                // in the place of a shard
	arns    *strings.Replacer     // from the archive's ARNs to the cluster's
	links   []*queue.BackupQueue  // whose policies name other queues: set when all queues are there
	moves   []chan queue.Transfer // by shard
	working sync.WaitGroup

	queues                      int
	unlinked                    []string
	messages, skipped, orphaned atomic.Int64
}

func (r *restoring) begin(h Header, stop context.CancelCauseFunc) {
	id := fnv.New32a()
	fmt.Fprintf(id, "%s %s %q", h.ID, r.Again, slices.Compact(slices.Sorted(slices.Values(r.Queues))))
	r.session = id.Sum32() | 1<<31
	r.arns = strings.NewReplacer(wire.QueueARN(h.Region, h.Account, ""), wire.QueueARN(r.Region, r.Account, ""))
	for shard := range r.Shards {
		moves := make(chan queue.Transfer, maxMoves)
		r.moves = append(r.moves, moves)
		r.working.Go(func() {
			if err := r.deliver(node.ShardID(shard), moves); err != nil {
				stop(err)
			}
		})
	}
}

// define makes a queue, or gives one that exists the attributes and tags of the archive.
func (r *restoring) define(q *queue.BackupQueue) error {
	if !r.has(q.Name) {
		return nil
	}
	var own wire.Pairs
	for _, a := range q.Attributes {
		a.Value = r.arns.Replace(a.Value)
		if a.Name == wire.AttrRedrivePolicy || a.Name == wire.AttrRedriveAllowPolicy {
			r.links = append(r.links, &queue.BackupQueue{Name: q.Name, Attributes: wire.Pairs{a}})
		} else {
			own = append(own, a)
		}
	}
	r.queues++
	err := r.ask(q.Name, &wire.CreateQueueRequest{QueueName: q.Name, Attributes: own, Tags: q.Tags})
	if !errors.Is(err, errExists) {
		return err
	}
	own = own.Without(wire.AttrFIFOQueue)
	ref := wire.QueueRef{QueueURL: q.Name, Name: q.Name}
	err = r.ask(q.Name, &wire.SetQueueAttributesRequest{QueueRef: ref, Attributes: own})
	if err == nil && len(q.Tags) > 0 {
		err = r.ask(q.Name, &wire.TagQueueRequest{QueueRef: ref, Tags: q.Tags})
	}
	return err
}

// link sets the policies that name other queues. One that does not fit is left out: the dead-letter queue may have been deleted before the
// backup, or not be one of those that are chosen.
func (r *restoring) link() error {
	for _, q := range r.links {
		ref := wire.QueueRef{QueueURL: q.Name, Name: q.Name}
		err := r.ask(q.Name, &wire.SetQueueAttributesRequest{QueueRef: ref, Attributes: q.Attributes})
		if refused, ok := errors.AsType[*wire.Error](err); ok && refused.Code == wire.InvalidParameterValue {
			r.unlinked = append(r.unlinked, err.Error())
		} else if err != nil {
			return err
		}
	}
	r.links = nil
	return nil
}

// errExists says that a queue exists with other attributes.
var errExists = errors.New("the queue exists with different attributes")

func (r *restoring) ask(queueName string, req wire.Request) error {
	err := wire.ValidateStored(req)
	if err == nil {
		_, err = r.Do(r.ctx, req)
	}
	switch {
	case err == nil:
		return nil
	case err.Code == wire.QueueNameExists:
		return errExists
	}
	return fmt.Errorf("queue %s: %w", queueName, err)
}

func (r *restoring) send(a *queue.BackupMessage) error {
	if a.Sealed == nil {
		o := &r.Encrypt(sent(a)).(*wire.SendMessageRequest).NewMessage
		a.Body, a.Attributes, a.DeduplicationID = o.MessageBody, o.MessageAttributes, o.MessageDeduplicationID
	}
	move, err := a.Transfer()
	if err != nil {
		return err
	}
	select {
	case r.moves[node.ShardOf(a.Queue, r.Shards)] <- move:
		return nil
	case <-r.ctx.Done():
		return context.Cause(r.ctx)
	}
}

const (
	// maxMoves and maxBytes bound what is sent at once; a single larger message goes alone.
	maxMoves = 100
	maxBytes = 256 << 10
)

// deliver transfers messages to a shard. Each message has its own number, so batch boundaries do not matter.
func (r *restoring) deliver(shard node.ShardID, moves <-chan queue.Transfer) error {
	// Number 0 is no message and goes nowhere. The answer to it says how many came earlier.
	cmd := &queue.AcceptCommand{From: r.session, To: uint32(shard), Transfers: []queue.Transfer{{Reason: queue.Restored}}}
	got, err := r.accept(cmd)
	if err != nil {
		return err
	}
	had, size := got.First+uint64(len(got.Outcomes)), 0
	cmd = &queue.AcceptCommand{From: r.session, To: cmd.To, First: 1}
	for move := range moves {
		cmd.Transfers = append(cmd.Transfers, move)
		size += move.Size()
		if len(cmd.Transfers) < maxMoves && size < maxBytes && len(moves) > 0 {
			continue
		}
		if got, err = r.accept(cmd); err != nil {
			return err
		}
		r.count(cmd, got, had)
		cmd, size = &queue.AcceptCommand{From: r.session, To: cmd.To, First: cmd.First + uint64(len(cmd.Transfers))}, 0
	}
	return nil
}

func (r *restoring) accept(cmd *queue.AcceptCommand) (*queue.AcceptResponse, error) {
	for {
		resp, err := r.DoWithRetry(r.ctx, node.ShardID(cmd.To), cmd)
		if err != nil {
			return nil, fmt.Errorf("shard %d: %s", cmd.To, err.Text)
		}
		got := resp.(*queue.AcceptResponse)
		if got.First+uint64(len(got.Outcomes)) >= cmd.First+uint64(len(cmd.Transfers)) { // else a queue is changing its shard
			return got, nil
		}
	}
}

// count adds up what became of messages. Those with numbers below had came earlier, and the shard may have forgotten what became of them.
func (r *restoring) count(cmd *queue.AcceptCommand, got *queue.AcceptResponse, had uint64) {
	for i := range cmd.Transfers {
		switch at := cmd.First + uint64(i); {
		case at >= got.First && got.Outcomes[at-got.First] == queue.Rejected:
			r.orphaned.Add(1)
		case at < max(had, got.First):
			r.skipped.Add(1)
		default:
			r.messages.Add(1)
		}
	}
}
