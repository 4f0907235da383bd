package host

import (
	"context"
	"errors"

	"sqsd/node"
	"sqsd/wire"
)

// Do implements wire.Backend. It submits the request to the local replica of the queue's shard, which executes or forwards it.
func (h *Host) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	return h.do(ctx, node.Route(req, h.cfg.Replica.Shards), req)
}

// do submits a request to a shard, and then to the later ones to which its queue has gone.
func (h *Host) do(ctx context.Context, shard node.ShardID, req wire.Request) (wire.Response, *wire.Error) {
	answer := make(chan node.Result, 1)
	call := &node.Call{Request: req, Done: func(r node.Result) { answer <- r }}
	m := h.members()[shard]
	trace := h.follow(m, call)
	m.loop.post(event{member: m, submit: call})
	ending := h.ending
	if !mayPoll(req) {
		ending = nil
	}
	for {
		select {
		case r := <-answer:
			if !node.IsRedirect(r) {
				trace.end()
				return r.Response, r.Err
			}
			shard = node.NextShard(req.Queue(), h.cfg.Replica.Shards, shard)
			all := h.members()
			if int(shard) >= len(all) {
				return nil, unavailable("this node does not know the queue's shard yet")
			}
			m = all[shard]
			m.loop.post(event{member: m, submit: call})
		case <-h.failed:
			return nil, unavailable("this node has stopped")
		case <-ctx.Done():
			m.loop.post(event{member: m, cancel: call})
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				return nil, unavailable("the request timed out and may have been executed")
			}
			return nil, unavailable("the client disconnected")
		case <-ending:
			return h.endPoll(m, call, answer)
		}
	}
}

// mayPoll says whether a request may wait for messages. Without a wait time of its own it may by its queue's.
func mayPoll(req wire.Request) bool {
	r, ok := req.(*wire.ReceiveMessageRequest)
	return ok && r.WaitTimeSeconds.Or(1) > 0
}

// EndPolls makes all current and future long polls return empty. The server calls it at shutdown, so clients poll another node.
func (h *Host) EndPolls() { h.drain.Do(func() { close(h.ending) }) }

// endPoll cancels a receive. If it got messages all the same, they are the answer.
func (h *Host) endPoll(m *member, call *node.Call, answer <-chan node.Result) (wire.Response, *wire.Error) {
	m.loop.post(event{member: m, cancel: call})
	select {
	case r := <-answer:
		if r.Err != nil && r.Err.Code != wire.ServiceUnavailable || r.Response != nil && !node.IsRedirect(r) {
			return r.Response, r.Err
		}
		return &wire.ReceiveMessageResponse{}, nil
	case <-h.failed:
		return nil, unavailable("this node has stopped")
	}
}

func unavailable(why string) *wire.Error {
	return wire.Errorf(wire.ServiceUnavailable, "The service is not available: %s.", why)
}
