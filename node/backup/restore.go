package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/node/task"
	"sqsd/wire"
)

// Cluster is the target of a restore.
type Cluster struct {
	Runtime         task.Runtime
	Shards          int // initial number of shards; messages are numbered per shard
	Account, Region string
	// TakesSends reports whether the shards' format can restore deduplication IDs.
	TakesSends bool
	// Do executes an API request.
	Do func(context.Context, wire.Request) (wire.Response, *wire.Error)
	// DoWithRetry executes an idempotent command on a shard, and retries while the shard is unavailable.
	DoWithRetry func(context.Context, node.ShardID, wire.Request) (wire.Response, *wire.Error)
	// Encrypt encrypts a send request if encryption at rest is on.
	Encrypt func(wire.Request) wire.Request
	// Resume ends the wait for an import in shards that a recovery has restarted empty. AllShards is the current number of shards. Only a
	// selection by shard needs them.
	Resume    func(context.Context, []node.ShardID) error
	AllShards int
}

// Selection selects what to restore from a backup.
type Selection struct {
	Queues []string       // names of the queues to restore; empty means all
	Shards []node.ShardID // if not empty, only queues in these shards are restored
	Again  string         // arbitrary token; messages are imported once per token
}

// Restored is the result of a restore.
type Restored struct {
	Queues   int `json:"queues"`
	Messages int `json:"messages"` // number of newly imported messages
	// Skipped counts messages that an earlier import of the same backup and selection restored.
	Skipped int `json:"skipped,omitzero"`
	// Orphaned counts messages whose queue was deleted during the restore.
	Orphaned int `json:"homeless,omitzero"`
	// Forgotten counts deduplication IDs that the cluster's format cannot restore.
	Forgotten int `json:"forgottenSends,omitzero"`
	// Unlinked lists the redrive policies that were not restored, with the reasons.
	Unlinked []string `json:"unlinked,omitempty"`
	Topics   int      `json:"topics,omitzero"`
}

// Restore imports the queues and messages of a backup into a cluster. Existing queues get the backup's attributes and tags. Restore is
// idempotent, so it can be retried after any failure: each message is imported once per selection.
//
// Messages arrive as cross-shard transfers, numbered without gaps, so a shard skips the ones it already has. The source shard ID is derived
// from the backup's ID and the selection, and lies outside the range of real shards.
func Restore(ctx context.Context, c Cluster, selection Selection, in io.Reader) (Restored, error) {
	ctx, cancel := c.Runtime.WithCancel(ctx)
	defer cancel(nil)
	r := &restorer{Cluster: c, selection: selection, ctx: ctx, abort: cancel}
	visitor := Visitor{
		Header:       func(h Header) error { r.begin(h); return nil },
		Queue:        r.collect,
		Send:         r.remember,
		Topic:        r.restoreTopic,
		Subscription: r.collectSubscription,
		Message: func(a *queue.BackupMessage) error {
			if !r.has(a.Queue) {
				return nil
			}
			if err := cmp.Or(r.link(), r.flushSends()); err != nil {
				return err
			}
			return r.send(a)
		},
	}
	_, err := Read(in, visitor)
	if err == nil {
		err = cmp.Or(r.link(), r.flushSends())
	}
	for _, b := range r.batches {
		r.flush(b)
	}
	for _, b := range r.batches {
		b.sending.Wait()
	}
	if cause := context.Cause(ctx); cause != nil {
		err = cause
	}
	return Restored{r.queues, int(r.messages.Load()), int(r.skipped.Load()), int(r.orphaned.Load()), r.forgotten, r.unlinked, r.topics}, err
}

type restorer struct {
	Cluster
	selection     Selection
	ctx           context.Context
	abort         context.CancelCauseFunc
	session       uint32                 // import ID, used as the source shard of the transfers
	arns          *strings.Replacer      // rewrites the backup's ARNs to the cluster's account and region
	pendingQueues []queue.BackupQueue    // queues waiting to be created
	links         []queue.BackupQueue    // policies that name other queues, to be set once all queues exist
	subscriptions []wire.Request         // subscriptions waiting to be created
	batches       []*batch               // message batches, indexed by initial shard
	sends         *queue.RememberCommand // buffered deduplication IDs of one queue, or nil

	resumed                     bool
	queues, topics, forgotten   int
	unlinked                    []string
	messages, skipped, orphaned atomic.Int64
}

// batch collects the next messages for a shard, while the previous ones are being sent.
type batch struct {
	next     *queue.AcceptCommand
	bytes    int
	sending  *task.Group
	firstNew uint64 // messages numbered below this were imported by an earlier restore
}

// has reports whether a queue is selected.
func (r *restorer) has(queueName string) bool {
	s := &r.selection
	return (len(s.Queues) == 0 || slices.Contains(s.Queues, queueName)) &&
		(len(s.Shards) == 0 || slices.Contains(s.Shards, node.OwnerOf(queueName, r.Shards, r.AllShards)))
}

