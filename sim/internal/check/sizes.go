package check

import (
	"math"
	"slices"
	"time"

	"sqsd/model/lists"
	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// Sizes records the sizes of the queues. Replicas report those sizes. The specification checks samples of them, and each accepted send
// against the size limit.
type Sizes struct {
	env        *env
	history    map[string][]sizeAt   // by queue; empty in runs without size thresholds
	belowLimit map[string]belowLimit // by queue; valid while it is below its limit
}

// sizeAt is the size of a queue from an instant on.
type sizeAt struct {
	from     time.Duration
	bytes    int
	full     bool // it is at its limit
	overfull bool // it is at twice its limit
	shard    int  // the shard that reported it

	deadLetterQueue string
}

// belowLimit is a period in which a queue is below its size limit.
type belowLimit struct {
	from         replica.Position
	acknowledged time.Duration // when a client first had the response to a command in it, or engine.Forever
}

func followSizes(env *env) *Sizes {
	s := &Sizes{env, map[string][]sizeAt{}, map[string]belowLimit{}}
	if env.MaxQueueBytes > 0 || env.SmallQueueBytes > 0 {
		env.on.GroupAdvanced.Subscribe(s.follow)
		env.on.Responded.Subscribe(s.noteBelowLimit)
	}
	return s
}

func (s *Sizes) follow(e event.Progress) {
	shard := int(e.Shard)
	queues := e.State.Queues("", math.MaxInt)
	for i := range queues { // not only the plan's: an import creates missing subscribers
		if name := queues[i].Name; s.history[name] == nil {
			s.history[name] = []sizeAt{}
		}
	}

	for name, all := range s.history { // order: each queue by itself
		now := sizeAt{from: s.env.Now(), shard: shard}
		last := sizeAt{shard: -1}
		if len(all) > 0 {
			last = all[len(all)-1]
		}

		i := slices.IndexFunc(queues, func(q replica.QueueStatus) bool { return q.Name == name })
		if i >= 0 {
			limit, _ := wire.SizeLimit(queues[i].SizeLimit, uint64(s.env.MaxQueueBytes))
			now.bytes = int(queues[i].Bytes)
			now.full = limit > 0 && queues[i].Bytes >= limit
			now.overfull = limit > 0 && queues[i].Bytes >= 2*limit
			now.deadLetterQueue = queues[i].DeadLetterQueue
		}

		last.from = now.from
		if (i >= 0 || last.shard == shard) && now != last {
			s.history[name] = append(s.history[name], now)
			if now.full || last.full || last.shard != shard {
				s.belowLimit[name] = belowLimit{replica.Position{Shard: e.Shard, Index: e.Status.Applied}, engine.Forever}
			}
		}
	}
}

func (s *Sizes) noteBelowLimit(e event.Response) {
	name := e.Op.Request.Resource().Key()
	at := e.Result.At
	r, found := s.belowLimit[name]
	if found && !at.Read && at.Shard == r.from.Shard && at.Index >= r.from.Index {
		s.belowLimit[name] = belowLimit{r.from, min(r.acknowledged, s.env.Now())}
	}
}

// hasStayedBelowLimit reports whether a queue has been below its limit ever since a response before an instant. No leader may ignore that.
func (s *Sizes) hasStayedBelowLimit(queue string, before time.Duration) bool {
	all := s.history[queue]
	return len(all) > 0 && !all[len(all)-1].full && s.belowLimit[queue].acknowledged < before
}

// since returns the sizes that a leader may have seen in a queue since an instant.
func (s *Sizes) since(queue string, since time.Duration) []sizeAt {
	all := s.history[queue]
	for i, size := range slices.Backward(all) {
		if size.from < since-s.env.Failover {
			return all[i:]
		}
	}
	return append([]sizeAt{{}}, all...)
}

// Range returns the least and the most that a leader may have seen in a queue since an instant.
func (s *Sizes) Range(queue string, since time.Duration) (least, most int) {
	least = math.MaxInt
	for _, size := range s.since(queue, since) {
		least, most = min(least, size.bytes), max(most, size.bytes)
	}
	return least, most
}

// WasAtLimit reports whether a leader may have seen a queue at its size limit since an instant.
func (s *Sizes) WasAtLimit(queue string, since time.Duration) bool {
	return slices.ContainsFunc(s.since(queue, since), func(size sizeAt) bool { return size.full })
}

// WasAtTwiceLimit is like WasAtLimit for the size at which a queue stops its topics.
func (s *Sizes) WasAtTwiceLimit(queue string, since time.Duration) bool {
	return slices.ContainsFunc(s.since(queue, since), func(size sizeAt) bool { return size.overfull })
}

// DeadLetterQueues returns the dead-letter queues that a leader may have seen a queue use since an instant.
func (s *Sizes) DeadLetterQueues(queue string, since time.Duration) (names []string) {
	for _, size := range s.since(queue, since) {
		if size.deadLetterQueue != "" {
			names = lists.AppendNew(names, size.deadLetterQueue)
		}
	}
	return names
}
