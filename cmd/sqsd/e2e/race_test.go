//go:build race

package e2e

import (
	"fmt"
	"net/http"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/jepsen/harness"
)

// The nodes run this test binary, so they have the race detector too, and spawn fails the test if one of them reports a race. The detector
// only sees code that runs concurrently, so clients and monitoring continue through every step.
func TestClusterHasNoDataRace(t *testing.T) {
	const shards = 2
	m, settings := newMembership(t, 5), []string{"--replicas", "3", "--admin-listen", "127.0.0.1:0"}
	nodes := m.start(t, shards, settings...)
	for _, c := range nodes {
		monitor(t, c)
	}
	l := startLoad(t, nodes)
	l.addTopic(t, &nodes[0].process, shards)
	client := nodes[1].client(func(o *sqs.Options) { o.RetryMaxAttempts = 10 })
	moving := createQueue(t, client, nameInShard("moving%d", queueKey, shards, shards+1))
	send(t, client, moving, "moved")

	for n := 4; n <= 5; n++ { // five nodes form a control group
		monitor(t, startChild(t, m.JoinArgs(n, 1, settings...)...))
	}
	m.waitPlaced(t, 1, shards, 1, 2, 3, 4, 5)
	m.waitControlGroup(t, 1)
	for _, command := range [][]string{{"shards", fmt.Sprint(shards + 1)}, {"backup", filepath.Join(t.TempDir(), "backup")}} {
		l.wantProgress(t)
		eventually(t, func() bool { // the detector slows the nodes enough to cause elections
			said, code := runCLI(t, append(command, "--data-dir", m.Dirs[1])...)
			t.Log(said)
			return code == exitOK
		})
	}
	nodes[2].wantStop(t)
	l.wantProgress(t)
	l.finish(t)
	if got := bodies(receive(t, client, moving, 1)); got != "moved" {
		t.Errorf("received %q after the split", got)
	}
}

// monitor polls a node's admin endpoint until the test ends.
func monitor(t *testing.T, c *child) {
	endpoint, client := c.admin(t).endpoint, &http.Client{Timeout: waitLimit}
	paths := []string{"/status", "/members", "/metrics", "/metrics/queues", "/topics", "/console/"}
	var polling sync.WaitGroup
	polling.Go(func() {
		for i, ticks := 0, time.Tick(100*time.Millisecond); t.Context().Err() == nil; i++ {
			_, _ = harness.Get(client, endpoint+paths[i%len(paths)]) // a node may be busy or stopped
			<-ticks
		}
	})
	t.Cleanup(polling.Wait)
}
