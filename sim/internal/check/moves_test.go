package check

import (
	"testing"
	"time"

	"sqsd/model"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

func TestMovesResponse(t *testing.T) {
	arrival := queue.Result{Response: &queue.AcceptResponse{Outcomes: []queue.Outcome{queue.Accepted}}}
	for _, c := range []struct {
		name      string
		meanwhile func(r *testRun)
		want      model.Guarantee
	}{
		{"before the arrival", func(*testRun) {}, model.AtomicMoves},
		{"after the arrival", func(r *testRun) { r.apply(1, place(6, 0, 2), &queue.AcceptCommand{To: 1}, arrival) }, ""},
		{"after the timeout", func(r *testRun) { r.now += time.Second }, ""},
		{"by a deposed leader", func(r *testRun) { r.Probed.Publish(event.Probe{Name: replica.ProbeLeaderDeposed}) }, ""},
	} {
		expect(t, c.name, c.want, func(r *testRun) {
			r.now = time.Minute
			op, empty := &model.Operation{Call: int64(r.now), Request: &wire.ReceiveMessageRequest{}}, &wire.ReceiveMessageResponse{}
			r.apply(1, place(5, 0, 1), op.Request, queue.Result{Response: empty, Transferred: queue.OutboxPosition{To: 1, Next: 1}})
			c.meanwhile(r)
			r.Responded.Publish(event.Response{Request: event.Request{Op: op}, Result: replica.Result{At: place(5, 0, 1), Response: empty}})
		})
	}
}
