package replica

import (
	"bytes"
	"reflect"
	"testing"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// A redirected call may depend on events in the parent shard, so the new shard must first pass any backup barrier that the parent has
// passed.
func TestRedirectCarriesBarrier(t *testing.T) {
	name := "q"
	for topology.NextShard(name, 1, 0) != 1 {
		name += "-"
	}
	parent, later := newWorld(t, 1), newWorld(t, 1)
	for _, w := range []*world{parent, later} {
		w.run(DefaultConfig().CallTimeout) // wait for the format upgrade
	}
	parent.do(parent.leader(), &queue.BarrierCommand{Number: 5}, &queue.SplitCommand{Shards: 2, Migrate: true})

	call := submit(parent.leader(), &wire.CreateQueueRequest{QueueName: name})
	parent.settle()
	if !IsRedirect(call.res) {
		t.Fatalf("the parent returned %+v, want a redirect", call.res)
	}
	later.leader().Submit(&call.Call)
	later.settle()
	if barrier := later.leader().Barrier(); barrier != 5 || call.res.Err != nil || IsRedirect(call.res) {
		t.Errorf("the new shard passed barrier %d and returned %+v, want barrier 5 and success", barrier, call.res)
	}
}

// nameInShard returns a queue name that belongs to a shard once one shard has split into two.
func nameInShard(name string, shard topology.ShardID) string {
	for topology.OwnerOf(name, 1, 2) != shard {
		name += "-"
	}
	return name
}

func createWithRedrive(name, target string) *wire.CreateQueueRequest {
	policy := `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:` + target + `","maxReceiveCount":1}`
	return &wire.CreateQueueRequest{QueueName: name, Attributes: wire.Pairs{}.With(wire.AttrRedrivePolicy, policy)}
}

func TestRedirectedCallDoesNotCheckOtherQueuesAgain(t *testing.T) {
	parent, later, dead := newWorld(t, 1), newWorld(t, 1), nameInShard("dead", 0)
	for _, w := range []*world{parent, later} {
		w.run(DefaultConfig().CallTimeout) // wait for the format upgrade
	}
	parent.do(parent.leader(), &wire.CreateQueueRequest{QueueName: dead}, &queue.SplitCommand{Shards: 2, Migrate: true})
	call := submit(parent.leader(), createWithRedrive(nameInShard("q", 1), dead))
	if parent.settle(); !IsRedirect(call.res) {
		t.Fatalf("the parent returned %+v, want a redirect", call.res)
	}
	later.lose = isCrossShard
	later.leader().Submit(&call.Call)
	if later.settle(); call.res.Err != nil || IsRedirect(call.res) {
		t.Errorf("got %+v, want success without a query", call.res)
	}
}

func TestQueueCopyKeepsUpWhileCutoverWaitsForTransfers(t *testing.T) {
	w, name, dead := newWorld(t, 1), nameInShard("q", 1), nameInShard("dead", 1)
	w.run(DefaultConfig().CallTimeout) // wait for the format upgrade
	r := w.leader()
	w.do(r, &wire.CreateQueueRequest{QueueName: dead})
	w.do(r, createWithRedrive(name, dead))
	w.do(r, sendTo(name, "m"))
	receive := receiveAll(name)
	receive.VisibilityTimeout, receive.WaitTimeSeconds = wire.Int(0), wire.Int(0)
	w.do(r, receive)

	// The world's only shard also ingests the chunks. Transfers are lost, so the dead letter stays in the outbox.
	w.lose = func(p packet) bool { return isCrossShard(p) && bytes.Contains(p.frame, []byte(dead)) }
	r.service.splits.targetFormat = codec.NewestFormat
	for _, req := range []wire.Request{
		&queue.SplitCommand{Shards: 2, Migrate: true}, &queue.CopyCommand{QueueName: dead}, &queue.FreezeCommand{},
		&queue.CutoverCommand{Number: 1}, &queue.CopyCommand{QueueName: name}, receive,
	} {
		submit(r, req)
	}
	for range 3 {
		w.do(r, sendTo(name, "m"))
		w.run(3 * r.cfg.Tick)
		part, _ := r.machine.NextChunk(r.service.splits.after, r.cfg.SnapshotChunkBytes)
		if part == nil || r.Transfers() != 1 || !part.IsPrecopy() {
			t.Fatalf("the next chunk is %+v with %d transfers, want a copy that waits for one", part, r.Transfers())
		}
		if len(part.Keys) > 0 {
			t.Fatalf("every tick reads %d keys again", len(part.Keys))
		}
	}
}

// A follower or a deposed leader of an added shard may have missed the arrival of the queue.
func TestStaleReplicaOfAddedShardDoesNotRedirect(t *testing.T) {
	name := "q"
	for topology.NextShard(name, 1, 0) != 1 || topology.NextShard(name, 1, 1) != 3 {
		name += "-"
	}
	for role, id := range map[string]topology.NodeID{"leader": 1, "follower": 2} {
		w := newConfiguredWorld(t, 3, func(c *Config) { c.Shard = 1 })
		w.run(DefaultConfig().CallTimeout) // wait for the format upgrade
		w.do(w.leader(), &queue.SplitCommand{Shards: 4, Migrate: true})
		check := func(when string, want bool) {
			for _, req := range []wire.Request{&wire.CreateQueueRequest{QueueName: name}, receiveAll(name)} {
				call := submit(w.replicas[id-1], req)
				if w.settle(); IsRedirect(call.res) != want {
					t.Errorf("%s, %s: %s returned %+v, want redirect = %v", role, when, req.Action(), call.res, want)
				}
			}
		}
		check("connected", true)
		release := w.hold(func(p packet) bool { return p.from == id || p.to == id })
		check("isolated", false)
		release()
		w.do(w.leader(), &queue.RerouteCommand{Settled: 2})
		w.run(DefaultConfig().Tick)
		w.isolate(id)
		check("isolated after the last arrival", true)
	}
}

// newGuardedWorld returns a world with a queue that will move to shard 1, and that a guest may use only by its policy.
func newGuardedWorld(t *testing.T) (_ *world, name string) {
	w, name := newWorld(t, 3), nameInShard("q", 1)
	w.run(DefaultConfig().CallTimeout) // wait for the format upgrade
	w.setAuthorizer(func(_ wire.Request, policy string) *wire.Error {
		if policy == "" {
			return wire.Errorf(wire.AccessDenied, "only the queue's policy allows the guest")
		}
		return nil
	})
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: name}, setPolicy(name, "yes"))
	return w, name
}

