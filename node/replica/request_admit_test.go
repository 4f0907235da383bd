package replica

import (
	"slices"
	"testing"

	"sqsd/node/admission/quota"
	"sqsd/wire"
)

func TestSizesIncludeCreationsInProgress(t *testing.T) {
	w := newWorld(t, 2)
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "applied"})
	w.lose = func(packet) bool { return true }
	for _, name := range []string{"proposed", "applied", "waiting"} {
		submit(w.leader(), &wire.CreateQueueRequest{QueueName: name})
		w.settle()
	}
	want := []quota.Entry{{Key: "applied"}, {Key: "proposed"}, {Key: "waiting"}}
	if got := w.leader().Sizes().Catalog; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
