package backup

import (
	"fmt"
	"testing"

	"sqsd/wire"
)

// The changes are not validated, so they also reach the combinations that only version 0.1.0 could store.
func TestEveryReachableCombinationOfAttributesImports(t *testing.T) {
	changes := wire.Pairs{
		{Name: wire.AttrKMSMasterKeyID, Value: "key"}, {Name: wire.AttrKMSReusePeriod, Value: "60"},
		{Name: wire.AttrManagedSSE, Value: "false"}, {Name: wire.AttrManagedSSE, Value: "true"}, {Name: wire.AttrKMSMasterKeyID},
		{Name: wire.AttrDedupScope, Value: "messageGroup"}, {Name: wire.AttrFIFOThroughputLimit, Value: "perMessageGroupId"},
	}
	source, c := newTestCluster(t, 2), newTestCluster(t, 2)
	for subset := range 1 << len(changes) {
		ref := wire.QueueRef{Name: fmt.Sprintf("q%d.fifo", subset)}
		source.fill(ref.Name, 0)
		for i, change := range changes {
			if subset>>i&1 == 1 { // a rejected change leaves a reachable combination too
				source.execute(t.Context(), &wire.SetQueueAttributesRequest{QueueRef: ref, Attributes: wire.Pairs{change}})
			}
		}
	}
	for _, s := range []Selection{{}, {Again: "x", OverwriteSettings: true}} {
		if c.restore(source.backup(Options{}, 0, 1), s); c.content(0, 1) != source.content(0, 1) {
			t.Errorf("%+v: the imported queues differ from the originals", s)
		}
	}
}
