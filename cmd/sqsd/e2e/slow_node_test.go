//go:build unix && interop

package e2e

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// stallRepeatedly stops the process for a part of every period, until the test ends.
func (c *child) stallRepeatedly(t *testing.T, stalled, period time.Duration) {
	var stalling sync.WaitGroup
	t.Cleanup(stalling.Wait)
	stalling.Go(func() {
		for t.Context().Err() == nil && c.Pause() == nil {
			time.Sleep(stalled)
			if err := c.Resume(); err != nil {
				t.Error(err)
			}
			time.Sleep(period - stalled)
		}
	})
}

func TestSendsRecoverFromAStallingNode(t *testing.T) {
	const shards, limit = 3, 30 * time.Second
	nodes := newMembership(t, 3).start(t, shards)
	leads := func(c *child, count string) bool {
		_, body := c.get(t, "/health/leader")
		return strings.Contains(body, `"led":`+count)
	}
	eventually(t, func() bool { return leads(nodes[0], "1") && leads(nodes[1], "1") && leads(nodes[2], "1") })
	url := createQueue(t, nodes[0].client(), nameInShard("jobs%d", queueKey, 2, shards))
	// The pause exceeds the time for which the node runs, so that sends cannot crowd between two stalls.
	median := func() time.Duration {
		var took []time.Duration
		for i := range 11 {
			time.Sleep(230 * time.Millisecond)
			client, began := nodes[i%2].client(), time.Now()
			send(t, client, url, "x")
			took = append(took, time.Since(began))
		}
		slices.Sort(took)
		return took[len(took)/2]
	}
	normal, began := median(), time.Now()
	nodes[2].stallRepeatedly(t, 800*time.Millisecond, time.Second)
	for recovered := false; !recovered; {
		now := median()
		t.Logf("median send: normally %v, %v after %v of stalls", normal, now, time.Since(began).Round(time.Second))
		if time.Since(began) > limit {
			t.Fatalf("want at most twice the normal time, and no shard led by node 3, within %v", limit)
		}
		recovered = now <= 2*normal && leads(nodes[2], "0")
	}
	eventually(t, func() bool {
		_, metrics := nodes[0].atSocket().get(t, "/metrics")
		return strings.Contains(metrics, `sqsd_node_slow{cause="process",node_id="3"} 1`)
	})
	for _, c := range nodes {
		c.wantOutput(t, "doctor", 1, "node 3: slow process")
		c.wantOutput(t, "status", 10, "node 3: slow process")
	}
}
