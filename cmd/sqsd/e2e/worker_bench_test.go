package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-lambda-go/events"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsd/jepsen/harness"
)

// BenchmarkWorker drains 1 KiB messages from a durable node, with a plain consumer and then with a worker whose target does nothing. It
// reports the median ratio of their rates, and logs the worker's memory after each round.
func BenchmarkWorker(b *testing.B) {
	for _, concurrency := range []int{1, 8} {
		b.Run(fmt.Sprint("lambda/", concurrency), func(b *testing.B) { benchmarkWorker(b, "--lambda", 10, concurrency) })
		b.Run(fmt.Sprint("url/", concurrency), func(b *testing.B) { benchmarkWorker(b, "--url", 1, concurrency) })
	}
}

// workerBench is a durable node for benchmarks of workers.
type workerBench struct {
	*testing.B
	process
}

func newWorkerBench(b *testing.B, flags ...string) *workerBench {
	w := &workerBench{B: b}
	addresses, err := harness.FreeAddresses(1)
	w.check(nil, err)
	w.spawn(append(flags, "--listen", addresses[0], "--admin-listen", "127.0.0.1:0", "--data-dir", b.TempDir())...)
	w.endpoint = "http://" + addresses[0]
	w.check(nil, harness.WaitReady(b.Context(), http.DefaultClient, w.endpoint))
	return w
}

func (w *workerBench) check(_ any, err error) {
	if w.Helper(); err != nil {
		w.Fatal(err)
	}
}

func (w *workerBench) spawn(args ...string) *harness.Process {
	p := harness.NewProcess(os.Args[0], args, os.DevNull)
	p.Configure = func(cmd *exec.Cmd) { cmd.Env = append(os.Environ(), asServer+"="+thisVersion) }
	w.check(nil, p.Start())
	w.Cleanup(func() { _ = p.Kill() })
	return p
}

func benchmarkWorker(b *testing.B, protocol string, batchSize, concurrency int) {
	server := newWorkerBench(b)
	client, check := server.client(), server.check
	for _, queue := range []string{"plain", "worker"} {
		check(client.CreateQueue(b.Context(), &sqs.CreateQueueInput{QueueName: &queue}))
	}
	var gate sync.RWMutex // holds the worker while its queue fills
	target := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		gate.RLock()
		defer gate.RUnlock()
		io.Copy(io.Discard, r.Body)
		io.WriteString(w, "null")
	}))
	b.Cleanup(target.Close)
	worker := server.spawn("worker", "worker", protocol, target.URL, "--concurrency", fmt.Sprint(concurrency), "--endpoint", server.endpoint)
	drain := func(queue string, start func()) float64 {
		sendNumbers(b, client, queue, 1000*(1+batchSize), 1024)
		began := time.Now()
		start()
		check(nil, harness.Until(b.Context(), func() bool { return isDrained(b, client, queue) }))
		return time.Since(began).Seconds()
	}
	var ratios []float64
	var memory []string
	for b.Loop() {
		ctx, cancel := context.WithCancel(b.Context())
		plain := drain("plain", func() {
			for range concurrency {
				go consumePlainly(ctx, client, "plain", batchSize)
			}
		})
		cancel()
		gate.Lock()
		ratios = append(ratios, plain/drain("worker", gate.Unlock))
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", worker.PID()))
		if peak := regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status); peak != nil {
			memory = append(memory, string(peak[1]))
		}
	}
	slices.Sort(ratios)
	b.ReportMetric(ratios[len(ratios)/2], "worker/plain")
	b.Logf("ratios %.2f; peak KiB %s", ratios, memory)
}

func consumePlainly(ctx context.Context, c *sqs.Client, queue string, batchSize int) {
	for ctx.Err() == nil {
		got, err := c.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: &queue, MaxNumberOfMessages: int32(batchSize), WaitTimeSeconds: 20})
		if err != nil {
			continue
		}
		handled := &sqs.DeleteMessageBatchInput{QueueUrl: &queue}
		for _, m := range got.Messages {
			handled.Entries = append(handled.Entries, types.DeleteMessageBatchRequestEntry{Id: m.MessageId, ReceiptHandle: m.ReceiptHandle})
		}
		c.DeleteMessageBatch(ctx, handled)
	}
}

// BenchmarkWorkerPoison compares the rate of good messages beside 1 % of bad ones with their rate alone, and reports the median ratio. The
// target does nothing else, so the cost of a failure weighs most.
func BenchmarkWorkerPoison(b *testing.B) {
	for _, name := range []string{"url/500", "url/503", "url/reset", "lambda/500", "lambda/503", "lambda/reset", "lambda/listed"} {
		for _, concurrency := range []int{1, 8} {
			protocol, failure, _ := strings.Cut(name, "/")
			b.Run(fmt.Sprint(name, "/", concurrency), func(b *testing.B) { benchmarkPoison(b, protocol, failure, concurrency) })
		}
	}
}

func benchmarkPoison(b *testing.B, protocol, failure string, concurrency int) {
	server, round := newWorkerBench(b), 0
	n, flags := 500, []string{"--concurrency", fmt.Sprint(concurrency), "--endpoint", server.endpoint}
	if protocol == "lambda" {
		n, flags = 3000, append(flags, "--report-batch-item-failures")
	}
	rate := func(failure string) float64 {
		round++
		queue, target := fmt.Sprint("q", round), &poisonTarget{failure: failure, isLambda: protocol == "lambda", done: make(chan time.Time, 1)}
		good := n
		if failure != "" {
			good -= n / 100
		}
		target.left.Store(int64(good))
		server.check(server.client().CreateQueue(b.Context(), &sqs.CreateQueueInput{QueueName: &queue}))
		sendNumbers(b, server.client(), queue, n, 1024)
		web := httptest.NewServer(target)
		defer web.Close()
		defer server.spawn(append([]string{"worker", queue, "--" + protocol, web.URL}, flags...)...).Kill()
		ended := <-target.done
		return float64(good) / ended.Sub(*target.began.Load()).Seconds()
	}
	var ratios []float64
	for b.Loop() {
		ratios = append(ratios, rate(failure)/rate(""))
	}
	slices.Sort(ratios)
	b.ReportMetric(ratios[len(ratios)/2], "poisoned/clean")
	b.Logf("ratios %.2f", ratios)
}

// poisonTarget fails one number in each hundred, unless its failure is "".
type poisonTarget struct {
	failure  string
	isLambda bool
	began    atomic.Pointer[time.Time]
	left     atomic.Int64
	done     chan time.Time
}

func (p *poisonTarget) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.began.CompareAndSwap(nil, new(time.Now()))
	body, _ := io.ReadAll(r.Body)
	event := events.SQSEvent{Records: []events.SQSMessage{{Body: string(body)}}}
	if p.isLambda {
		json.Unmarshal(body, &event)
	}
	var response events.SQSEventResponse
	for _, m := range event.Records {
		if p.failure != "" && strings.HasSuffix(m.Body, "55") {
			response.BatchItemFailures = append(response.BatchItemFailures, events.SQSBatchItemFailure{ItemIdentifier: m.MessageId})
		}
	}
	switch status, _ := strconv.Atoi(p.failure); {
	case response.BatchItemFailures == nil || p.failure == "listed":
		json.NewEncoder(w).Encode(response)
		if good := int64(len(event.Records) - len(response.BatchItemFailures)); good > 0 && p.left.Add(-good) == 0 {
			p.done <- time.Now()
		}
	case p.failure == "reset":
		panic(http.ErrAbortHandler)
	default:
		w.WriteHeader(status)
	}
}
