package modeltest

import (
	"slices"
	"strconv"
	"testing"

	"sqsd/model"
	"sqsd/wire"
)

// Case is a history as clients observed it, with the guarantee that it violates, if any. Times are in seconds.
type Case struct {
	Name     string
	Calls    []Timed
	Drained  float64
	Violates model.Guarantee
	Searched bool // the linearizability search must also find the violation
}

// Timed is an exchange with its call and return times.
type Timed struct {
	Exchange
	call, finish float64
	lost         bool
}

// Completed is an exchange whose response reached the client.
func Completed(call, finish float64, st Exchange) Timed { return Timed{st, call, finish, false} }

// Lost is an exchange whose outcome is unknown.
func Lost(call float64, st Exchange) Timed { return Timed{st, call, 0, true} }

// History builds the history, with a clock tolerance of 100 ms.
func (p *Case) History() *model.History {
	h := &model.History{Config: DefaultConfig, Tolerance: 1e8, MaxPollLatency: 1e8, DrainedAt: int64(p.Drained * 1e9)}
	b := NewLedger()

	for i, s := range p.Calls {
		o := model.Operation{Client: i, ID: i, Call: int64(s.call * 1e9), Return: int64(s.finish * 1e9), Request: s.Req}
		if s.lost {
			o.Unknown = true
			o.Return = model.Never
		} else {
			o.Response, o.Err = s.Respond(b, wire.Time(s.call*1000))
		}
		h.Operations = append(h.Operations, o)
	}
	return h
}

// Received starts a history in which message m1 of queue q is received between 2 and 2.1 s, with the receipt handle m1#1 and a
// visibility timeout of 30 s.
func Received(more ...Timed) []Timed {
	return append([]Timed{Completed(0, 0.1, Created("q")), Completed(1, 1.1, Send("q", "a").Sent("m1")),
		Completed(2, 2.1, Receive("q").Got("m1#1"))}, more...)
}

// Changes is a successful batch that changes the visibility of one message in queue q several times.
func Changes(handle string, timeouts ...int32) Exchange {
	req := &wire.ChangeMessageVisibilityBatchRequest{QueueRef: Ref("q")}
	resp := &wire.BatchResponse{}
	for i, timeout := range timeouts {
		id := strconv.Itoa(i)
		req.Entries = append(req.Entries, wire.ChangeMessageVisibilityBatchEntry{
			ID: id, ReceiptHandle: handle, VisibilityTimeout: wire.Int(timeout),
		})
		resp.Successful = append(resp.Successful, wire.BatchResultEntry{ID: id})
	}
	return Exchange{Req: req}.Result(resp)
}

// ChangedInMode is a successful visibility change in queue q.
func ChangedInMode(mode wire.VisibilityMode, handle string, timeout int32) Exchange {
	e := Changes(handle, timeout)
	e.Req.(*wire.ChangeMessageVisibilityBatchRequest).Mode = mode
	return e
}

// WantViolation fails the test unless one of the violations is of the wanted guarantee. If want is empty, there must be no violation.
func WantViolation(t *testing.T, vs []*model.Violation, want model.Guarantee) {
	t.Helper()
	if (want == "" && len(vs) == 0) || slices.ContainsFunc(vs, func(v *model.Violation) bool { return v.Guarantee == want }) {
		return
	}
	t.Errorf("want guarantee %q violated, got %v", want, vs)
}
