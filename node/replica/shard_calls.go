package replica

import (
	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// Some requests need a result from another shard. Shards communicate only through frames, even within a node. A cross-shard call goes to
// the local replica of the target shard, which treats it like a client's call and forwards it to its leader if necessary.

// shardCallTable holds the callbacks of outstanding cross-shard calls, by id.
type shardCallTable struct {
	id   uint64                  // the most recently assigned id
	open map[uint64]func(Result) // a callback is removed before it runs, so it runs at most once
}

// shardCalls is a set of cross-shard call ids that have one owner and are dropped together.
type shardCalls []uint64

// drop unregisters the callbacks, so that late responses are ignored. The requests may still execute.
func (c *shardCalls) drop(s *service) {
	for _, id := range *c {
		delete(s.shardCalls.open, id)
	}
	*c = nil
}

// crossCallFrame is the body of frameCrossCall.
type crossCallFrame struct {
	boot, id uint64
	shard    topology.ShardID // the calling shard
	raw      []byte           // the encoded request
}

// Code implements codec.Record.
func (f *crossCallFrame) Code(c *codec.Coder) {
	c.Uints(&f.boot, &f.id)
	c.Uint32((*uint32)(&f.shard))
}

// callShard sends a request to a shard, follows any redirects, and passes the result to the callback unless calls is dropped first. Frames
// may be lost, so the owner of calls needs its own timeout.
func (s *service) callShard(calls *shardCalls, shard topology.ShardID, req wire.Request, then func(Result)) {
	s.shardCalls.id++
	id := s.shardCalls.id
	*calls = append(*calls, id)
	traceLink(s.r, calls, crossCallKey{s.r.boot, id})

	s.shardCalls.open[id] = func(res Result) {
		if IsRedirect(res) {
			s.callShard(calls, s.r.cfg.next(req, shard), req, then)
			return
		}
		then(res)
	}

	f := crossCallFrame{s.r.boot, id, s.r.cfg.Shard, queue.AppendCommand(nil, req)}
	s.r.sendToShard(shard, newFrameWith(frameCrossCall, &f, f.raw))
}

// queryShard calls a shard on behalf of a client's call. The callback does not run if c is abandoned first.
func (s *service) queryShard(c *Call, shard topology.ShardID, req wire.Request, then func(Result)) {
	calls, ok := c.holder.(*shardCalls)
	if !ok {
		calls = &shardCalls{}
		c.holder = calls
		traceLink(s.r, c, calls)
		c.reached(s, stageOtherShards)
	}

	s.callShard(calls, shard, req, func(res Result) {
		s.extend(c, delayQuery)
		then(res)
	})
}

// gather sends a request to every shard and passes the responses to the callback, in shard order. The first error completes c instead.
func (s *service) gather(c *Call, req wire.Request, then func([]wire.Response)) {
	s.gatherRest(c, req, nil, s.r.cfg.Shards, then)
}

// gatherRest queries the shards in [len(responses), shards). If a response reports that a split has moved queues to further shards, it
// queries those too.
func (s *service) gatherRest(c *Call, req wire.Request, responses []wire.Response, shards int, then func([]wire.Response)) {
	missing := shards - len(responses)
	from := topology.ShardID(len(responses))
	responses = append(responses, make([]wire.Response, missing)...)

	for shard := from; shard < topology.ShardID(shards); shard++ {
		s.queryShard(c, shard, req, func(res Result) {
			if res.Err != nil {
				c.holder.drop(s)
				c.respond(s, Result{Err: res.Err})
				return
			}

			responses[shard] = res.Response
			missing--
			if missing > 0 {
				return
			}

			for _, a := range responses {
				if l, ok := a.(*queue.Listing); ok {
					shards = max(shards, int(l.Shards))
				}
			}
			if shards > len(responses) {
				// A moving queue is missed unless its old shard responds before the new one is asked. A parent's ID is below half its child's.
				s.gatherRest(c, req, responses, min(shards, 2*len(responses)), then)
				return
			}
			then(responses)
		})
	}
}

// receiveCrossCall executes a call from another shard like a client's call, except that it never fans out to further shards.
func (s *service) receiveCrossCall(from topology.NodeID, f crossCallFrame) error {
	req, err := queue.DecodeCommand(f.raw)
	if err != nil {
		return err
	}

	c := &Call{Request: req, Done: func(res Result) {
		s.r.env.Network.Send(from, f.shard, newFrame(frameCrossReply, &replyFrame{f.boot, f.id, res}))
	}}
	traceLink(s.r, crossCallKey{f.boot, f.id}, c)
	s.open(c)
	s.route(c)
	return nil
}

// receiveCrossReply runs the callback of a cross-shard call. It ignores duplicates, and responses to dropped calls or to an earlier boot.
func (s *service) receiveCrossReply(f replyFrame) {
	then := s.shardCalls.open[f.id]
	if then == nil || f.boot != s.r.boot {
		return
	}
	delete(s.shardCalls.open, f.id)
	then(f.result)
}

// sendToShard sends a frame to another shard's replica on this node. A node that has just started may have yet to open that one.
func (r *Replica) sendToShard(shard topology.ShardID, frame []byte) {
	send := func() { r.env.Network.Send(r.cfg.Node, shard, frame) }
	if r.cfg.AwaitShard == nil || !r.cfg.AwaitShard(shard, r.later(send)) {
		send()
	}
}
