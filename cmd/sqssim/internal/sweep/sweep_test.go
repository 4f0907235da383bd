package sweep

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/sim/world"
)

// newSweep returns a sweep of short runs whose workers are the test binary.
func newSweep(t *testing.T, count uint64, profiles ...world.Profile) *sweeping {
	t.Helper()
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	null, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = null.Close() })
	return &sweeping{
		start: 1, count: count, profiles: profiles, workers: 2, program: program, now: time.Now, progress: runner.NewProgress(null),
	}
}

func TestSweepRotatesProfiles(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a full-length seed on Pebble")
	}
	s := newSweep(t, 3, world.Lite, world.Moves, world.Lite)
	s.start, s.rerunEvery = 3, 2
	s.run(context.Background(), func() {})
	if s.total.seeds != 3 || s.total.runs[world.Lite] != 2 || s.total.runs[world.Moves] != 1 {
		t.Errorf("%d seeds ran, by profile %v, want two of lite and one of moves", s.total.seeds, s.total.runs)
	}
	if s.total.again != 2 || s.total.otherStore != 1 {
		t.Errorf("%d seeds ran again and %d on the other store, want 2 and 1", s.total.again, s.total.otherStore)
	}
	if len(s.total.failed) > 0 {
		t.Errorf("%v failed", s.total.groups()[0].Text)
	}
}

func TestSweepStopsAtTimeLimit(t *testing.T) {
	s := newSweep(t, 0, world.Lite)
	s.lasts = time.Hour
	var minutes atomic.Int64 // each clock reading advances the time by 15 minutes
	s.now = func() time.Time { return time.Unix(0, 0).Add(time.Duration(minutes.Add(15)) * time.Minute) }
	s.run(context.Background(), func() {})
	if n := s.total.seeds; n < 1 || n > 6 {
		t.Errorf("%d seeds ran in an hour of four looks at the clock", n)
	}
}

// The sweep counts the seeds whose worker crashes or hangs, which TestMain causes at the seeds that the test names.
func TestSweepSurvivesWorkerCrashes(t *testing.T) {
	t.Setenv(dyingSeeds, "2,4")
	s := newSweep(t, 5, world.Lite)
	kinds := 0
	s.run(context.Background(), func() { kinds++ })
	if s.total.seeds != 5 || !s.total.failed[2] || !s.total.failed[4] || len(s.total.failed) != 2 {
		t.Fatalf("of %d seeds %v failed, want 2 and 4 of five", s.total.seeds, s.total.failed)
	}
	k := s.total.groups()[0]
	if len(s.total.groups()) != 1 || k.Kind != runner.ErrDied.Error() || k.Seeds != 2 || k.Seed != 2 {
		t.Errorf("kinds of failures: %d, the first %+v", len(s.total.groups()), k)
	}
	if !strings.Contains(k.Text, "exit status 3") || !strings.Contains(k.Text, "out of order") {
		t.Errorf("the text does not say how the worker ended: %s", k.Text)
	}
	if kinds != 2 {
		t.Errorf("told of %d kinds and the end, want both once", kinds)
	}
}

func TestSweepKillsHungRuns(t *testing.T) {
	t.Setenv(hangingSeeds, "1,2,3")
	s := newSweep(t, 3, world.Lite)
	s.limit = time.Millisecond
	s.run(context.Background(), func() {})
	if k := s.total.groups(); len(k) != 1 || k[0].Kind != runner.ErrHung.Error() || k[0].Seeds != 3 {
		t.Errorf("kinds of failures: %+v", k)
	}
}

func TestSweepStopsAtMaxFailureKinds(t *testing.T) {
	t.Setenv(dyingSeeds, "2")
	s := newSweep(t, 0, world.Lite)
	s.maxKinds = 1
	s.run(context.Background(), func() {})
	if len(s.total.failed) != 1 {
		t.Errorf("%v failed, want seed 2", s.total.failed)
	}
}