func (r *restorer) begin(h Header) {
	id := fnv.New32a()
	fmt.Fprintf(id, "%s %s %q", h.ID, r.selection.Again, slices.Compact(slices.Sorted(slices.Values(r.selection.Queues))))
	if shards := r.selection.Shards; len(shards) > 0 {
		fmt.Fprintf(id, " %d of %d", slices.Compact(slices.Sorted(slices.Values(shards))), r.AllShards)
	}
	r.session = uint32(queue.ImportRoute(id.Sum32()))
	r.arns = strings.NewReplacer(wire.QueueARN(h.Region, h.Account, ""), wire.QueueARN(r.Region, r.Account, ""),
		wire.TopicARN(h.Region, h.Account, ""), wire.TopicARN(r.Region, r.Account, ""))
	for shard := range uint32(r.Shards) {
		b := &batch{next: &queue.AcceptCommand{From: r.session, To: shard, First: 1}, sending: task.NewGroup(r.Runtime)}
		r.batches = append(r.batches, b)
		// Transfer number 0 is a probe with no effect. The response reveals how many messages the shard has already imported.
		b.sending.Go(func() {
			if got := r.accept(&queue.AcceptCommand{From: r.session, To: shard, Transfers: []queue.Transfer{{Reason: queue.Restored}}}); got != nil {
				b.firstNew = got.First + uint64(len(got.Outcomes))
			}
		})
	}
}

// queuesAtOnce is how many queues a restore creates or changes concurrently, so that their commands share log entries and syncs.
const queuesAtOnce = 64

// concurrently calls f for every item in parallel, and returns the errors in the same order.
func concurrently[T any](rt task.Runtime, some []T, f func(T) error) []error {
	errs, group := make([]error, len(some)), task.NewGroup(rt)
	for i := range some {
		group.Go(func() { errs[i] = f(some[i]) })
	}
	group.Wait()
	return errs
}

// collect buffers a queue for creation. Policies that name other queues are deferred until link.
func (r *restorer) collect(q *queue.BackupQueue) error {
	if !r.has(q.Name) {
		return nil
	}
	// A queue that a split is moving appears twice in a backup, and the later record must win.
	if len(r.pendingQueues) == queuesAtOnce || hasQueue(r.pendingQueues, q.Name) {
		if err := r.defineCollected(); err != nil {
			return err
		}
	}
	var own wire.Pairs
	for _, a := range q.Attributes {
		a.Value = r.arns.Replace(a.Value)
		if a.Name == wire.AttrRedrivePolicy || a.Name == wire.AttrRedriveAllowPolicy {
			r.links = append(r.links, queue.BackupQueue{Name: q.Name, Attributes: wire.Pairs{a}})
		} else {
			own = append(own, a)
		}
	}
	r.pendingQueues = append(r.pendingQueues, queue.BackupQueue{Name: q.Name, Attributes: own, Tags: q.Tags})
	return nil
}

func (r *restorer) defineCollected() error {
	some := r.pendingQueues
	if r.pendingQueues = nil; len(some) == 0 {
		return nil
	}
	r.queues += len(some)
	return cmp.Or(concurrently(r.Runtime, some, r.define)...)
}

// define creates a queue, or gives an existing one the backup's attributes and tags.
func (r *restorer) define(q queue.BackupQueue) error {
	err := r.callQueue(q.Name, &wire.CreateQueueRequest{QueueName: q.Name, Attributes: q.Attributes, Tags: q.Tags})
	if !errors.Is(err, errExists) {
		return err
	}
	if err = r.setAttributes(q); err == nil && len(q.Tags) > 0 {
		err = r.callQueue(q.Name, &wire.TagQueueRequest{QueueRef: wire.QueueRef{QueueURL: q.Name, Name: q.Name}, Tags: q.Tags})
	}
	return err
}

// link runs once all queues exist. It resumes the selected shards, and sets the policies that name other queues. It skips invalid ones: the
// dead-letter queue may have been deleted before the backup, or may not be selected.
func (r *restorer) link() error {
	if err := cmp.Or(r.defineCollected(), r.subscribeCollected()); err != nil {
		return err
	}
	if !r.resumed && len(r.selection.Shards) > 0 {
		if err := r.Resume(r.ctx, r.selection.Shards); err != nil {
			return err
		}
		r.resumed = true
	}
	for len(r.links) > 0 {
		n := independentLinks(r.links)
		for _, err := range concurrently(r.Runtime, r.links[:n], r.setAttributes) {
			if rejected, ok := errors.AsType[*wire.Error](err); ok && rejected.Code == wire.InvalidParameterValue {
				r.unlinked = append(r.unlinked, err.Error())
			} else if err != nil {
				return err
			}
		}
		r.links = r.links[n:]
	}
	return nil
}

