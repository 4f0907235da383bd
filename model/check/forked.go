package check

import (
	"sqsd/model"
	"sqsd/model/spec"
	"sqsd/wire"
)

// forkedQueues returns the queues for which no single history explains what clients saw. A rollback has discarded one side of a transfer
// or migration into them, or an import has restored them, so docs/reference/recovery-rules.md lets them lose or duplicate messages. The
// same holds for the queues with which they may exchange messages.
func forkedQueues(sharding model.Sharding, log []model.Commit, undone rollbacks) map[string]bool {
	forked := map[string]bool{}
	done := completedSteps(log, undone)
	for _, c := range log {
		shard := c.At.Shard
		isDiscarded := undone.discard(&c.At)
		switch r := c.Request.(type) {
		case *model.Accept:
			for i, t := range r.Transfers {
				isRepeated := undone.concern(r.From) && !done.transfers[transfer{r.From, shard, r.Copies, r.First + uint64(i)}]
				if isDiscarded || isRepeated || t.Restored != nil {
					forked[t.Target] = true
					forked[t.Source] = forked[t.Source] || !r.Copies
				}
			}
		case *model.Ingest:
			if parent := sharding.Parent(shard); isDiscarded || (undone.concern(parent) && !done.migrations[migration{parent, r.Number}]) {
				forked[r.Name] = true
			}
		case *model.Remember:
			forked[r.QueueName] = true
		case *wire.DeleteQueueRequest: // the rollback restores the queue, although its name may have moved to a later shard
			if isDiscarded && sharding.Next(r.Name, shard) < done.shards {
				forked[r.Name] = true
			}
		}
	}

	forkSubscribers(forked, log)
	delete(forked, "")

	// Whatever is linked to a forked queue is forked too. Repeat until nothing changes.
	links := linksIn(log)
	for spreads := true; spreads; {
		spreads = false
		for _, l := range links {
			if forked[l.from] != forked[l.to] {
				forked[l.from], forked[l.to] = true, true
				spreads = true
			}
		}
	}

	return forked
}

// forkSubscribers adds the subscribers of forked topics. An era omits the publishes to such a topic, so it cannot explain their copies.
func forkSubscribers(forked map[string]bool, log []model.Commit) {
	for _, c := range log {
		if r, ok := c.Request.(*wire.SubscribeRequest); ok && c.Err == nil && forked[r.Resource().Key()] {
			forked[spec.QueueOf(r.Endpoint)] = true
		}
	}
}

type transfer struct {
	from, to uint32
	copies   bool
	number   uint64
}

type migration struct {
	from   uint32
	number uint64
}

// completed lists the transfers and migrations that their source shard has completed with a command that was kept.
type completed struct {
	transfers  map[transfer]bool
	migrations map[migration]bool
	shards     uint32 // the highest shard count that a split has announced
}

func completedSteps(log []model.Commit, undone rollbacks) completed {
	done := completed{transfers: map[transfer]bool{}, migrations: map[migration]bool{}}
	base := map[uint32]uint64{} // a shard ignores numbers from its earlier epochs
	for _, c := range log {
		if undone.discard(&c.At) {
			continue
		}

		switch shard := c.At.Shard; r := c.Request.(type) {
		case *model.Split:
			done.shards = max(done.shards, r.Shards)
		case *model.Recover:
			base[shard] = uint64(r.Epoch) * model.NumbersPerEpoch
		case *model.Cutover:
			if r.Number >= base[shard] {
				done.migrations[migration{shard, r.Number}] = true
			}
		case *model.Settle:
			for i := 0; r.First >= base[shard] && i < len(r.Accepted); i++ {
				done.transfers[transfer{shard, r.To, r.Copies, r.First + uint64(i)}] = true
			}
		}
	}

	return done
}

// link connects a queue to one that its messages may move to.
type link struct{ from, to string }

func linksIn(log []model.Commit) (all []link) {
	subscribers := map[string]string{} // by subscription ID
	for _, c := range log {
		var l link
		switch r := c.Request.(type) {
		case *wire.CreateQueueRequest, *wire.SetQueueAttributesRequest:
			l = link{r.Resource().Name, spec.DeadLetterQueue(model.QueueAttributes(r))}
		case *wire.StartMessageMoveTaskRequest:
			l = link{r.Source, r.Destination}
		case *wire.SubscribeRequest:
			if got, ok := c.Response.(*wire.SubscribeResponse); ok {
				l = link{spec.QueueOf(r.Endpoint), spec.DeadLetterQueue(r.Attributes)}
				subscribers[got.ID] = l.from
			}
		case *wire.SetSubscriptionAttributesRequest:
			l = link{subscribers[r.ID], spec.DeadLetterQueue(r.Attributes)}
		}
		if l.from != "" && l.to != "" && c.Err == nil {
			all = append(all, l)
		}
	}
	return all
}
