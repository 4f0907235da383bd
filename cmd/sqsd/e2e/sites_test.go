//go:build unix && interop

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"sqsd/jepsen"
	"sqsd/jepsen/harness"
	"sqsd/model"
	"sqsd/wire"
)

// siteFailover is the limit in docs/reference/guarantee-limits.md for a busy shard's silent leader, with one split vote and a few round
// trips.
const siteFailover = 2*time.Second + 1500*time.Millisecond + 4*farTrip

// checkedLoad is a load on every shard and node, whose history the oracle checks.
type checkedLoad struct {
	*jepsen.Running
	nodes   []*jepsen.Node
	queues  []string
	history *jepsen.History
	clients int // the highest ID so far
}

func startCheckedLoad(t *testing.T, nodes []*child) *checkedLoad {
	t.Helper()
	l := &checkedLoad{history: jepsen.NewHistory()}
	for i, c := range nodes {
		l.nodes = append(l.nodes, &jepsen.Node{ID: i + 1, Endpoint: c.endpoint})
	}
	cluster := &jepsen.Cluster{Nodes: l.nodes}

	var err error
	l.queues, err = cluster.OneQueuePerShard("queue")
	must(t, err)

	load := jepsen.Load{Queues: l.queues, Producers: len(l.queues), Consumers: 3 * len(l.queues), Pause: 50 * time.Millisecond,
		Visibility: 3, Timeout: jepsen.DefaultTimeout}
	l.clients = load.Producers + load.Consumers
	l.Running, err = load.Begin(t.Context(), cluster, l.history)
	must(t, err)
	return l
}

// client returns another client, which uses only one node.
func (l *checkedLoad) client(n *jepsen.Node) *jepsen.Client {
	l.clients++
	return jepsen.NewClient(l.clients, []*jepsen.Node{n}, 0, l.history)
}

// timeSends returns how long it takes until each of the nodes has acknowledged a send to every shard.
func (l *checkedLoad) timeSends(t *testing.T, nodes []*jepsen.Node) time.Duration {
	ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
	defer cancel()

	began := time.Now()
	var sends sync.WaitGroup
	for _, n := range nodes {
		for _, queue := range l.queues {
			c := l.client(n)
			send := &wire.SendMessageRequest{QueueRef: wire.QueueRef{QueueURL: queue, Name: queue}}
			send.MessageBody = fmt.Sprint("message of client ", l.clients)
			sends.Go(func() {
				defer c.Close()
				if _, err := c.Call(ctx, send); err != nil {
					t.Errorf("node %d accepts no send to %s: %v", n.ID, queue, err)
				}
			})
		}
	}
	sends.Wait()
	return time.Since(began).Round(time.Millisecond)
}

// longestSend repeats timeSends for longer than the nodes keep a silent connection open, and returns the longest time.
func (l *checkedLoad) longestSend(t *testing.T, nodes []*jepsen.Node) (longest time.Duration) {
	rounds := time.Tick(250 * time.Millisecond)
	for range 60 {
		longest = max(longest, l.timeSends(t, nodes))
		<-rounds
	}
	return longest
}

// finish drains the queues, and checks the history.
func (l *checkedLoad) finish(t *testing.T, disturbed []model.Span) {
	t.Helper()
	must(t, l.End())

	ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
	defer cancel()
	c := l.client(l.nodes[0])
	defer c.Close()
	drained, err := jepsen.Drain(ctx, c, l.queues, 30)
	must(t, err)

	t.Logf("requests:\n%s", jepsen.SummarizeAttempts(l.history.Attempts()))
	for _, failure := range jepsen.Check(l.history, disturbed, drained).Failures {
		t.Error(failure)
	}
}

// waitSettled waits until the two near sites share four shards, and doctor finds only the distance, at every node.
func waitSettled(t *testing.T, nodes []*child) {
	t.Helper()
	waitLeaders(t, nodes, 2, 2, 0)
	for _, c := range nodes {
		c.waitDoctor(t, "", "node 3 in zone c")
	}
}

func TestSitesAreCutOffInTurn(t *testing.T) {
	s := newSites(t, nearTrip, nearTrip, farTrip)
	nodes := s.bootstrap(t, os.Args[0], 3, 4, "--leader-zone", "a,b")
	waitSettled(t, nodes)
	l := startCheckedLoad(t, nodes)

	var disturbed []model.Span
	for i, lost := range nodes {
		l.timeSends(t, l.nodes)
		from := l.history.Now()
		others := slices.Delete(slices.Clone(l.nodes), i, i+1)
		wantService := func(when string) {
			wait := l.longestSend(t, others)
			t.Logf("site %s %s: sends at the others take up to %v", s.Zones[i], when, wait)
			if harness.TooSlow(wait, siteFailover) {
				t.Errorf("that is more than %v", siteFailover)
			}
		}

		heal := s.uplinks[i].cutOff(t)
		wantService("is cut off")
		lost.waitHealth(t, "/health/ready", func(status int, _ string) bool { return status != http.StatusOK })
		waitLeaders(t, nodes, [][]int{{0, 4, 0}, {4, 0, 0}, {2, 2, 0}}[i]...)

		heal()
		wantService("returns")
		lost.waitReady(t)
		l.timeSends(t, l.nodes)
		waitSettled(t, nodes)
		disturbed = append(disturbed, model.Span{From: from, To: l.history.Now()})
	}
	l.finish(t, disturbed)
}

func TestSitesUpgradeFailsNoRequest(t *testing.T) {
	r := previousRelease(t)
	s := newSites(t, nearTrip, nearTrip, farTrip)
	nodes := s.bootstrap(t, r.program, 3, 4)
	b := startBalancer(t, nodes)
	l := startLoad(t, []*balancer{b})
	l.addTopic(t, &b.process, 4)

	s.roll(t, nodes, l, "--leader-zone", "a,b")
	nodes[0].waitUpgraded(t)
	waitSettled(t, nodes)

	l.wantProgress(t)
	l.finish(t)
	l.wantNoFailure(t, "during the upgrade")
}
