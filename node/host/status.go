package host

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/task"
	"sqsd/node/topology"
	"sqsd/wire"
)

// statusTimeout is how long the event loops may take to report before the node counts as stuck.
const statusTimeout = 2 * time.Second

// Inspect runs query on the replicas of the given shards, each on its event loop. It returns the results in the order of shards, or an
// error if a loop does not respond in time.
func Inspect[T any](h *Host, shards []topology.ShardID, query func(*replica.Replica) T) ([]T, error) {
	ctx, cancel := h.rt.WithTimeout(context.Background(), statusTimeout, errLoopStuck)
	defer cancel()

	all := make([]T, len(shards))
	responded := h.rt.NewSignal()
	h.cfg.Loops.Inspect(shards, func(i int, r *replica.Replica) { all[i] = query(r) }, responded.Notify)
	if err := h.wait(ctx, responded); err != nil {
		return nil, err
	}
	return all, nil
}

// Status returns the status of all replicas, indexed by shard, or an error if an event loop does not respond in time.
func (h *Host) Status() ([]replica.Status, error) {
	return Inspect(h, h.ShardIDs(), (*replica.Replica).Status)
}

// GroupStatus is like Status, but ends with the status of the control group if that is open.
func (h *Host) GroupStatus() ([]replica.Status, error) {
	return Inspect(h, h.Groups(), (*replica.Replica).Status)
}

// SplitControl splits a result of [Host.GroupStatus] into the shards and the control group, which is nil if it is not open.
func SplitControl(groups []replica.Status) (shards []replica.Status, control *replica.Status) {
	if last := len(groups) - 1; groups[last].Shard == topology.ControlShard {
		return groups[:last], &groups[last]
	}
	return groups, nil
}

// Registry returns the node registry from the local replica of shard 0 or of the control group. It is empty if that is not open.
func (h *Host) Registry(shard topology.ShardID) (*queue.Nodes, error) {
	if !h.isOpen(shard) {
		return &queue.Nodes{}, nil
	}
	got, err := Inspect(h, []topology.ShardID{shard}, (*replica.Replica).Nodes)
	if err != nil {
		return nil, err
	}
	return got[0], nil
}

// IsLeader reports whether a replica leads its shard. Only the leader knows about long polls, empty receives and follower lag.
func IsLeader(s replica.Status) bool { return s.Leading }

// IsActiveVoter reports whether a replica is a voter that follows its leader, so that its state is at most slightly stale.
func IsActiveVoter(s replica.Status) bool {
	return IsMember(s) && s.Leader != 0 && !s.IgnoresLeader && !s.Diverged && slices.Contains(s.Members.Voters, s.Member.Node())
}

// IsMember reports whether a replica is a member of its shard.
func IsMember(s replica.Status) bool { return !s.Removed && s.Members.Has(s.Member) }

// ShardsWhere returns the shards whose local replica has a role, such as [IsLeader].
func (h *Host) ShardsWhere(role func(replica.Status) bool) (found []topology.ShardID, err error) {
	all, err := h.Status()
	for _, s := range all {
		if role(s) {
			found = append(found, s.Shard)
		}
	}
	return found, err
}

// The methods below return one result per shard, in the order of their shards argument.

// Total is a shard's status and the sum over its queues. Nodes exchange it as gob, so its field names must not change.
type Total struct {
	replica.Status
	Cut                      uint64 // number of the latest backup barrier
	Queues                   int
	ToMove                   int    // queues that a split has yet to move
	BytesToMove, BytesCopied uint64 // see replica.Replica.BytesToMove
	Split                    int    // see replica.Replica.SplitDone
	Bytes                    uint64 // recent size on the reporting node's disk
	Sum                      replica.QueueStatus
	Lineage                  []byte `json:"-"` // an encoded store.Lineage; set only by gather.Gatherer.Lineages
}

// Messages returns the number of messages in all states.
func (t *Total) Messages() int { return t.Sum.Visible + t.Sum.InFlight + t.Sum.Delayed }

// Totals returns the totals of some shards.
func (h *Host) Totals(shards []topology.ShardID) ([]Total, error) {
	all, err := Inspect(h, shards, func(r *replica.Replica) Total {
		sum, queues := r.Total()
		t := Total{Status: r.Status(), Cut: r.Barrier(), Queues: queues, ToMove: r.QueuesToMove(), Split: r.SplitDone(), Sum: sum}
		t.BytesToMove, t.BytesCopied = r.BytesToMove()
		return t
	})

	for i := range all {
		all[i].Bytes = h.sizeOf(all[i].Shard, all[i].Term)
	}
	return all, err
}

// TotalsWhere returns the totals of the shards whose local replica has a role.
func (h *Host) TotalsWhere(role func(replica.Status) bool) ([]Total, error) {
	shards, err := h.ShardsWhere(role)
	if err != nil {
		return nil, err
	}
	return h.Totals(shards)
}

// pageSize is the page size, which bounds how long a query blocks an event loop.
const pageSize = 100

