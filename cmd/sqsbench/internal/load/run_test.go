package load

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/cmd/sqsbench/internal/client"
	"sqsd/cmd/sqsbench/internal/null"
)

// serve starts a null server behind a filter, which may handle a request itself by returning true.
func serve(t *testing.T, filter func(w http.ResponseWriter, r *http.Request) bool) []*url.URL {
	t.Helper()
	handler, err := null.NewHandler(nil)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if filter == nil || !filter(w, r) {
			handler.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	endpoints, err := client.ParseEndpoints(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	return endpoints
}

func config(endpoints []*url.URL, mode string) Config {
	cfg := Default()
	cfg.Endpoints, cfg.Mode, cfg.Clients, cfg.Consumers, cfg.Body, cfg.Backlog = endpoints, mode, 4, 4, 100, 100
	cfg.Count, cfg.Duration, cfg.Wait = 400, 0, 0
	return cfg
}

func mustRun(t *testing.T, cfg Config) Report {
	t.Helper()
	report, err := Run(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	return report
}

func TestModesProcessRequestedMessageCount(t *testing.T) {
	for _, test := range []struct {
		mode  string
		batch int
		calls map[string]int64 // exact numbers of calls
		tally *Tally
	}{
		{"send", 1, map[string]int64{"send": 400}, nil},
		{"send", 10, map[string]int64{"send": 40}, nil},
		{"loop", 1, map[string]int64{"send": 400, "receive": 400, "delete": 400, "loop": 400, "dwell": 400}, &Tally{}},
		{"cycle", 1, map[string]int64{"send": 400, "delete": 400, "dwell": 400}, &Tally{}},
	} {
		t.Run(fmt.Sprint(test.mode, test.batch), func(t *testing.T) {
			cfg := config(serve(t, nil), test.mode)
			cfg.Batch = test.batch
			report := mustRun(t, cfg)
			if report.Messages != 400 || len(report.Errors) != 0 || report.MessagesPerSecond <= 0 {
				t.Errorf("%d messages, errors %v", report.Messages, report.Errors)
			}
			for name, want := range test.calls {
				if got := report.Latencies[operation(name)].Calls; got != want {
					t.Errorf("%d calls of %s, want %d", got, name, want)
				}
			}
			if (report.Tally == nil) != (test.tally == nil) || (report.Tally != nil && *report.Tally != *test.tally) {
				t.Errorf("tally %+v, want %+v", report.Tally, test.tally)
			}
		})
	}
}

func TestDrainDeletesEarlierMessages(t *testing.T) {
	endpoints := serve(t, nil)
	mustRun(t, config(endpoints, "send"))
	for _, want := range []int64{400, 0} {
		if got := mustRun(t, config(endpoints, "drain")).Messages; got != want {
			t.Errorf("drained %d messages, want %d", got, want)
		}
	}
}

func TestClientsCycleThroughQueuesAndGroups(t *testing.T) {
	sends := map[string]int{} // by queue and group
	cfg := config(serve(t, func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Header.Get("X-Amz-Target") == "AmazonSQS.SendMessage" {
			body, err := io.ReadAll(r.Body)
			if err != nil {
				t.Error(err)
			}
			r.Body = io.NopCloser(bytes.NewReader(body))
			var sent struct {
				Queue string `json:"QueueUrl"`
				Group string `json:"MessageGroupId"`
			}
			if err := json.Unmarshal(body, &sent); err != nil {
				t.Error(err)
			}
			sends[path.Base(sent.Queue)+" "+sent.Group]++
		}
		return false
	}), "loop")
	cfg.Clients, cfg.Queues, cfg.MessageGroups, cfg.Count = 1, 4, 2, 40
	mustRun(t, cfg)
	if want := map[string]int{"0-bench 0": 10, "1-bench 1": 10, "2-bench 0": 10, "3-bench 1": 10}; !maps.Equal(sends, want) {
		t.Errorf("sent %v, want %v", sends, want)
	}
}

func TestRateLimitIsRespected(t *testing.T) {
	cfg := config(serve(t, nil), "cycle")
	cfg.Clients, cfg.Rate, cfg.Count = 2, 100, 20
	if report := mustRun(t, cfg); report.Seconds < 0.08 || report.speed(Throughput) < 10 {
		t.Errorf("20 messages took %v s, speed %v", report.Seconds, report.speed(Throughput))
	}
}

func TestTimedRunStopsAtItsDeadline(t *testing.T) {
	cfg := config(serve(t, nil), "loop")
	cfg.Count, cfg.Warmup, cfg.Duration = 0, 20*time.Millisecond, 80*time.Millisecond
	report := mustRun(t, cfg)
	if report.Seconds != 0.08 || report.Messages == 0 {
		t.Errorf("%d messages in %v s", report.Messages, report.Seconds)
	}
	if *report.Tally != (Tally{}) {
		t.Errorf("tally %+v", *report.Tally)
	}
}

func TestLossAndDuplicateAreDetected(t *testing.T) {
	var receives atomic.Int64
	const twice = `{"Messages":[{"MessageId":"twice","ReceiptHandle":"h","Body":"x","MD5OfBody":"y"}]}`
	endpoints := serve(t, func(w http.ResponseWriter, r *http.Request) bool {
		switch r.Header.Get("X-Amz-Target") {
		case "AmazonSQS.SendMessage":
			if receives.Load() == 0 {
				io.WriteString(w, `{"MessageId":"never stored"}`)
				return true
			}
		case "AmazonSQS.ReceiveMessage":
			if receives.Add(1) <= 2 {
				io.WriteString(w, twice)
				return true
			}
		}
		return false
	})
	cfg := config(endpoints, "loop")
	cfg.Clients, cfg.Count = 1, 5
	report := mustRun(t, cfg)
	if *report.Tally != (Tally{Duplicates: 1, Lost: 1, Foreign: 1}) {
		t.Errorf("tally %+v", *report.Tally)
	}
}

func TestDeadServerEndsTheRun(t *testing.T) {
	dead := []*url.URL{{Scheme: "http", Host: "127.0.0.1:1"}}
	if _, err := Run(t.Context(), config(dead, "send")); err == nil || !strings.Contains(err.Error(), "create queue bench") {
		t.Errorf("got %v", err)
	}
}

func TestCancelledRunReportsCancellation(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var calls atomic.Int64
	endpoints := serve(t, func(http.ResponseWriter, *http.Request) bool {
		if calls.Add(1) == 10 {
			cancel()
		}
		return false
	})
	cfg := config(endpoints, "send")
	cfg.Count = 1 << 40
	if _, err := Run(ctx, cfg); err != context.Canceled {
		t.Errorf("got %v", err)
	}
}

func TestFreshRunDeletesItsQueue(t *testing.T) {
	deleted := false
	cfg := config(serve(t, func(_ http.ResponseWriter, r *http.Request) bool {
		deleted = deleted || r.Header.Get("X-Amz-Target") == "AmazonSQS.DeleteQueue"
		return false
	}), "send")
	cfg.Fresh = true
	mustRun(t, cfg)
	if !deleted {
		t.Error("the queue was not deleted")
	}
}

func TestInvalidConfigIsRejected(t *testing.T) {
	for name, spoil := range map[string]func(*Config){
		"mode":                      func(c *Config) { c.Mode = "sned" },
		"no endpoint":               func(c *Config) { c.Endpoints = nil },
		"no queue":                  func(c *Config) { c.Queue = "" },
		"batch over ten":            func(c *Config) { c.Batch = 11 },
		"no clients":                func(c *Config) { c.Clients = 0 },
		"no body":                   func(c *Config) { c.Body = 0 },
		"batch over a MiB":          func(c *Config) { c.Body, c.Batch = 200_000, 10 },
		"no end":                    func(c *Config) { c.Count = 0 },
		"queues to cycle through":   func(c *Config) { c.Mode, c.Queues = "cycle", 2 },
		"FIFO without groups":       func(c *Config) { c.Queue = "q.fifo" },
		"backlog under the batches": func(c *Config) { c.Mode, c.Backlog = "cycle", 3 },
		"wait over SQS's":           func(c *Config) { c.Wait = 21 * time.Second },
		"no timeout":                func(c *Config) { c.Timeout = 0 },
	} {
		t.Run(name, func(t *testing.T) {
			cfg := config([]*url.URL{{}}, "send")
			if err := cfg.check(); err != nil {
				t.Fatal(err)
			}
			spoil(&cfg)
			if err := cfg.check(); err == nil {
				t.Error("accepted")
			}
		})
	}
}

func TestPublishRunCountsMissingCopiesAsLost(t *testing.T) {
	cfg := config(serve(t, func(w http.ResponseWriter, r *http.Request) bool {
		if strings.HasSuffix(r.Header.Get("X-Amz-Target"), "GetQueueAttributes") {
			fmt.Fprint(w, `{"Attributes":{"ApproximateNumberOfMessages":"0"}}`)
			return true
		}
		isSNS := r.Header.Get("X-Amz-Target") == ""
		if isSNS {
			fmt.Fprint(w, "<TopicArn>arn:aws:sns:us-east-1:000000000000:t</TopicArn><MessageId>m</MessageId>")
		}
		return isSNS
	}), "publish")
	cfg.Queues = 3
	if report := mustRun(t, cfg); report.Messages != 1200 || report.Tally.Lost != 1200 {
		t.Errorf("%d copies, %+v, errors %v", report.Messages, report.Tally, report.Errors)
	}
}
