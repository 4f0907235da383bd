package sweep

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/model"
	"sqsd/sim/world"
)

// tally aggregates the outcomes of a sweep.
type tally struct {
	mutant                   string // the mutant that runs, if any
	seeds, again, otherStore int
	runs                     map[world.Profile]int // counts only each seed's first run
	latest                   map[uint64]traced     // by seed
	failed                   map[uint64]bool
	failures                 []*failure // in the order of their discovery
	byCause                  map[string][]*failure
	searches, inconclusive   int
	judged, excused          int
	availability             availabilityTally
	unknown                  []string        // one line per seed with an inconclusive search
	undecided                map[uint64]bool // those seeds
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
	jobs     []runner.Job // the runs that show it: job, and another if they differ
	hash     uint64
	events   int
	cause    string
	text     string
	broken   *model.Violation   // nil if the run did not finish or was not deterministic
	also     []*model.Violation // see [runner.Result]
	commands []string           // the commands that investigate it
	onBase   comparison         // zero without --base
	recorded bool               // --findings accepts it
	shrunk   []string           // the lines of the report that name its shrunk plan and its page, once they exist
}

// violations returns the headline and the further violations of a run that has some.
func (f *failure) violations() []*model.Violation {
	return append([]*model.Violation{f.broken}, f.also...)
}

// causes returns the distinct causes of a run's violations, the headline's first.
func (f *failure) causes() []string {
	all := []string{f.cause}
	for _, v := range f.also {
		if cause := causeOf(v); !slices.Contains(all, cause) {
			all = append(all, cause)
		}
	}
	return all
}

// notDeterministic is the kind of failure of a seed whose runs differ.
const notDeterministic = "not deterministic"

func newTally() tally {
	return tally{
		runs: map[world.Profile]int{}, latest: map[uint64]traced{}, failed: map[uint64]bool{}, probes: map[string]probeCount{},
		availability: newAvailabilityTally(), byCause: map[string][]*failure{}, undecided: map[uint64]bool{},
	}
}

// add records an outcome and returns the resulting failures. usual is set if the run used the sweep's own store.
func (t *tally) add(o runner.Outcome, usual bool) (failures []*failure) {
	first := !o.Job.Other && usual
	if first {
		t.seeds++
		t.runs[o.Job.Profile]++
	}

	r := o.Result
	fail := func(f *failure) {
		f.job = o.Job
		f.jobs = append(f.jobs, o.Job)
		f.hash = r.Hash
		f.events = r.Events
		f.also = r.Also
		// A rerun usually repeats its seed's failure. Any other cause counts, or a tolerated failure could hide a strict one.
		repeats := func(old *failure) bool { return old.job.Seed == o.Job.Seed && old.strictCause() == f.strictCause() }
		if slices.ContainsFunc(t.byCause[f.cause], repeats) {
			return
		}
		t.failed[o.Job.Seed] = true
		t.byCause[f.cause] = append(t.byCause[f.cause], f)
		t.failures = append(t.failures, f)
		failures = append(failures, f)
	}

	switch v := r.Violation; {
	case o.Err != nil:
		fail(&failure{cause: errorKind(o.Err), text: o.Err.Error(), commands: []string{t.command("replay", o.Job)}})
		return failures
	case v != nil:
		fail(&failure{cause: causeOf(v), text: v.Error(), broken: v, commands: []string{t.command("replay", o.Job), t.command("shrink", o.Job)}})
	}

	if before, known := t.latest[r.Seed]; known && before.hash != r.Hash {
		text := fmt.Sprintf("not deterministic: trace %016x in one run and %016x in another", r.Hash, before.hash)
		fail(&failure{cause: notDeterministic, text: text, jobs: []runner.Job{before.job}, commands: t.compare(before.job, o.Job)})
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
			t.undecided[r.Seed] = true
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
func (f *failure) String() string {
	return fmt.Sprintf("FAIL seed %d: %s\n%s", f.job.Seed, f.text, runner.Indented(f.commands))
}

// command returns the command that replays or shrinks a run.
func (t *tally) command(what string, j runner.Job) string {
	return runner.WithMutant(runner.CommandLine(what, j), t.mutant)
}

// compare returns the commands that show where two runs of a seed differ.
func (t *tally) compare(a, b runner.Job) []string {
	traced := func(j runner.Job, dir string) string {
		return strings.Join(runner.RuntimeSettings(j.Other), " ") + " " + t.command("replay", j) + " --trace --out " + dir
	}
	return []string{
		traced(a, "out/a"), traced(b, "out/b"), fmt.Sprintf("diff out/a/seed-%d.trace out/b/seed-%d.trace", a.Seed, b.Seed),
	}
}

// expected returns how many of the sweep's runs should have reached a probe.
func (t *tally) expected(probe string) (runs float64) {
	for profile, n := range t.runs { // order: a sum of a few numbers, rounded at the end
		if within := world.Rarity(probe, profile); within > 0 {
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
	for _, name := range world.Probes {
		if t.probes[name].runs == 0 && t.expected(name) >= sure {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
