package check

import (
	"testing"

	"sqsd/model"
	"sqsd/node/control/recovery"
	"sqsd/node/queue"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// A message is sent in entry 5, and a recovery follows.
func TestRollbackIsAnnounced(t *testing.T) {
	for _, c := range []struct {
		name string
		kept uint64
		plan []recovery.ShardPlan
		want model.Guarantee
	}{
		{"the recovery discards the send", 4, []recovery.ShardPlan{{Until: epoch + 4}}, ""},
		{"the recovery keeps the send", 5, []recovery.ShardPlan{{Until: epoch + 5}}, ""},
		{"only the plan keeps the send", 4, []recovery.ShardPlan{{Until: epoch + 6}}, model.Durable},
		{"the plan omits the shard", 4, nil, model.Durable},
	} {
		expect(t, c.name, c.want, func(r *testRun) {
			send := &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: "q"}, NewMessage: wire.NewMessage{MessageBody: "m"}}
			r.apply(1, place(5, 0, 1), send, queue.Result{Response: &wire.SendMessageResponse{MessageID: "id"}})
			r.RecoveryConfirmed.Publish(&recovery.Plan{Shards: c.plan})
			r.RolledBack.Publish(event.Rollback{Kept: c.kept})
		})
	}
}