// Queues returns each shard's queues in name order. It stops paging once it has at least limit queues in total. If withOldest is set, it
// also finds each queue's oldest message, which is much more expensive.
//
// All shards advance by one page at a time, so the result may exceed limit, and need not include the first limit names overall.
func (h *Host) Queues(shards []topology.ShardID, limit int, withOldest bool) ([][]replica.QueueStatus, error) {
	collected := make([][][]replica.QueueStatus, len(shards)) // pages by shard
	reported := map[topology.ShardID]string{}                 // the last name on each shard's previous page
	namesOnPage := func(r *replica.Replica) (names []string) {
		for _, q := range r.Queues(reported[r.BasicStatus().Shard], pageSize) {
			names = append(names, q.Name)
		}
		return names
	}

	for more, found := true, 0; more && found < limit; {
		if withOldest {
			if err := h.prefetchOldest(shards, namesOnPage); err != nil {
				return nil, err
			}
		}

		pages, err := Inspect(h, shards, func(r *replica.Replica) []replica.QueueStatus {
			page := r.Queues(reported[r.BasicStatus().Shard], pageSize)
			for i := range page {
				if withOldest {
					page[i].Oldest = r.Oldest(page[i].Name)
				}
			}
			return page
		})
		if err != nil {
			return nil, err
		}

		more = false
		for i, page := range pages {
			if len(page) > 0 {
				reported[shards[i]] = page[len(page)-1].Name
			}
			more = more || len(page) == pageSize
			found += len(page)
			collected[i] = append(collected[i], page)
		}
	}

	all := make([][]replica.QueueStatus, len(shards))
	for i, pages := range collected {
		all[i] = slices.Concat(pages...)
	}
	return all, nil
}

// MergeQueues merges per-shard lists that are sorted by name, and returns the first limit queues.
func MergeQueues(byShard [][]replica.QueueStatus, limit int) []replica.QueueStatus {
	rest := slices.Clone(byShard)
	total := 0
	rest = slices.DeleteFunc(rest, func(queues []replica.QueueStatus) bool { return len(queues) == 0 })
	for _, queues := range rest {
		total += len(queues)
	}

	byFirst := func(a, b []replica.QueueStatus) int { return cmp.Compare(a[0].Name, b[0].Name) }
	slices.SortFunc(rest, byFirst)

	all := make([]replica.QueueStatus, min(total, limit))
	for i := range all {
		queues := rest[0]
		all[i] = queues[0]
		rest = slices.Delete(rest, 0, 1)

		queues = queues[1:]
		if len(queues) > 0 {
			at, _ := slices.BinarySearchFunc(rest, queues, byFirst)
			rest = slices.Insert(rest, at, queues)
		}
	}
	return all
}

// Topics returns each shard's topics in name order.
func (h *Host) Topics(shards []topology.ShardID) ([][]queue.TopicStatus, error) {
	all := make([][]queue.TopicStatus, len(shards))
	for i, shard := range shards {
		for after := ""; ; after = all[i][len(all[i])-1].Name {
			pages, err := Inspect(h, []topology.ShardID{shard}, func(r *replica.Replica) []queue.TopicStatus { return r.Topics(after, pageSize) })
			if err != nil {
				return nil, err
			}
			all[i] = append(all[i], pages[0]...)
			if len(pages[0]) < pageSize {
				break
			}
		}
	}
	return all, nil
}

// MergeTopics merges the topics of several shards, and sorts them by name.
func MergeTopics(byShard [][]queue.TopicStatus) []queue.TopicStatus {
	all := slices.Concat(byShard...)
	slices.SortFunc(all, func(a, b queue.TopicStatus) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// Oldest returns the send time of the oldest message in each named queue. It omits queues that are empty or in other shards.
func (h *Host) Oldest(shards []topology.ShardID, names []string) ([]map[string]wire.Time, error) {
	all := make([]map[string]wire.Time, len(shards))
	for i := range all {
		all[i] = map[string]wire.Time{}
	}

	for ; len(names) > 0; names = names[min(len(names), pageSize):] {
		chunk := names[:min(len(names), pageSize)]
		if err := h.prefetchOldest(shards, func(*replica.Replica) []string { return chunk }); err != nil {
			return nil, err
		}

		pages, err := Inspect(h, shards, func(r *replica.Replica) map[string]wire.Time {
			found := map[string]wire.Time{}
			for _, name := range chunk {
				if sent := r.Oldest(name); sent != 0 {
					found[name] = sent
				}
			}
			return found
		})
		if err != nil {
			return nil, err
		}

		for i, page := range pages {
			maps.Copy(all[i], page)
		}
	}
	return all, nil
}

// MoveTasks returns the latest move tasks of the shards' queues.
func (h *Host) MoveTasks(shards []topology.ShardID) ([][]wire.MoveTaskResult, error) {
	return Inspect(h, shards, (*replica.Replica).MoveTasks)
}

// Namespaces returns the distinct namespaces of some shards.
func Namespaces(totals []Total) (all []queue.Namespace) {
	for _, t := range totals {
		if !t.Namespace.IsZero() && !slices.Contains(all, t.Namespace) {
			all = append(all, t.Namespace)
		}
	}
	return all
}

// prefetchTimeout allows for a page of cold queues in each of several shards, on a slow disk.
const prefetchTimeout = 30 * time.Second

// prefetchOldest caches the oldest messages of some queues, so that no event loop waits for them.
func (h *Host) prefetchOldest(shards []topology.ShardID, names func(*replica.Replica) []string) error {
	cached, err := Inspect(h, shards, func(r *replica.Replica) task.Signal {
		done := h.rt.NewSignal()
		r.PrefetchOldest(names(r), done.Notify)
		return done
	})

	ctx, cancel := h.rt.WithTimeout(context.Background(), prefetchTimeout, errors.New("the disk does not respond"))
	defer cancel()
	for i := 0; i < len(cached) && err == nil; i++ {
		err = h.wait(ctx, cached[i])
	}
	return err
}
