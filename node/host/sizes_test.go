package host

import (
	"testing"
	"time"

	"sqsd/node/topology"
)

func TestSizeIsCachedOnlyWithinATerm(t *testing.T) {
	var onDisk uint64
	h := &Host{cfg: Config{StateSize: func(_, _ []byte) uint64 { return onDisk }}, rt: bubbleRuntime{start: time.Now()}}
	h.sizes.known = map[topology.ShardID]size{}
	for _, c := range []struct{ onDisk, term, want uint64 }{{10, 1, 10}, {20, 1, 10}, {20, 2, 20}} {
		if onDisk = c.onDisk; h.sizeOf(0, c.term) != c.want {
			t.Errorf("%d bytes in term %d: got %d, want %d", c.onDisk, c.term, h.sizeOf(0, c.term), c.want)
		}
	}
}