// independentLinks returns the length of the longest prefix of links that can be set concurrently. The order within it must not matter. A
// redrive policy is validated against redrive allow policies, so the prefix has only one of the two kinds, and no queue twice.
func independentLinks(links []queue.BackupQueue) (n int) {
	for n < min(len(links), queuesAtOnce) && links[n].Attributes[0].Name == links[0].Attributes[0].Name &&
		!hasQueue(links[:n], links[n].Name) {
		n++
	}
	return n
}

func hasQueue(queues []queue.BackupQueue, name string) bool {
	return slices.ContainsFunc(queues, func(q queue.BackupQueue) bool { return q.Name == name })
}

func (r *restorer) setAttributes(q queue.BackupQueue) error {
	ref := wire.QueueRef{QueueURL: q.Name, Name: q.Name}
	return r.callQueue(q.Name, &wire.SetQueueAttributesRequest{QueueRef: ref, Attributes: q.Attributes.Without(wire.AttrFIFOQueue)})
}

// errExists means that a queue exists with different attributes.
var errExists = errors.New("the queue exists with different attributes")

func (r *restorer) callQueue(queueName string, req wire.Request) error {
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

// remember restores a deduplication ID.
func (r *restorer) remember(s *queue.BackupSend) error {
	switch {
	case !r.has(s.Queue):
		return nil
	case !r.TakesSends:
		r.forgotten++
		return nil
	case r.sends == nil || r.sends.QueueName != s.Queue || r.sends.Len() == queue.MaxRemembered:
		if err := cmp.Or(r.defineCollected(), r.flushSends()); err != nil {
			return err
		}
		r.sends = &queue.RememberCommand{QueueName: s.Queue}
	}
	return r.sends.Add(s)
}

func (r *restorer) flushSends() error {
	cmd := r.sends
	if r.sends = nil; cmd == nil {
		return nil
	}
	if _, err := r.Do(r.ctx, cmd); err != nil && err.Code != wire.QueueDoesNotExist { // the messages of a deleted queue count as orphaned
		return fmt.Errorf("queue %s: %w", cmd.QueueName, err)
	}
	return nil
}

func (r *restorer) send(a *queue.BackupMessage) error {
	if a.Sealed == nil {
		o := &r.Encrypt(sendRequest(a)).(*wire.SendMessageRequest).NewMessage
		a.Body, a.Attributes, a.DeduplicationID = o.MessageBody, o.MessageAttributes, o.MessageDeduplicationID
	}
	move, err := a.Transfer()
	if err != nil {
		return err
	}
	b := r.batches[node.ShardOf(a.Queue, r.Shards)]
	b.next.Transfers, b.bytes = append(b.next.Transfers, move), b.bytes+move.Size()
	if len(b.next.Transfers) == maxTransfers || b.bytes >= maxBytes {
		r.flush(b)
	}
	return context.Cause(r.ctx)
}

const (
	// maxTransfers and maxBytes bound a batch. A larger message is sent alone.
	maxTransfers = 100
	maxBytes     = 256 << 10
	// cutoverPause is the delay before resending messages whose queue is frozen for a split's cutover.
	cutoverPause = 10 * time.Millisecond
)

// flush sends a batch once the previous one has arrived. Each message has its own number, so batch boundaries do not matter.
func (r *restorer) flush(b *batch) {
	cmd := b.next
	if len(cmd.Transfers) == 0 {
		return
	}
	b.next, b.bytes = &queue.AcceptCommand{From: cmd.From, To: cmd.To, First: cmd.First + uint64(len(cmd.Transfers))}, 0
	b.sending.Wait()
	b.sending.Go(func() {
		if got := r.accept(cmd); got != nil {
			r.count(cmd, got, b.firstNew)
		}
	})
}

// accept submits messages until their shard has accepted or rejected all of them. If it fails, it aborts the restore and returns nil.
func (r *restorer) accept(cmd *queue.AcceptCommand) *queue.AcceptResponse {
	for err := context.Cause(r.ctx); err == nil; err = task.Sleep(r.ctx, r.Runtime, cutoverPause) {
		resp, failed := r.DoWithRetry(r.ctx, node.ShardID(cmd.To), cmd)
		if failed != nil {
			r.abort(fmt.Errorf("shard %d: %s", cmd.To, failed.Text))
			break
		}
		if got := resp.(*queue.AcceptResponse); got.First+uint64(len(got.Outcomes)) >= cmd.First+uint64(len(cmd.Transfers)) {
			return got
		}
	}
	return nil
}

// count tallies the outcomes of a batch. Messages numbered below firstNew were imported earlier, and the shard may have discarded their
// outcomes.
func (r *restorer) count(cmd *queue.AcceptCommand, got *queue.AcceptResponse, firstNew uint64) {
	for i := range cmd.Transfers {
		switch at := cmd.First + uint64(i); {
		case at >= got.First && got.Outcomes[at-got.First] == queue.Rejected:
			r.orphaned.Add(1)
		case at < max(firstNew, got.First):
			r.skipped.Add(1)
		default:
			r.messages.Add(1)
		}
	}
}