func TestSummary(t *testing.T) {
	s := newSweep(t, 2, world.Lite)
	t.Setenv(dyingSeeds, "2")
	file := filepath.Join(t.TempDir(), "out", "summary.json")
	s.run(context.Background(), func() {
		if err := s.summary().write(file); err != nil {
			t.Error(err)
		}
	})
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var read summary
	if err := json.Unmarshal(text, &read); err != nil {
		t.Fatal(err)
	}
	if read.Seeds != 2 || read.Passed != 1 || read.Failed != 1 || read.Go == "" || len(read.Probes)+len(read.Overlaps) < len(world.Probes) {
		t.Errorf("%d of %d seeds passed and %d failed, with %s, and %d probes", read.Passed, read.Seeds, read.Failed, read.Go,
			len(read.Probes))
	}
	want := []string{"go run ./cmd/sqssim replay --seed 2 --profile lite"}
	if len(read.Failures) != 1 || !slices.Equal(read.Failures[0].Commands, want) {
		t.Errorf("the summary's failures are %+v", read.Failures)
	}
}

func TestTooManyInconclusiveSearchesFailTheSweep(t *testing.T) {
	for _, c := range []struct {
		seeds, inconclusive int
		percent             float64
		fails               bool
	}{{10, 1, 0.5, false}, {10, 2, 0.5, true}, {1000, 5, 0.5, false}, {1000, 6, 0.5, true}, {10, 1, 0, true}} {
		s := &sweeping{now: time.Now, total: newTally(), maxInconclusive: c.percent}
		for seed := range c.seeds {
			r := runner.Result{Seed: uint64(seed), Searches: 7}
			if seed < c.inconclusive {
				r.Inconclusive = 2
			}
			s.total.add(runner.Outcome{Job: runner.Job{Seed: r.Seed}, Result: r}, true)
		}
		sum := s.summary()
		if sum.tooManyInconclusive() != c.fails || sum.Searches != 7*c.seeds || sum.Inconclusive != 2*c.inconclusive {
			t.Errorf("%+v: fails: %t, with %d of %d searches inconclusive", c, sum.tooManyInconclusive(), sum.Inconclusive, sum.Searches)
		}
	}
}

func TestUnreachedProbeIsReportedOnlyAfterEnoughRuns(t *testing.T) {
	name := world.Probes[0]
	within := world.Rarity(name, world.Default)
	for _, c := range []struct {
		runs    int
		reached bool
		missing bool
	}{{sure*within - 1, false, false}, {sure * within, false, true}, {sure * within, true, false}} {
		all := newTally()
		all.runs[world.Default] = c.runs
		if c.reached {
			all.probes[name] = probeCount{runs: 1, times: 1}
		}
		if got := slices.Contains(all.missing(), name); got != c.missing {
			t.Errorf("%d runs, reached %v: missing %v, want %v", c.runs, c.reached, got, c.missing)
		}
	}
}

func TestFirstSeed(t *testing.T) {
	if firstSeed("4711") != 4711 {
		t.Error("a number is not its own seed")
	}
	a, b := firstSeed("2026-11-25"), firstSeed("2026-11-26")
	if a == b || a>>40 != 0 || b>>40 != 0 || a < 1<<20 {
		t.Errorf("two days begin at %d and %d", a, b)
	}
}

func TestUnwritableFileIsReportedBeforeSweep(t *testing.T) {
	for _, flag := range []string{"--summary", "--hashes"} {
		for _, file := range []string{t.TempDir(), filepath.Join(os.Args[0], "below-a-file")} {
			_, err := Run([]string{"--count", "1", "--profiles", "lite", flag, file})
			if err == nil || !strings.Contains(err.Error(), flag+" needs a writable file") {
				t.Errorf("%s %s: got %v", flag, file, err)
			}
		}
	}
}

func TestSummaryReportsInterruption(t *testing.T) {
	t.Setenv(dyingSeeds, "1")
	ctx, interrupt := context.WithCancel(context.Background())
	defer interrupt()
	for _, want := range []string{`"interrupted":false`, `"interrupted":true`} {
		s := newSweep(t, 1, world.Lite)
		var last []byte
		s.run(ctx, func() { last, _ = json.Marshal(s.summary()) })
		if !strings.Contains(string(last), want) {
			t.Errorf("want %s in %.200s", want, last)
		}
		interrupt()
	}
}

func TestFailuresArePrintedJustBeforeTheTotals(t *testing.T) {
	s := summary{Operations: 1, Excuses: []summaryExcuse{{Name: "no quorum", Covered: 1}}, Failures: []summaryFailure{{Kind: "hung"}}}
	var out strings.Builder
	s.print(&out)
	if !regexp.MustCompile(`(?s)no quorum.*cause 1 of 1.*\nseeds: `).MatchString(out.String()) {
		t.Errorf("want excuses, failures and totals, got\n%s", &out)
	}
}
