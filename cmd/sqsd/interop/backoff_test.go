//go:build interop

package interop

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/interop/install"
	"sqsd/jepsen/harness"
	"sqsd/node/topology"
)

// TestBackoffAndPause has boto3 poll a queue with a failing message and a paused one, through a failover, a split and an import.
func TestBackoffAndPause(t *testing.T) {
	t.Parallel()
	began := time.Now()
	dir := ready(t, install.Python("python"), "consumer")
	installed := time.Since(began)
	defer func() { ran(t, installed, time.Since(began)-installed, "") }()
	must(t, install.Copy(dir, "python/consumer.py"))
	c := startOperated(t, 3)
	w := &receives{t: t, dir: dir, failing: movedBySplit("failing"), paused: movedBySplit("paused")}
	c.queue(1, "create", w.failing, "--set", "VisibilityTimeout=1", "--retry-backoff", "initial=4s factor=2 max=10s jitter=0")
	c.queue(1, "create", w.paused)
	c.queue(1, "pause", w.paused)
	c.queue(1, "send", w.paused, "held")
	c.queue(1, "send", w.failing, "bad")

	stop := w.consume(c.endpoint(1))
	w.wantRetry(0)
	c.failOver()
	w.wantRetry(w.wait())
	c.run(1, "shards", "2")
	for _, name := range []string{w.failing, w.paused} {
		if shard := c.shard(1, "--queue", name); shard.ID != 1 {
			t.Fatalf("the split left queue %s in shard %d", name, shard.ID)
		}
	}
	w.wantRetry(w.wait())
	stop()

	file, restored := filepath.Join(t.TempDir(), "backup"), startOperated(t, 1)
	c.run(1, "backup", file)
	restored.run(1, "import", file)
	defer w.consume(restored.endpoint(1))()
	w.wantRetry(0) // an import makes messages in flight visible, and keeps their receive counts
	w.wantRetry(w.wait())
	restored.queue(1, "resume", w.paused)
	for r := w.next(); r.Body != "held"; r = w.next() {
	}
}

// movedBySplit returns a queue name that a split of a single shard moves to the new one.
func movedBySplit(prefix string) string {
	for i := 0; ; i++ {
		if name := fmt.Sprint(prefix, i); topology.OwnerOf(name, 1, 2) == 1 {
			return name
		}
	}
}

// receive is a line of consumer.py. Asked and Got are the times before and after the call.
type receive struct {
	Queue, Body string
	Count       int
	Asked, Got  float64
}

// receives follows what consumer.py receives.
type receives struct {
	t               *testing.T
	dir             string
	failing, paused string
	lines           *json.Decoder
	last            receive // of the failing message
}

func (w *receives) consume(endpoint string) (stop func()) {
	ctx, cancel := context.WithTimeout(w.t.Context(), sessionTime)
	cmd := install.Command(ctx, w.dir, []string{"bin/python", "consumer.py", w.paused, w.failing})
	cmd.Env, cmd.Stderr = environment(w.dir, endpoint), os.Stderr
	w.lines = json.NewDecoder(ok(cmd.StdoutPipe())(w.t))
	must(w.t, cmd.Start())
	return func() {
		cancel()
		cmd.Wait()
	}
}

func (w *receives) next() (r receive) {
	must(w.t, w.lines.Decode(&r))
	return r
}

// wait returns the seconds of the visibility timeout and the backoff after the latest delivery.
func (w *receives) wait() float64 { return float64(1 + min(4<<(w.last.Count-1), 10)) }

// wantRetry waits for a delivery of the failing message, and for a new receive from the paused queue, which must be empty.
func (w *receives) wantRetry(after float64) {
	w.t.Helper()
	const rounding = 0.01 // the server counts whole milliseconds
	now := float64(time.Now().UnixMilli()) / 1000
	for retried, polled := false, false; !retried || !polled; {
		switch r := w.next(); {
		case r.Queue == w.paused && r.Body != "":
			w.t.Fatalf("the paused queue delivered %+v", r)
		case r.Queue == w.paused:
			polled = r.Asked > now
		case r.Body != "":
			if retried {
				after = w.wait()
			}
			if waited := r.Got - w.last.Asked; r.Count <= w.last.Count || waited < after-rounding {
				w.t.Fatalf("receive %d came %.2f s after receive %d, want a higher count after at least %v s", r.Count, waited, w.last.Count, after)
			}
			w.t.Logf("receive %d", r.Count)
			w.last, retried = r, true
		}
	}
}

// operated is a cluster of one shard, which a test operates with the CLI.
type operated struct {
	*harness.Cluster
	t     *testing.T
	nodes []*harness.Process
}

func startOperated(t *testing.T, size int) *operated {
	c := &operated{Cluster: ok(harness.NewCluster(t.TempDir(), size))(t), t: t}
	for i := range size {
		c.nodes = append(c.nodes, newProcess(t, ok(build())(t), c.BootstrapArgs(i+1, size, "--shards", "1", "--region", region)))
		must(t, c.nodes[i].Start())
	}
	for i := range size {
		must(t, harness.WaitReady(t.Context(), http.DefaultClient, c.endpoint(i+1)))
	}
	must(t, harness.Until(t.Context(), func() bool {
		var status admin.Status
		out, _ := harness.Output(ok(build())(t), "status", "-o", "json", "--data-dir", c.Dirs[0])
		return json.Unmarshal(out, &status) == nil && status.Health != nil && len(status.Health.Problems) == 0 // also the format is upgraded
	}))
	return c
}

func (c *operated) endpoint(n int) string { return "http://" + c.Clients[n-1] }

func (c *operated) run(n int, words ...string) []byte {
	c.t.Helper()
	return ok(harness.Output(ok(build())(c.t), append(words, "--data-dir", c.Dirs[n-1])...))(c.t)
}

func (c *operated) queue(n int, words ...string) {
	c.t.Helper()
	c.run(n, append([]string{"queue", "--endpoint", c.endpoint(n)}, words...)...)
}

func (c *operated) shard(n int, flags ...string) admin.ShardStatus {
	var shards []admin.ShardStatus
	must(c.t, json.Unmarshal(c.run(n, append([]string{"shards", "-o", "json"}, flags...)...), &shards))
	return shards[0]
}

// failOver kills the leader, and starts it again once another node leads.
func (c *operated) failOver() {
	leader := 0
	must(c.t, harness.Until(c.t.Context(), func() bool {
		leader = int(c.shard(1, "--list").Leader)
		return leader != 0
	}))
	must(c.t, c.nodes[leader-1].Kill())
	must(c.t, harness.Until(c.t.Context(), func() bool {
		next := int(c.shard(leader%len(c.nodes)+1, "--list").Leader)
		return next != 0 && next != leader
	}))
	startProcess(c.t, c.nodes[leader-1], c.endpoint(leader))
}
