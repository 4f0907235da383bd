package check

import (
	"encoding/binary"
	"slices"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// checkGates checks that a log entry has nothing that a binary of its format cannot decode, and that an upgraded shard omits nothing. An
// old binary of the simulator is the current code, which would not notice. The formats are literals, so that a wrong gate is a violation.
func checkGates(env *env) {
	env.on.Committed.Subscribe(func(e event.Command) {
		if need := max(leastFormat(e), ExtensionFormat(e.Request), newestRecord(e.Request)); e.Commit.Format < need {
			engine.Violate(model.NoSilentCorruption, e.Request.Resource().Key(), "the %s at %v needs format %d, but its entry has format %d",
				e.Request.Action(), e.Commit.At.Location(), int(need), int(e.Commit.Format))
		}
	})
	checkOptionalParts(env)
	checkMovedFormats(env)
}

// newestRecord returns the newest format among the records that a command brings from another shard.
func newestRecord(req wire.Request) (format byte) {
	switch r := req.(type) {
	case *queue.AcceptCommand:
		format = lists.Max(r.Transfers, func(t queue.Transfer) byte { return byte(t.Format()) })
	case *queue.IngestCommand:
		records := []string{r.Catalog, r.Counts}
		for _, k := range r.Keys {
			if k.Key[0] == 'r' || k.Key[0] == 'w' { // the group of an in-flight or delayed message precedes the format
				length, n := binary.Uvarint([]byte(k.Value))
				k.Value = k.Value[n+int(length):]
			}
			records = append(records, k.Value)
		}
		for _, t := range r.Tasks {
			records = append(records, t.Task, t.Progress)
		}
		if newest := slices.Max(records); newest != "" {
			format = newest[0]
		}
	}
	return format
}

// checkMovedFormats checks that a split moves no queue to an older format. A record in an old layout can hold a new feature, such as a
// queue attribute.
func checkMovedFormats(env *env) {
	frozenIn := map[wire.Time]byte{} // by the time of the freeze; the oldest format, if several shards share that time

	env.on.RolledBack.Subscribe(func(event.Rollback) { clear(frozenIn) }) // a recovery may undo an upgrade
	env.on.Committed.Subscribe(func(e event.Command) {
		switch r := e.Request.(type) {
		case *queue.FreezeCommand:
			if other, found := frozenIn[e.At.Time]; !found || e.Commit.Format < other {
				frozenIn[e.At.Time] = e.Commit.Format
			}
		case *queue.IngestCommand:
			if r.IsFinal() && e.Commit.Format < frozenIn[r.Since] {
				engine.Violate(model.NoSilentCorruption, r.QueueName(), "the queue moves from a shard in format %d to one in format %d at %v",
					int(frozenIn[r.Since]), int(e.Commit.Format), e.Commit.At.Location())
			}
		}
	})
}

// leastFormat returns the format of the first release that can decode a command.
func leastFormat(e event.Command) byte {
	isTopic := e.Request.Resource().Kind == wire.TopicKind
	switch r := e.Commit.Request.(type) {
	case *model.Accept:
		if r.Sent != 0 {
			return 6
		}
		isTopic = r.Deliveries
	case *model.Settle:
		if len(r.Causes) > 0 {
			return 5
		}
	case *wire.StartMessageMoveTaskRequest:
		if len(r.Permitted) > 0 {
			return 5
		}
	case *wire.ChangeMessageVisibilityBatchRequest:
		if r.Mode != "" {
			return 6
		}
	case *model.Remember:
		if isTopic {
			return 5
		}
		return 4
	case *model.ResetImport:
		return 5
	case *model.Recover, *wire.DiscardRequest:
		return 4
	case *model.Split:
		if r.Settled {
			return 6
		}
		return 3
	case *model.Copy, *model.Freeze, *model.Ingest, *model.Cutover:
		return 3
	}

	switch _, isRegistry := e.Request.(*queue.PutNodesCommand); {
	case isTopic:
		return 4
	case isRegistry:
		return 3
	case e.Request.By().Attempt.Number != 0:
		return 2
	}
	return 1
}

// ExtensionFormat returns the format below which a request is rejected for its attributes, tags or visibility mode, or 0.
func ExtensionFormat(req wire.Request) (format byte) {
	var attributes, tags wire.Pairs
	switch r := req.(type) {
	case *wire.CreateQueueRequest:
		attributes, tags = r.Attributes, r.Tags
	case *wire.SetQueueAttributesRequest:
		attributes = r.Attributes
	case *wire.TagQueueRequest:
		tags = r.Tags
	case *wire.ChangeMessageVisibilityBatchRequest:
		switch r.Mode {
		case wire.VisibilityRetry, wire.VisibilityDefer:
			return 7
		case wire.VisibilityFail:
			return 8
		}
	}
	if model.IsImport(req) { // its tags have no effect
		tags = nil
	}

	isFairShare := func(p wire.Pair) bool { return p.Name == wire.FairShareTag }
	if slices.ContainsFunc(slices.Concat(attributes, tags), isFairShare) {
		return 9
	}
	if hasTypedValue(attributes, tags) {
		return 8
	}
	isMaxDelay := func(p wire.Pair) bool { return p.Name == wire.MaxDelayTag }
	if wire.SendsLongDelay(req) || slices.ContainsFunc(slices.Concat(attributes, tags), isMaxDelay) {
		return 8
	}

	for _, p := range slices.Concat(attributes, tags) {
		switch p.Name {
		case wire.AttrPaused, wire.AttrRetryBackoff:
			format = max(format, 6)
		case wire.AttrDeliveryRate, wire.AttrMaxInFlight, wire.AttrRetryNow:
			format = 7
		case wire.VisibilityChangeTag:
			return 8
		}
	}
	return format
}

// hasTypedValue reports whether a request has a backoff that format 7 cannot read, or restores a size limit that it cannot.
func hasTypedValue(attributes, tags wire.Pairs) bool {
	_, restoresLimit := attributes.Get(wire.SizeLimitTag)
	backoff, _ := tags.Get(wire.RetryBackoffTag)
	_, err := wire.ParseBackoff(backoff)
	return restoresLimit || err != nil
}

// optionalPart returns what a node drops from a request below a format, and the guarantee that depends on it.
func optionalPart(req wire.Request) (part []string, since node.Format, g model.Guarantee) {
	switch r := req.(type) {
	case *wire.StartMessageMoveTaskRequest:
		return r.Permitted, 5, model.AtomicMoves
	case *wire.ChangeMessageVisibilityBatchRequest:
		return []string{r.Mode.String()}, 6, model.Linearizable
	}
	return nil, 0, ""
}

// checkOptionalParts checks that a request keeps its optional part if its node had the shard in a format that can log it. The other checks
// see the request only as it was logged.
func checkOptionalParts(env *env) {
	formats := byReplica[node.Format]{}
	want := map[*model.Operation][]string{}
	got := map[node.Position][]string{}
	env.on.Advanced.Subscribe(func(e event.Progress) { *formats.of(e.Replica) = e.Status.Format })
	env.on.Crashed.Subscribe(formats.resetMachine)

	shardOf := func(op *model.Operation) node.ShardID {
		return node.ShardID(env.Sharding.First(op.Request.Resource().Key()))
	}

	env.on.Arrived.Subscribe(func(e event.Request) {
		part, since, _ := optionalPart(e.Op.Request)
		if since != 0 && *formats.of(event.Replica{Machine: e.Machine, Shard: shardOf(e.Op)}) >= since {
			want[e.Op] = part
		}
	})

	env.on.Committed.Subscribe(func(e event.Command) {
		if part, since, _ := optionalPart(e.Request); since != 0 {
			got[e.At] = part
		}
	})

	env.on.Responded.Subscribe(func(e event.Response) {
		logged, ok := got[e.Result.At]
		if ok && want[e.Op] != nil && e.Result.At.Shard == shardOf(e.Op) && !slices.Equal(logged, want[e.Op]) {
			_, _, g := optionalPart(e.Op.Request)
			engine.Violate(g, e.Op.Request.Resource().Key(), "operation %d has the permitted queues or visibility mode %q, but the log has %q",
				model.OperationID(e.Op.ID), want[e.Op], logged)
		}
	})
}
