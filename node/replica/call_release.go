package replica

import (
	"sqsd/node/queue"
	"sqsd/wire"
)

// release makes the messages that were received for a disconnected client visible again. It skips a FIFO receive with a
// ReceiveRequestAttemptId, because the client may have obtained the same messages by retrying.
func (s *service) release(req wire.Request, res Result) {
	got, ok := res.Response.(*wire.ReceiveMessageResponse)
	if !ok || len(got.Messages) == 0 {
		return
	}
	receive := req.(*wire.ReceiveMessageRequest)
	if receive.IsRetryable() {
		s.r.probe(ProbeKeptForRetry)
		return
	}

	s.r.probe(ProbeMessagesReleased)
	s.submitRelease(queue.Release(receive, got), releaseAttempts)
}

// releaseAttempts lets a release outlast a failover. The command is idempotent.
const releaseAttempts = 3

func (s *service) submitRelease(cmd *queue.ReleaseCommand, attempts int) {
	s.start(&Call{Request: cmd, Done: func(res Result) {
		if IsRedirect(res) {
			s.callShard(&shardCalls{}, s.r.cfg.next(cmd, s.r.cfg.Shard), cmd, func(Result) {})
		} else if res.Err != nil && res.Err.Code == wire.ServiceUnavailable && attempts > 1 {
			s.submitRelease(cmd, attempts-1)
		}
	}})
}

// Release is for the host, when a receive's response has provably not reached its client. It makes the messages visible again.
func (r *Replica) Release(req wire.Request, resp wire.Response) {
	r.schedule(func() { r.service.release(req, Result{Response: resp}) })
}
