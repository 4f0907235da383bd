package e2e

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
)

// startTarget returns the URL of a worker's target. Without a handler, it responds with 404.
func startTarget(t *testing.T, handle http.HandlerFunc) string {
	if handle == nil {
		handle = http.NotFound
	}
	target := httptest.NewServer(handle)
	t.Cleanup(target.Close)
	return target.URL
}

// monitorOf returns a client of a worker's --metrics-listen, once the worker has logged the address.
func monitorOf(t *testing.T, worker *child) *process {
	t.Helper()
	worker.waitLog(t, "serving metrics")
	address := regexp.MustCompile(`address=(\S+)`).FindStringSubmatch(worker.stderr.String())[1]
	return &process{endpoint: "http://" + address}
}

func (p *process) waitMetrics(t *testing.T, lines ...string) {
	t.Helper()
	for _, line := range lines {
		p.waitHealth(t, "/metrics", func(_ int, body string) bool { return strings.Contains(body, "\n"+line+"\n") })
	}
}

func TestWorkerCountsCallsAndMessages(t *testing.T) {
	p, statuses := start(t, "--test"), make(chan int, 1)
	url := createQueue(t, p.client(), "jobs")
	target := startTarget(t, func(w http.ResponseWriter, r *http.Request) {
		select {
		case status := <-statuses:
			w.WriteHeader(status)
		case <-t.Context().Done():
		}
	})
	worker := p.startWorker(t, *url, "--url", target, "--success-status", "201-204", "--concurrency", "2", "--metrics-listen", "127.0.0.1:0")
	monitor := monitorOf(t, worker)
	send(t, p.client(), url, "a")
	monitor.waitMetrics(t, `sqsd_worker_calls_in_flight{queue="jobs"} 1`, `sqsd_worker_concurrency{queue="jobs"} 2`,
		`sqsd_worker_messages_total{outcome="handled",queue="jobs"} 0`)
	statuses <- http.StatusNoContent
	monitor.waitMetrics(t, `sqsd_worker_messages_total{outcome="handled",queue="jobs"} 1`)
	send(t, p.client(), url, "b")
	statuses <- http.StatusOK // which the list omits
	monitor.waitMetrics(t, `sqsd_worker_messages_total{outcome="failed",queue="jobs"} 1`, `sqsd_worker_call_seconds_count{queue="jobs"} 2`,
		`sqsd_worker_calls_in_flight{queue="jobs"} 0`)
	worker.wantStop(t)
	wantCounters(t, p.client(), url, 0, 1)
}

func TestWorkerIsLiveButUnreadyDuringAnOutage(t *testing.T) {
	for _, down := range []string{"queue", "target"} {
		t.Run(down, func(t *testing.T) {
			t.Parallel()
			p, target := start(t, "--test"), httptest.NewServer(http.NotFoundHandler())
			defer target.Close()
			createQueue(t, p.client(), "jobs")
			monitor := monitorOf(t, p.startWorker(t, "jobs", "--url", target.URL, "--metrics-listen", "127.0.0.1:0"))
			monitor.waitHealth(t, "/health/ready", func(status int, _ string) bool { return status == http.StatusOK })
			if down == "queue" {
				p.stop(t)
			} else {
				target.Close()
			}
			monitor.waitHealth(t, "/health/ready", func(status int, body string) bool {
				return status == http.StatusServiceUnavailable && strings.Contains(body, down)
			})
			monitor.waitMetrics(t, "sqsd_worker_"+down+`_up{queue="jobs"} 0`)
			if status, body := monitor.get(t, "/health/live"); status != http.StatusOK {
				t.Errorf("/health/live responds with %d %s", status, body)
			}
		})
	}
}

func TestWorkerLogsJSON(t *testing.T) {
	p := start(t, "--test")
	send(t, p.client(), createQueue(t, p.client(), "jobs"), "a")
	target := startTarget(t, func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "no database", http.StatusInternalServerError)
	})
	worker := p.startWorker(t, "jobs", "--url", target, "--log-format", "json", "--log-level", "warn")
	worker.waitLog(t, `"reason":"HTTP status 500 `)
	worker.wantStop(t)
	for line := range strings.Lines(worker.stderr.String()) {
		var entry struct{ Level string }
		if err := json.Unmarshal([]byte(line), &entry); err != nil || entry.Level != "WARN" {
			t.Errorf("the log has %s", line)
		}
	}
}
