package node

import (
	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/wire"
)

// A request sometimes needs something from another shard, so the replica calls that shard. Shards exchange frames, also within a node. The
// call goes to the node's own replica of the other shard, which treats it like a client's call and forwards it to its leader if need be.

// shardCallTable holds what goes on with the answers of other shards that have not come yet.
type shardCallTable struct {
	id   uint64 // of the latest call
	open map[uint64]func(Result)
}

// shardCalls are the calls to other shards that somebody waits for, by their ids.
type shardCalls []uint64

// drop forgets the calls: nobody needs their answers any more.
func (c *shardCalls) drop(s *service) {
	for _, id := range *c {
		delete(s.shardCalls.open, id)
	}
	*c = nil
}

// crossCallFrame is the body of frameCrossCall.
type crossCallFrame struct {
	boot, id uint64
	shard    ShardID // of the caller
	raw      []byte  // the request, encoded
}

// Code implements codec.Record.
func (f *crossCallFrame) Code(c *codec.Coder) {
	c.Uints(&f.boot, &f.id)
	c.Uint32((*uint32)(&f.shard))
}

// callShard sends a request to a shard. The result is passed to then, unless calls is dropped before.
func (s *service) callShard(calls *shardCalls, shard ShardID, req wire.Request, then func(Result)) {
	s.shardCalls.id++
	id := s.shardCalls.id
	*calls = append(*calls, id)
	s.shardCalls.open[id] = func(res Result) {
		if IsRedirect(res) {
			s.callShard(calls, s.cfg.next(req, shard), req, then)
			return
		}
		then(res)
	}
	f := crossCallFrame{s.boot, id, s.cfg.Shard, queue.AppendCommand(nil, req)}
	s.env.Network.Send(s.cfg.Node, shard, newFrameWith(frameCrossCall, &f, f.raw))
}

// ask calls a shard because a client's call needs the result.
func (s *service) ask(c *Call, shard ShardID, req wire.Request, then func(Result)) {
	calls, ok := c.holder.(*shardCalls)
	if !ok {
		calls = &shardCalls{}
		c.holder = calls
		c.reached(s, "waits for other shards")
	}
	s.callShard(calls, shard, req, then)
}

// askAll sends a request to every shard and passes all responses to then, in order of the shards. The first error answers the call.
func (s *service) askAll(c *Call, req wire.Request, then func([]wire.Response)) {
	s.askMore(c, req, nil, s.cfg.Shards, then)
}

// askMore is askAll when some shards have answered, and so many are known. If queues have gone to later ones by then, a shard says so.
func (s *service) askMore(c *Call, req wire.Request, answers []wire.Response, shards int, then func([]wire.Response)) {
	missing, from := shards-len(answers), ShardID(len(answers))
	answers = append(answers, make([]wire.Response, missing)...)
	for shard := from; shard < ShardID(shards); shard++ {
		s.ask(c, shard, req, func(res Result) {
			if res.Err != nil {
				c.holder.drop(s)
				c.respond(s, Result{Err: res.Err})
				return
			}
			answers[shard] = res.Response
			if missing--; missing > 0 {
				return
			}
			for _, a := range answers {
				if l, ok := a.(*queue.Listing); ok {
					shards = max(shards, int(l.Shards))
				}
			}
			if shards > len(answers) {
				s.askMore(c, req, answers, shards, then)
				return
			}
			then(answers)
		})
	}
}

// receiveCrossCall carries out a call of another shard as if a client had submitted it here, but without asking further shards.
func (s *service) receiveCrossCall(from NodeID, f crossCallFrame) error {
	req, err := queue.DecodeCommand(f.raw)
	if err != nil {
		return err
	}
	c := &Call{Request: req, Done: func(res Result) {
		s.env.Network.Send(from, f.shard, newFrame(frameCrossReply, &replyFrame{f.boot, f.id, res}))
	}}
	if s.open(c) {
		s.route(c)
	}
	return nil
}

// receiveCrossReply takes the answer of another shard.
func (s *service) receiveCrossReply(f replyFrame) {
	then := s.shardCalls.open[f.id]
	if then == nil || f.boot != s.boot {
		return
	}
	delete(s.shardCalls.open, f.id)
	then(f.result)
}
