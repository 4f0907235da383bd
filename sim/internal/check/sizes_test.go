package check

import (
	"testing"
	"time"

	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

func TestSendToFullQueue(t *testing.T) {
	succeedsAt := func(at replica.Position) func(*testRun) {
		return func(r *testRun) {
			op := &model.Operation{Call: int64(time.Minute), Request: &wire.SendMessageRequest{}}
			sizes := r.record.Sizes
			sizes.history[op.Request.Resource().Key()] = []sizeAt{{bytes: 2048, full: true}}
			sizes.check(event.Response{Request: event.Request{Op: op}, Result: replica.Result{At: at, Response: &wire.SendMessageResponse{}}})
		}
	}
	expect(t, "stored", model.NoSilentCorruption, succeedsAt(place(5, 0, 1)))
	expect(t, "recognized as a retry", "", succeedsAt(replica.Position{Index: 5, Read: true}))
}
