package retry

import (
	"context"
	"testing"
	"time"

	"sqsd/wire"
)

// recorder responds to every request with err.
type recorder struct {
	err *wire.Error
	got []wire.Request
}

func (r *recorder) Do(_ context.Context, req wire.Request) (wire.Response, *wire.Error) {
	if r.got = append(r.got, req); r.err != nil {
		return nil, r.err
	}
	return wire.Empty{}, nil
}

var (
	unavailable = &wire.Error{Code: wire.ServiceUnavailable}
	leaderLost  = &wire.Error{Code: wire.ServiceUnavailable, LeaderLost: true}
)

func TestRetryAfterLeaderLoss(t *testing.T) {
	sdk, numbered := wire.Caller{Retries: true}, wire.Caller{Retries: true, Attempt: wire.Attempt{Call: 7, Number: 1, Via: 9}}
	for _, c := range []struct {
		name  string
		req   wire.Request
		by    wire.Caller
		err   *wire.Error
		calls int
	}{
		{"a receive", &wire.ReceiveMessageRequest{}, sdk, leaderLost, 2},
		{"a delete", &wire.DeleteMessageRequest{}, sdk, leaderLost, 2},
		{"a batch of deletes", &wire.DeleteMessageBatchRequest{}, sdk, leaderLost, 2},
		{"a numbered send", &wire.SendMessageRequest{}, numbered, leaderLost, 2},
		{"a numbered batch of sends", &wire.SendMessageBatchRequest{}, numbered, leaderLost, 2},
		{"a send without a number", &wire.SendMessageRequest{}, sdk, leaderLost, 1},
		{"a purge", &wire.PurgeQueueRequest{}, sdk, leaderLost, 1},
		{"a client that would not retry", &wire.ReceiveMessageRequest{}, wire.Caller{}, leaderLost, 1},
		{"another error", &wire.ReceiveMessageRequest{}, sdk, unavailable, 1},
	} {
		next := &recorder{err: c.err}
		*c.req.By() = c.by
		if _, err := New(next).Do(t.Context(), c.req); err != c.err || len(next.got) != c.calls {
			t.Errorf("%s: submitted %d times, want %d; error %v", c.name, len(next.got), c.calls, err)
		}
		c.by.Resubmitted = c.calls == 2 && wire.IsSend(c.req)
		if by := *next.got[len(next.got)-1].By(); by != c.by {
			t.Errorf("%s: submitted by %+v", c.name, by)
		}
	}
}

func TestRetryInheritsWaitTimeOfFailedAttempt(t *testing.T) {
	next := &recorder{err: &wire.Error{Code: wire.ServiceUnavailable, LeaderLost: true, Waited: time.Second}}
	req := &wire.ReceiveMessageRequest{}
	req.By().Retries = true
	New(next).Do(t.Context(), req)
	if got := next.got[1].By().Waited; got != time.Second {
		t.Errorf("the retry had waited for %v, want 1s", got)
	}
}

func TestRetryThatReplaysAFailedSendIsMarked(t *testing.T) {
	next := &recorder{err: unavailable}
	b := New(next)
	for number := range uint8(2) {
		b.Do(t.Context(), &wire.SendMessageRequest{QueueRef: wire.QueueRef{Caller: wire.Caller{Attempt: wire.Attempt{Number: number + 1}}}})
	}
	if first, retry := next.got[0].By(), next.got[1].By(); first.Resubmitted || !retry.Resubmitted || retry.Attempt != first.Attempt {
		t.Errorf("submitted as %+v and then as %+v, want the same attempt, of which only the second is marked", first, retry)
	}
}

func TestRetriedReceiveDoesNotWait(t *testing.T) {
	next, poll := &recorder{err: leaderLost}, &wire.ReceiveMessageRequest{WaitTimeSeconds: wire.Int(20)}
	poll.Retries = true
	New(next).Do(t.Context(), poll)
	if wait := next.got[1].(*wire.ReceiveMessageRequest).WaitTimeSeconds; wait != wire.Int(0) {
		t.Errorf("the retry waits for %v s", wait)
	}
}