// moveAway takes a queue through its cutover, although no shard receives it.
func (w *world) moveAway(r *Replica, name string) {
	w.lose = isCrossShard
	w.do(r, &queue.SplitCommand{Shards: 2, Migrate: true}, &queue.CopyCommand{QueueName: name})
	r.service.splits.targetFormat = codec.NewestFormat
	w.do(r, &queue.FreezeCommand{}, &queue.CutoverCommand{Number: 1})
}

func TestShardDoesNotDenyACallWhoseQueueMovedDuringItsConfirmation(t *testing.T) {
	w, name := newGuardedWorld(t)
	r := w.leader()
	release := w.hold(func(packet) bool { return true })
	call := submit(r, asGuest(&wire.GetQueueURLRequest{QueueName: name}))
	w.settle()
	w.moveAway(r, name) // it replaces the filter, so only the round that confirms the call is delayed
	release()
	if w.settle(); !IsRedirect(call.res) {
		t.Errorf("got %+v, want a redirect", call.res)
	}
}

func TestShardRecognizesARetryAfterThePolicyHasMovedWithItsQueue(t *testing.T) {
	w, name := newGuardedWorld(t)
	r := w.leader()
	first := submit(r, asGuest(attempt(1, sendTo(name, "body"))))
	w.settle()
	w.moveAway(r, name)

	retry := submit(r, asGuest(attempt(2, sendTo(name, "body"))))
	w.settle()
	if retry.res.Response == nil || !reflect.DeepEqual(retry.res.Response, first.res.Response) {
		t.Errorf("got %+v, want the original response %+v", retry.res, first.res)
	}
}
