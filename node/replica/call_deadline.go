package replica

import (
	"time"

	"sqsd/node/admission/flow"
	"sqsd/wire"
)

// This file decides how long a call may wait. A call consists of attempts, and each attempt has Config.CallTimeout to reach the leader and
// return with a result. A silent leader is thus noticed within one timeout, while a call can wait much longer for a busy one.
//
// An attempt is never cut short, because its outcome would be unknown. The total is bounded by when the last attempt may begin. A request
// has one clock for that, which also counts its waits for admission and its earlier calls (Call.Waited). With the default timeout:
//
//	patience     10 s    admission, retries with stale filters, and attempts that found no capacity or lost their leader
//	CallTimeout   5 s    the last attempt
//	transitTime   2.5 s  its response on a busy link
//	total        17.5 s  for a send or Publish, within queue.RetryWindow; see Config.LongestRequest for the others

// LongestRequest bounds the time in which a ready node responds to a request, apart from the transfer of the bodies. Deadlines are checked
// at ticks, so an attempt can end one tick late. The lookups with which other layers precede some management requests, and the pages of a
// listing, are requests of their own.
func (c *Config) LongestRequest(req wire.Request) time.Duration {
	attempt := c.CallTimeout + c.Tick
	if wire.IsSend(req) { // flow control admits none after the patience
		return c.WaitLimit(req) + attempt + c.transitTime()
	}
	return c.WaitLimit(req) + 2*attempt + c.transitTime() // the loss of a leader adds an attempt
}

// WaitLimit is the age up to which a request may wait outside a replica, and still get a whole attempt.
func (c *Config) WaitLimit(req wire.Request) time.Duration {
	return max(c.patience(), longestWait(req))
}

// patience is how long after its arrival a request may begin another attempt. Flow control applies it before there is a call.
func (c *Config) patience() time.Duration { return flow.Patience(c.CallTimeout) }

// transitTime is how much longer an attempt waits for a live leader if the request or the response may be queued on a busy link.
func (c *Config) transitTime() time.Duration { return c.CallTimeout / 2 }

// These waits are parts of an attempt. The leader ends its own early enough for the response to arrive in time.

// backlogWait bounds a wait for capacity, for the log or for the copy of a split. The other half of the attempt is for the commit and the
// link.
func (c *Config) backlogWait() time.Duration { return c.CallTimeout / 2 }

// briefWait is a wait for capacity or on a link after which the attempt still has time for a whole backlogWait elsewhere.
func (c *Config) briefWait() time.Duration { return c.CallTimeout / 10 }

// copyWait is the age of a Publish at which its response stops waiting for its copies to arrive.
func (c *Config) copyWait() time.Duration { return c.CallTimeout * 3 / 5 }

// deadLetterWait bounds the wait of a receive's response for its dead letters.
func (c *Config) deadLetterWait() time.Duration { return c.CallTimeout / 5 }

// stallTime is how long an outbox may make no progress before it counts as stalled.
func (c *Config) stallTime() time.Duration { return c.CallTimeout / 5 }

// longestWait returns an upper bound on a request's long-poll time. The queue's default is not known here, so the maximum is assumed.
func longestWait(req wire.Request) time.Duration {
	if r, ok := req.(*wire.ReceiveMessageRequest); ok {
		return time.Duration(r.WaitTimeSeconds.Or(wire.MaxWaitTimeSeconds)) * time.Second
	}
	return 0
}

// startClock begins the first attempt. A call that another shard has redirected continues its attempt, unless it has waited for
// admission or for that shard since.
func (s *service) startClock(c *Call) {
	if c.deadline == 0 {
		c.arrived = s.r.elapsed() - c.Waited
	}
	c.deadline = max(c.deadline, c.arrived+max(c.Waited, longestWait(c.Request))+s.r.cfg.CallTimeout)
}

// delay is a reason for which a call asks for more time.
type delay string

