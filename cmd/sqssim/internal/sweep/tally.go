package sweep

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/model"
	"sqsd/sim"
)

// tally aggregates the outcomes of a sweep.
type tally struct {
	seeds, again, otherStore int
	runs                     map[sim.Profile]int // counts only each seed's first run
	latest                   map[uint64]traced   // by seed
	failed                   map[uint64]bool
	byCause                  map[string][]failure
	searches, inconclusive   int
	judged, excused          int
	availability             availabilityTally
	unknown                  []string // one line per seed with an inconclusive search
	virtual                  time.Duration
	events                   int
	operations, commands     int
	probes                   map[string]probeCount
}

// probeCount counts the runs that reached a probe, and its hits.
type probeCount struct{ runs, times int }

// traced is a completed run.
type traced struct {
	job  runner.Job
	hash uint64 // the trace hash
}

// failure describes why a seed failed.
type failure struct {
	job      runner.Job
	events   int
	text     string
	broken   *model.Violation // nil if the run did not finish or was not deterministic
	commands []string         // the commands that investigate it
}

// notDeterministic is the kind of failure of a seed whose runs differ.
const notDeterministic = "not deterministic"

func newTally() tally {
	return tally{
		runs: map[sim.Profile]int{}, latest: map[uint64]traced{}, failed: map[uint64]bool{}, probes: map[string]probeCount{},
		availability: newAvailabilityTally(), byCause: map[string][]failure{},
	}
}

// add records an outcome and returns the resulting failures. usual is set if the run used the sweep's own store.
func (t *tally) add(o runner.Outcome, usual bool) (failures []failure) {
	first := !o.Job.Other && usual
	if first {
		t.seeds++
		t.runs[o.Job.Profile]++
	}
	fail := func(cause, text string, broken *model.Violation, commands ...string) {
		if t.failed[o.Job.Seed] {
			return
		}
		f := failure{o.Job, o.Result.Events, text, broken, commands}
		t.failed[o.Job.Seed] = true
		t.byCause[cause] = append(t.byCause[cause], f)
		failures = append(failures, f)
	}
	r := o.Result
	switch {
	case o.Err != nil:
		fail(errorKind(o.Err), o.Err.Error(), nil, runner.CommandLine("replay", o.Job))
		return failures
	case r.Violation != nil:
		fail(causeOf(r.Violation), r.Violation.Error(), r.Violation, runner.CommandLine("replay", o.Job), runner.CommandLine("shrink", o.Job))
	}
	if before, known := t.latest[r.Seed]; known && before.hash != r.Hash {
		fail(notDeterministic, fmt.Sprintf("not deterministic: trace %016x in one run and %016x in another", r.Hash, before.hash), nil,
			compare(before.job, o.Job)...)
	}
	t.latest[r.Seed] = traced{o.Job, r.Hash}
	switch {
	case o.Job.Other:
		t.again++
	case !first:
		t.otherStore++
	default:
		t.virtual += r.Virtual
		t.events += r.Events
		t.commands += r.Commands
		t.operations += r.Operations
		t.judged += r.Judged
		t.excused += r.Excused
		t.availability.add(r.Excuses, r.Failover)
		t.searches += r.Searches
		t.inconclusive += r.Inconclusive
		if r.Inconclusive > 0 {
			t.unknown = append(t.unknown, fmt.Sprintf("seed %d: %s", r.Seed, runner.DescribeInconclusive(r.Inconclusive, r.Searches)))
		}
		for name, times := range r.Probes { // order: only sums
			m := t.probes[name]
			t.probes[name] = probeCount{m.runs + 1, m.times + times}
		}
	}
	return failures
}

// errorKind classifies the error of a run that did not finish.
func errorKind(err error) string {
	for _, kind := range []error{runner.ErrHung, runner.ErrDied} {
		if errors.Is(err, kind) {
			return kind.Error()
		}
	}
	return err.Error()
}

// String formats the failure and the commands that investigate it.
func (f failure) String() string {
	return fmt.Sprintf("FAIL seed %d: %s\n%s", f.job.Seed, f.text, runner.Indented(f.commands))
}

// compare returns the commands that show where two runs of a seed differ.
func compare(a, b runner.Job) []string {
	traced := func(j runner.Job, dir string) string {
		return strings.Join(runner.RuntimeSettings(j.Other), " ") + " " + runner.CommandLine("replay", j) + " --trace --out " + dir
	}
	return []string{
		traced(a, "out/a"), traced(b, "out/b"), fmt.Sprintf("diff out/a/seed-%d.trace out/b/seed-%d.trace", a.Seed, b.Seed),
	}
}

// expected returns how many of the sweep's runs should have reached a probe.
func (t *tally) expected(probe string) (runs float64) {
	for profile, n := range t.runs { // order: a sum of a few numbers, rounded at the end
		if within := sim.Rarity(probe, profile); within > 0 {
			runs += float64(n) / float64(within)
		}
	}
	return runs
}

// sure is the expected number of runs from which a probe is required. If a probe is no more frequent than declared, one sweep in a
// thousand misses it.
const sure = 7

// missing returns the required probes that were never reached, sorted.
func (t *tally) missing() (names []string) {
	for _, name := range sim.Probes {
		if t.probes[name].runs == 0 && t.expected(name) >= sure {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
