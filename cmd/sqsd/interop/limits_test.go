//go:build interop

package interop

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsd/cmd/sqsd/interop/install"
	"sqsd/jepsen/harness"
)

const (
	deliveryRate = 50 // per second, and therefore also the burst
	maxInFlight  = 7
	// heldTimeout is short, because a killed node's receives use up the in-flight limit until then.
	heldTimeout = 5 * time.Second
	backlog     = deliveryRate * int(sessionTime/time.Second)
)

// TestDeliveryLimits has twenty boto3 consumers on three nodes compete for each of two limited queues, through a failover and a split.
func TestDeliveryLimits(t *testing.T) {
	t.Parallel()
	began := time.Now()
	dir := ready(t, install.Python("python"), "consumer")
	installed := time.Since(began)
	defer func() { ran(t, installed, time.Since(began)-installed, "") }()
	must(t, install.Copy(dir, "python/consumers.py"))
	c := startOperated(t, 3)
	names := []string{movedBySplit("rated"), movedBySplit("capped")}
	c.fill(names[0], "--set", "VisibilityTimeout=1h", "--delivery-rate", fmt.Sprint(deliveryRate, "/s")) // so every receive is a first one
	c.fill(names[1], "--set", fmt.Sprint("VisibilityTimeout=", heldTimeout), "--max-in-flight", fmt.Sprint(maxInFlight))
	rated, capped := c.consume(dir, names[0], "0"), c.consume(dir, names[1], "0.3")
	observe := func(phase string) {
		now := time.Now()
		jobs := rated.await(now, 10*deliveryRate)
		share, most := shareOfRate(jobs), mostHeld(capped.await(now, 10*maxInFlight))
		t.Logf("%s: %.3f of the rate, and up to %d messages in flight", phase, share, most)
		if harness.TooSlow(time.Duration(float64(time.Second)/share), time.Second*100/95) {
			t.Errorf("%s: want at least 0.95 of the rate", phase)
		}
	}

	observe("at first")
	c.failOver()
	observe("after the failover")
	c.run(1, "shards", "2")
	for _, name := range names {
		if shard := c.shard(1, "--queue", name); shard.ID != 1 {
			t.Fatalf("the split left queue %s in shard %d", name, shard.ID)
		}
	}
	observe("after the split")

	burst, most := largestBurst(rated.seen), mostHeld(capped.seen)
	t.Logf("in all: %.3f of the rate over %d messages, with a burst of %.2f; up to %d of %d messages in flight",
		shareOfRate(rated.seen), len(rated.seen), burst, most, len(capped.seen))
	if burst > deliveryRate || most != maxInFlight {
		t.Errorf("want a burst of at most %d, and up to %d messages in flight", deliveryRate, maxInFlight)
	}
}

func TestDeliveryLimitsWithCelery(t *testing.T) {
	t.Parallel()
	celery := program{"celery", "", install.Python("celery"), []string{"celery/limits.py"}, [][]string{{"bin/python", "limits.py"}}}
	celery.run(t, startServer(t, signed(t)...))
}

func TestFairShareWithCelery(t *testing.T) {
	t.Parallel()
	began := time.Now()
	dir := ready(t, install.Python("celery"), "fair")
	defer func() { ran(t, 0, time.Since(began), "") }()
	must(t, install.Copy(dir, "celery/fair.py"))
	text := string(ok(os.ReadFile("../../../docs/use/fair-queues.md"))(t))
	documented := strings.TrimSpace(fenced(section(t, text, "Choosing what tenants share"))[0])

	c := startOperated(t, 1)
	c.queue(1, "create", "jobs", "--set", "VisibilityTimeout=2h")
	worker := install.Command(t.Context(), dir, []string{"bin/python", "fair.py"})
	worker.Env, worker.Stderr = environment(dir, c.endpoint(1)), os.Stderr
	proceed, results := ok(worker.StdinPipe())(t), json.NewDecoder(ok(worker.StdoutPipe())(t))
	must(t, worker.Start())
	defer worker.Wait()
	defer proceed.Close()

	var before, after struct{ Quiet, Bulk int }
	must(t, results.Decode(&before))
	if status := string(c.run(1, "status")); before.Quiet > 1 || !strings.Contains(status, documented) {
		t.Errorf("by default, the tasks %+v ran, and the status is:\n%s", before, status)
	}

	c.queue(1, strings.Fields(strings.TrimPrefix(documented, "sqsd queue"))...)
	ok(fmt.Fprintln(proceed))(t)
	must(t, results.Decode(&after))
	if after.Quiet != 30 || after.Bulk > 60 {
		t.Errorf("with the setting, the tasks %+v ran, want 30 of each", after)
	}
	t.Logf("by default %+v, then with the setting %+v", before, after)
}

