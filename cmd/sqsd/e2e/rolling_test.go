package e2e

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"sqsd/jepsen/harness"
)

// balancer is a typical load balancer. It polls the nodes' readiness, routes requests to ready nodes, and never retries.
type balancer struct {
	process // the endpoint for clients
	nodes   []*url.URL

	mu       sync.Mutex
	next     int
	refusals []int         // consecutive failed health checks, by node
	asked    chan struct{} // has a token after each health check of the last node
}

const (
	askEvery           = 100 * time.Millisecond
	unhealthyThreshold = 3 // consecutive failed checks that take a node out of rotation
	// balancerChecks is the number of health checks after which a node treats their sender as a load balancer.
	balancerChecks = 4
)

func startBalancer(t *testing.T, nodes []*child) *balancer {
	t.Helper()
	b := &balancer{refusals: make([]int, len(nodes)), asked: make(chan struct{}, balancerChecks)}
	for _, c := range nodes {
		node, err := url.Parse(c.endpoint)
		must(t, err)
		b.nodes = append(b.nodes, node)
	}
	server := httptest.NewServer(&httputil.ReverseProxy{
		Transport: &http.Transport{MaxIdleConnsPerHost: 100},
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(b.pick())
			r.Out.Host = r.In.Host // signatures cover it
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, err.Error(), http.StatusBadGateway)
		},
	})
	b.endpoint = server.URL
	done := make(chan struct{})
	var asking sync.WaitGroup
	for i := range nodes {
		asking.Go(func() { b.watch(i, done) })
	}
	t.Cleanup(func() {
		close(done)
		asking.Wait()
		server.Close()
	})
	return b
}

// pick chooses the next node in rotation or, if there is none, the one that has been unready for the shortest time.
func (b *balancer) pick() *url.URL {
	b.mu.Lock()
	defer b.mu.Unlock()
	best := b.next
	for range b.nodes {
		b.next = (b.next + 1) % len(b.nodes)
		if b.refusals[b.next] < unhealthyThreshold {
			return b.nodes[b.next]
		}
		if b.refusals[b.next] < b.refusals[best] {
			best = b.next
		}
	}
	return b.nodes[best]
}

func (b *balancer) watch(node int, done <-chan struct{}) {
	for ticks := time.Tick(askEvery); ; {
		resp, err := http.Get(b.nodes[node].String() + "/health/ready")
		ready := err == nil && resp.StatusCode == http.StatusOK
		if err == nil {
			resp.Body.Close()
		}
		b.mu.Lock()
		b.refusals[node]++
		if ready {
			b.refusals[node] = 0
		}
		b.mu.Unlock()
		if node == len(b.nodes)-1 {
			select {
			case b.asked <- struct{}{}:
			default:
			}
		}
		select {
		case <-ticks:
		case <-done:
			return
		}
	}
}

func TestLoadBalancerHidesARollingRestart(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 3)
	nodes := m.start(t, 1)
	l := startLoad(t, []*balancer{startBalancer(t, nodes)})
	m.roll(t, nodes, l)
	l.mu.Lock()
	if len(l.failed) > 0 {
		t.Errorf("%d calls of %d sends and their receives failed, the first: %v", len(l.failed), l.sent, l.failed[0])
	}
	l.slowest = 0
	l.mu.Unlock()

	for _, c := range nodes {
		if _, body := c.get(t, "/health/leader"); strings.Contains(body, `"led":1`) {
			c.end(t, syscall.SIGKILL)
			break
		}
	}
	l.wantProgress(t)
	l.finish(t)
	if harness.TooSlow(l.slowest, 1500*time.Millisecond) {
		t.Errorf("after the leader was killed, a client could not send for %v", l.slowest)
	}
	t.Logf("after the leader was killed, clients could not send for %v", l.slowest)
}

func TestLoadBalancerHidesANodeRemoval(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 3)
	nodes := m.start(t, 2)
	b := startBalancer(t, nodes)
	l := startLoad(t, []*balancer{b})
	for range balancerChecks {
		<-b.asked // by now the nodes know that there is a balancer
	}
	m.want(t, 1, "remove 3 --yes", `shard 1: node 3 (is|was) removed\n$`)
	l.wantProgress(t)
	l.finish(t)
	if len(l.failed) > 0 {
		t.Errorf("%d calls of %d sends and their receives failed, the first: %v", len(l.failed), l.sent, l.failed[0])
	}
}