const (
	delayQuery      delay = "a query of another shard"
	delayNoCapacity delay = "a lack of capacity at the leader"
	delayBusyLink   delay = "a slow trip to a former leader"
	delayRecall     delay = "its recall from a former leader"
	delayNewLeader  delay = "a change of leader"
	delayTimeout    delay = "its timeout"
)

// extend decides whether a call gets more time after a delay, and moves its deadline if another attempt begins.
func (s *service) extend(c *Call, why delay) (granted bool) {
	defer s.traceExtension(c, why, &granted)

	now := s.r.elapsed()
	lastStart := c.arrived + s.r.cfg.patience()
	f, _ := c.holder.(*sentCall)
	switch why {
	case delayQuery: // on a busy shard, the checks would otherwise leave a write too little time to learn its outcome
	case delayNoCapacity, delayBusyLink:
		if s.r.shutdown.requested { // a load balancer will soon close the connection
			lastStart = c.arrived + s.r.cfg.backlogWait()
		}
		if r, ok := c.Request.(*wire.ReceiveMessageRequest); ok { // a shutdown ends a long poll in time
			lastStart = max(lastStart, c.arrived+time.Duration(r.WaitTimeSeconds.Or(0))*time.Second)
		}
	case delayRecall: // a peek may have waited for capacity, and the former leader can no longer say so
		if _, isPeek := c.Request.(*wire.PeekRequest); !isPeek {
			return false
		}
		lastStart += s.r.cfg.CallTimeout
	case delayNewLeader: // a former leader may learn the outcome only from its successor's first commit
		return s.r.respondsToPings(f.to) && now < f.until+s.r.cfg.transitTime() && (now < f.until+s.r.electionTimeout() || s.isLargeCall(c))
	case delayTimeout:
		return s.r.respondsToPings(f.to) && now < c.deadline+s.r.cfg.transitTime() && s.needsCapacity(c)
	}

	c.deadline = max(c.deadline, min(now, lastStart)+s.r.cfg.CallTimeout)
	return now < lastStart
}

// hasExpired reports whether a call must end without a result.
func (s *service) hasExpired(c *Call, now time.Duration) bool {
	isDue := now >= c.deadline
	switch f, isSent := c.holder.(*sentCall); {
	case !isSent:
		return isDue
	case f.isOverdue(now) && !s.extend(c, delayNewLeader):
		return true
	}
	return isDue && !s.extend(c, delayTimeout)
}

// isLargeCall reports whether a call's request or response is likely to be queued on a busy link.
func (s *service) isLargeCall(c *Call) bool {
	bytes := flow.SendBytes(c.Request)
	if r, ok := c.Request.(*wire.ReceiveMessageRequest); ok {
		if s.r.isOutside() { // it does not know the sizes
			return true
		}
		id, _ := s.r.machine.Lookup(r.Name)
		bytes = s.expectedBytes(id, int(r.MaxNumberOfMessages.Or(1)))
	}
	return bytes > s.r.cfg.MaxEntryBytes/32
}

// wasQueued reports whether a large send has spent so much of its attempt on a busy link that the rest may not suffice for another leader.
func (s *service) wasQueued(f *sentCall) bool {
	return s.r.cfg.Flow != nil && wire.IsSend(f.call.Request) && s.isLargeCall(f.call) && s.r.elapsed()-f.at > s.r.cfg.briefWait()
}

// needsCapacity reports whether a call may both wait for capacity at the leader and cross a busy link: a large Publish before that wait, or
// a response with messages after it. Any such response may be large, because a replica that lags does not know the sizes.
func (s *service) needsCapacity(c *Call) bool {
	if s.r.cfg.Flow == nil {
		return false
	}
	switch req := c.Request.(type) {
	case *wire.PublishRequest:
		return flow.SendBytes(req) > s.r.cfg.Flow.SmallBody()
	case *wire.ReceiveMessageRequest, *wire.PeekRequest:
		return true
	}
	return false
}
