package suite

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"sqsd/cmd/sqsbench/internal/load"
	"sqsd/cmd/sqsbench/internal/null"
)

// childVariable makes the test binary stand in for every binary of a suite. Its value is the child's metrics address.
const childVariable = "SQSBENCH_CHILD"

func TestMain(m *testing.M) {
	if address := os.Getenv(childVariable); address != "" {
		go func() { _ = http.ListenAndServe(address, promhttp.Handler()) }()
		fmt.Fprintln(os.Stderr, beChild(os.Args[1:]))
		os.Exit(3)
	}
	os.Exit(m.Run())
}

// beChild serves SQS at the --listen address, with a log if --wal is set.
func beChild(args []string) error {
	value := func(name string) string { return args[slices.Index(args, name)+1] }
	listener, err := net.Listen("tcp", value("--listen"))
	if err != nil {
		return err
	}
	var log *null.Log
	if slices.Contains(args, "--wal") {
		if log, err = null.OpenLog(value("--wal")); err != nil {
			return err
		}
	}
	return null.Serve(context.Background(), listener, log)
}

func TestRunMeasuresRowsAndReportsFailures(t *testing.T) {
	t.Setenv(childVariable, "127.0.0.1:1")
	plan := Plan{Programs: Programs{Sqsd: os.Args[0], Sqsbench: os.Args[0]}, Dir: t.TempDir(), Rounds: 2, Load: load.Default(), Smaller: 1000,
		Only: []string{"1: loop"}, Progress: func(string) {}}
	plan.Load.Count, plan.Load.Duration = 200, 0
	results, err := Run(t.Context(), plan)
	if err == nil || strings.Count(err.Error(), "standard queues only") != 2 {
		t.Errorf("error %v, want those of two rows: what stands in for sqsd here has no FIFO queues", err)
	}
	var got []string
	for _, line := range results.Lines() {
		got = append(got, lineKey(line))
		if strings.Contains(line, "faults") {
			t.Error(line)
		}
	}
	want := []string{"| 1: loop, 64 clients: null server", "| 1: loop behind 1,000 messages: empty queue",
		"| 1: loop on 10 queues in turn: on 64 queues"}
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestComparisonBuildReplacesOrExtendsBaselines(t *testing.T) {
	r := compare(3, "row", side{roundTrip: time.Millisecond, tls: true}, side{name: "plain"})
	for keep, want := range map[bool][]string{false: {"old"}, true: {"plain", "old"}} {
		sides := (&Plan{Against: "old", KeepBaselines: keep}).baselines(r)
		var got []string
		for _, s := range sides {
			got = append(got, s.name)
		}
		if last := sides[len(sides)-1]; !slices.Equal(got, want) || last.program != "old" || last.roundTrip == 0 || !last.tls {
			t.Errorf("keep %v: baselines %q, want %q; the last is %+v", keep, got, want, last)
		}
	}
}

func TestServerExitIsReportedWithItsOutput(t *testing.T) {
	t.Setenv(childVariable, "127.0.0.1:1")
	s := &servers{dir: t.TempDir()}
	if err := s.add("127.0.0.1:1", os.Args[0], "--listen", "nowhere"); err != nil {
		t.Fatal(err)
	}
	if err := s.await(t.Context()); err == nil || !strings.Contains(err.Error(), "exit status 3: listen tcp: address nowhere") {
		t.Errorf("got %v", err)
	}
}

// resultsOf has a row with the same ratio for each baseline.
func resultsOf(ratio float64, baselines ...string) (r Results) {
	for _, baseline := range baselines {
		c := load.Comparison{Against: baseline, Ratios: []float64{ratio}, That: load.Summary{MessagesPerSecond: 100 / ratio}}
		r.Rows = append(r.Rows, Result{1, "load", c})
	}
	return r
}

func TestMeasuredRowReplacesOlderRow(t *testing.T) {
	old, measured := resultsOf(1, "a", "stays"), resultsOf(2, "a", "b")
	all := Results{Rows: []Result{measured.Rows[0], old.Rows[1], measured.Rows[1]}}
	for keep, want := range map[bool]Results{true: all, false: measured} {
		dir := t.TempDir()
		page := filepath.Join(dir, "page.md")
		pageOf := func(r Results) string { return "before\n" + begin + r.table(r.Lines()) + end + "after\n" }
		err := errors.Join(os.WriteFile(page, []byte(pageOf(old)), 0o600), measured.Update(page, keep),
			old.Write(dir, keep), measured.Write(dir, keep))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(page); err != nil || string(got) != pageOf(want) {
			t.Errorf("keep %v: the page is %s, %v", keep, got, err)
		}
		if got, err := Read(dir); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("keep %v: the results are %+v, %v", keep, got, err)
		}
	}
}

func TestInvalidResultsAreRejected(t *testing.T) {
	for _, text := range []string{`{"rows": [`, `{"rows": [{}]}`, `{"rows": [{"ratios": [1, 0]}]}`} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, resultsFile), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Read(dir); err == nil || !strings.Contains(err.Error(), resultsFile) {
			t.Errorf("%s: got %v, want an error that names the file", text, err)
		}
	}
}

func TestPageHasOnlyMeasuredRows(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/reference/performance.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), begin)
	table, _, _ = strings.Cut(table, end)
	lines := tableLine.FindAllString(table, -1)
	if len(lines) < 10 {
		t.Errorf("only %d rows were found", len(lines))
	}
	for _, line := range lines {
		if !slices.ContainsFunc(allRows(load.Default(), 1), func(r row) bool {
			return slices.ContainsFunc(r.baselines, func(s side) bool { return lineKey(line) == "| "+r.String()+": "+s.name })
		}) {
			t.Errorf("nothing measures %s", line)
		}
	}
}
