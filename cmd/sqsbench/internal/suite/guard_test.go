package suite

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"sqsd/cmd/sqsbench/internal/load"
	"sqsd/jepsen/harness"
)

// Limits on the cost of a send relative to the null server. The measured ratios are 0.9 to 1.1 for CPU time and 0.91 for allocations.
const mostCPU, mostAllocations = 1.5, 1.1

// The null server does only the work that every server must, so the ratios do not depend on the machine's speed or load.
func TestSendCostStaysCloseToNullServer(t *testing.T) {
	if testing.Short() {
		t.Skip("builds sqsd")
	}
	programs := Programs{Sqsd: filepath.Join(t.TempDir(), "sqsd"), Sqsbench: os.Args[0]}
	if err := harness.Build(filepath.Dir(programs.Sqsd), "sqsd"); err != nil {
		t.Fatal(err)
	}
	metrics, err := harness.FreeAddresses(1)
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv(childVariable, metrics[0])
	start := func(which side) *servers {
		s, err := programs.start(which, t.TempDir(), 1)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(s.kill)
		if err := s.await(t.Context()); err != nil {
			t.Fatal(err)
		}
		return s
	}
	sqsd, null := start(side{}), start(side{name: nullServer})
	var ours, theirs cost
	var cpu, allocations float64
	for round := 1; round <= 6; round++ {
		ours.add(t, sqsd, sqsd.endpoints[0].Host)
		theirs.add(t, null, metrics[0])
		cpu, allocations = ours.cpu/theirs.cpu, ours.allocations/theirs.allocations
		if round >= 3 && cpu <= mostCPU && allocations <= mostAllocations { // more rounds separate noise from a regression
			t.Logf("%.2f times the CPU, %.2f times the allocations", cpu, allocations)
			return
		}
	}
	t.Errorf("a send costs %.2f times the CPU and %.2f times the allocations of the null server's, at most %v and %v are allowed",
		cpu, allocations, mostCPU, mostAllocations)
}

// cost is a server's CPU time in seconds, and its number of allocations.
type cost struct{ cpu, allocations float64 }

// add adds the cost of some sends, which it reads from the server's metrics address.
func (c *cost) add(t *testing.T, s *servers, metrics string) {
	t.Helper()
	cfg := load.Default()
	cfg.Endpoints = s.endpoints
	cfg.Mode, cfg.Clients, cfg.Count, cfg.Duration = "send", 64, 5000, 0
	before := spent(t, metrics)
	report, err := load.Run(t.Context(), cfg)
	if err != nil || report.Messages != cfg.Count {
		t.Fatalf("%d messages, errors %v, %v", report.Messages, report.Errors, err)
	}
	after := spent(t, metrics)
	c.cpu += after.cpu - before.cpu
	c.allocations += after.allocations - before.allocations
}

// spent reads a process's resource usage from its Prometheus metrics.
func spent(t *testing.T, address string) cost {
	t.Helper()
	answer, err := http.Get("http://" + address + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	value := func(name string) float64 {
		found := regexp.MustCompile(`(?m)^` + name + ` (\S+)$`).FindSubmatch(text)
		if found == nil {
			t.Fatalf("%s does not say its %s", address, name)
		}
		n, err := strconv.ParseFloat(string(found[1]), 64)
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	return cost{value("process_cpu_seconds_total"), value("go_memstats_mallocs_total")}
}
