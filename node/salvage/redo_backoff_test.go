package salvage

import (
	"strings"
	"testing"

	"sqsd/node/queue"
	"sqsd/wire"
	"sqsd/wire/units"
)

func TestRepairLeavesAnImportedBackoffTagInactive(t *testing.T) {
	const name = "was-imported"
	create := &wire.CreateQueueRequest{Caller: queue.Importer, QueueName: name, Tags: wire.Pairs{{Name: wire.RetryBackoffTag, Value: "10s"}}}
	run := func(w *workload) { do(t, w.r, create) }
	before := func(w *workload) {
		w.upgradeFormat()
		run(w)
	}
	w := repairAfter(t, before, func(_, value string) bool { return strings.Contains(value, name) }, run)
	for _, q := range w.r.Queues("", 100) {
		if q.Name == name && q.Setting(wire.RetryBackoffTag).Tag == "10s" && q.Backoff == (units.Backoff{}) {
			return
		}
	}
	t.Errorf("the queues are %+v", w.r.Queues("", 100))
}
