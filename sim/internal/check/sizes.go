package check

import (
	"math"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// Sizes checks each accepted send against the size limit, and the sizes that its queue had meanwhile. Replicas report those sizes, and
// the specification checks samples of them.
type Sizes struct {
	env     *env
	history map[string][]sizeAt // by queue; empty in runs without size thresholds
}

// sizeAt is the size of a queue from an instant on.
type sizeAt struct {
	from  time.Duration
	bytes int
	shard int // the shard that reported it
}

func checkSizes(env *env) *Sizes {
	s := &Sizes{env, map[string][]sizeAt{}}
	if env.MaxQueueBytes > 0 || env.SmallQueueBytes > 0 {
		env.on.GroupAdvanced.Subscribe(s.follow)
		env.on.Responded.Subscribe(s.check)
	}
	return s
}

func (s *Sizes) check(e event.Response) {
	resource, limit := e.Op.Request.Resource(), s.env.MaxQueueBytes
	if !wire.IsSend(e.Op.Request) || resource.Kind != wire.QueueKind || e.Result.Err != nil || limit == 0 {
		return
	}
	if least, _ := s.Range(resource.Key(), e.Since()); least >= limit {
		engine.Violate(model.NoSilentCorruption, resource.Key(),
			"operation %d was accepted although the queue held at least %d bytes, and its limit is %d", model.OperationID(e.Op.ID), least, limit)
	}
}

func (s *Sizes) follow(e event.Progress) {
	shard, queues := int(e.Shard), e.State.Queues("", math.MaxInt)
	for i := range queues { // not only the plan's: an import creates missing subscribers
		if name := queues[i].Name; s.history[name] == nil {
			s.history[name] = []sizeAt{}
		}
	}
	for name, all := range s.history { // order: each queue by itself
		now, last := sizeAt{from: s.env.Now(), shard: shard}, sizeAt{shard: -1}
		if len(all) > 0 {
			last = all[len(all)-1]
		}
		i := slices.IndexFunc(queues, func(q node.QueueStatus) bool { return q.Name == name })
		if i >= 0 {
			now.bytes = int(queues[i].Bytes)
		}
		if (i >= 0 || last.shard == shard) && (now.bytes != last.bytes || shard != last.shard) {
			s.history[name] = append(s.history[name], now)
		}
	}
}

// Range returns the least and the most that a leader may have seen in a queue since an instant.
func (s *Sizes) Range(queue string, since time.Duration) (least, most int) {
	least = math.MaxInt
	for _, size := range slices.Backward(s.history[queue]) {
		if least, most = min(least, size.bytes), max(most, size.bytes); size.from < since-s.env.Failover {
			return least, most
		}
	}
	return 0, most
}

// WasAtLimit reports whether a leader may have seen a queue at its size limit since an instant.
func (s *Sizes) WasAtLimit(queue string, since time.Duration) bool {
	_, most := s.Range(queue, since)
	return s.env.MaxQueueBytes > 0 && most >= s.env.MaxQueueBytes
}