// sender returns a function that submits an attempt of one call, which ends with err, and returns the Attempt that the shard sees.
func sender(t *testing.T) func(number uint8, by wire.Caller, err *wire.Error) wire.Attempt {
	next := &recorder{}
	b := New(next)
	return func(number uint8, by wire.Caller, err *wire.Error) wire.Attempt {
		next.err, by.Attempt = err, wire.Attempt{Call: 7, Number: number, Via: uint32(len(next.got) + 1)}
		b.Do(t.Context(), &wire.SendMessageRequest{QueueRef: wire.QueueRef{Caller: by}})
		return next.got[len(next.got)-1].By().Attempt
	}
}

// Two calls share an invocation ID and both fail. Each retry must replay one of the failed requests, so that it is deduplicated only
// against that request.
func TestRetryReplaysFailedSend(t *testing.T) {
	send, sdk := sender(t), wire.Caller{}
	a, b := send(1, sdk, unavailable), send(1, sdk, unavailable)
	if got := send(1, sdk, nil); got == a || got == b {
		t.Errorf("a first attempt replays a failed one: %+v", got)
	}
	if got := send(2, wire.Caller{Proxied: true}, nil); got.Number != 2 {
		t.Errorf("a request that a proxy may replay at another node became %+v", got)
	}
	if second, third, other := send(2, sdk, unavailable), send(3, sdk, nil), send(2, sdk, nil); second != b || third != b || other != a {
		t.Errorf("the retries are %+v, %+v and %+v; the failed requests were %+v and %+v", second, third, other, b, a)
	}
	if got := send(2, sdk, nil); got.Number != 2 {
		t.Errorf("a failed request is replayed by two retries: %+v", got)
	}
}

func TestFailedSendTrackedIfRetryable(t *testing.T) {
	for _, c := range []struct {
		name       string
		by         wire.Caller
		code       wire.Code
		remembered bool
	}{
		{"attempts left", wire.Caller{Retries: true}, wire.ServiceUnavailable, true},
		{"unknown limit", wire.Caller{}, wire.ServiceUnavailable, true},
		{"throttled", wire.Caller{Retries: true}, wire.RequestThrottled, true},
		{"last attempt", wire.Caller{LastAttempt: true}, wire.ServiceUnavailable, false},
		{"invalid request", wire.Caller{Retries: true}, wire.InvalidParameterValue, false},
	} {
		send := sender(t)
		if first := send(1, c.by, &wire.Error{Code: c.code}); (send(2, wire.Caller{}, nil) == first) != c.remembered {
			t.Errorf("%s: remembered is %t", c.name, !c.remembered)
		}
	}
}

// The handler looks up the queue of an invalid send on behalf of the same caller.
func TestOnlySendsAreTracked(t *testing.T) {
	b := New(&recorder{err: unavailable})
	b.Do(t.Context(), &wire.GetQueueURLRequest{Caller: wire.Caller{Attempt: wire.Attempt{Call: 7, Number: 1, Via: 1}}})
	send := &wire.SendMessageRequest{}
	send.Attempt = wire.Attempt{Call: 7, Number: 2, Via: 2}
	if b.Do(t.Context(), send); send.Attempt.Number != 2 {
		t.Errorf("the send became %+v", send.Attempt)
	}
}

// sequence fails each request with the next of its errors.
type sequence []*wire.Error

func (s *sequence) Do(context.Context, wire.Request) (_ wire.Response, err *wire.Error) {
	err, *s = (*s)[0], (*s)[1:]
	return nil, err
}

func TestRejectedRetryKeepsTheUnknownOutcome(t *testing.T) {
	req := &wire.DeleteMessageRequest{}
	req.Retries = true
	if _, err := New(&sequence{leaderLost, unavailable}).Do(t.Context(), req); err != leaderLost {
		t.Errorf("got %+v, want the error of the first attempt", err)
	}
}