func TestInFlightLimitWithLaravel(t *testing.T) {
	t.Parallel()
	began := time.Now()
	dir := ready(t, install.PHP("AsyncAws/Sqs", "Illuminate/Events", "Illuminate/Queue"), "laravel")
	defer func() { ran(t, 0, time.Since(began), "") }()
	must(t, install.Copy(dir, "laravel/limits.php"))
	text := string(ok(os.ReadFile("../../../docs/use/delivery-limits.md"))(t))
	documented := fenced(section(t, text, "Consumers that make short polls"))[0]
	for command, want := range map[string]string{
		"sqsd queue set jobs --max-in-flight 3": "3 failed, 0 of 30 done",
		documented:                              "3 failed, 30 of 30 done",
	} {
		c := startOperated(t, 1)
		c.queue(1, "create", "jobs")
		c.queue(1, strings.Fields(strings.TrimPrefix(command, "sqsd queue"))...)
		worker := install.Command(t.Context(), dir, []string{"php", "limits.php"})
		worker.Env = environment(dir, c.endpoint(1))
		if out, err := worker.CombinedOutput(); err != nil || string(out) != want {
			t.Errorf("after %q: got %s (%v), want %s", command, out, err, want)
		}
	}
}

// fill creates a queue with a backlog that outlasts the test.
func (c *operated) fill(queue string, flags ...string) {
	c.queue(1, append([]string{"create", queue}, flags...)...)
	client, batch := goClient(c.endpoint(1), accessKey, secretKey), &sqs.SendMessageBatchInput{QueueUrl: &queue}
	for i := range 10 {
		batch.Entries = append(batch.Entries, types.SendMessageBatchRequestEntry{Id: new(fmt.Sprint(i)), MessageBody: new("m")})
	}
	for range backlog / len(batch.Entries) {
		ok(client.SendMessageBatch(c.t.Context(), batch))(c.t)
	}
}

// job is a line of consumers.py, in Unix milliseconds. First is the server's time of the message's first receive. The work began after the
// receive, and ended before the delete.
type job struct{ First, Began, Ended float64 }

// consumers follows the output of consumers.py.
type consumers struct {
	t     *testing.T
	lines chan job
	seen  []job // ordered by First
}

func (c *operated) consume(dir, queue, workSeconds string) *consumers {
	ctx, cancel := context.WithTimeout(c.t.Context(), sessionTime)
	words := []string{"bin/python", "consumers.py", queue, "20", workSeconds, c.endpoint(1), c.endpoint(2), c.endpoint(3)}
	cmd := install.Command(ctx, dir, words)
	cmd.Env, cmd.Stderr = environment(dir, c.endpoint(1)), os.Stderr
	out, w := json.NewDecoder(ok(cmd.StdoutPipe())(c.t)), &consumers{t: c.t, lines: make(chan job, backlog)}
	c.t.Cleanup(func() {
		cancel()
		cmd.Wait()
	})
	must(c.t, cmd.Start())
	go func() { // a full pipe would slow the consumers down
		defer close(w.lines)
		for j := (job{}); out.Decode(&j) == nil; {
			w.lines <- j
		}
	}()
	return w
}

// await returns at least n jobs that were first received after a time, in that order.
func (w *consumers) await(after time.Time, n int) []job {
	found := 0
	for found < n || len(w.lines) > 0 {
		j, isOpen := <-w.lines
		if !isOpen {
			w.t.Fatalf("the consumers ended after %d of %d messages", found, n)
		}
		if w.seen = append(w.seen, j); j.First > float64(after.UnixMilli()) {
			found++
		}
	}
	slices.SortFunc(w.seen, func(a, b job) int { return cmp.Compare(a.First, b.First) })
	return w.seen[len(w.seen)-found:]
}

// shareOfRate returns the sustained rate relative to the limit. It skips the first jobs, which may be a burst.
func shareOfRate(jobs []job) float64 {
	jobs = jobs[2*deliveryRate:]
	return float64(len(jobs)-1) / ((jobs[len(jobs)-1].First - jobs[0].First) * deliveryRate / 1000)
}

// largestBurst returns by how many messages the deliveries exceeded the rate in any period.
func largestBurst(jobs []job) (burst float64) {
	for i, from := range jobs {
		for n, to := range jobs[i:] {
			burst = max(burst, float64(n+1)-(to.First-from.First)*deliveryRate/1000)
		}
	}
	return burst
}

// mostHeld returns how many messages were processed at once, within their first visibility timeouts.
func mostHeld(jobs []job) (most int) {
	for _, latest := range jobs {
		held := 0
		for _, j := range jobs {
			if j.Began <= latest.Began && latest.Began < min(j.Ended, j.First+float64(heldTimeout.Milliseconds())) {
				held++
			}
		}
		most = max(most, held)
	}
	return most
}
