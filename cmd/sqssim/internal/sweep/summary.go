package sweep

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"sqsd/cmd/internal/outfile"
	"sqsd/sim/world"
)

// summary is the result of a sweep. CI scripts read its JSON form, so the keys never change.
type summary struct {
	Commit   string          `json:"commit"`
	Go       string          `json:"go"`
	Profiles []world.Profile `json:"profiles"`
	Start    uint64          `json:"start"` // the first seed
	Seeds    int             `json:"seeds"`
	Passed   int             `json:"passed"`
	Failed   int             `json:"failed"`
	// Recorded counts the failed seeds that --findings accepts.
	Recorded int `json:"recorded,omitempty"`
	// Interrupted means that a signal ended the sweep, so that it covers only the seeds that had finished.
	Interrupted bool `json:"interrupted"`
	// Again and OtherStore count the seeds that were run again.
	Again      int `json:"again"`
	OtherStore int `json:"otherStore"`

	Operations     int     `json:"operations"`
	Commands       int     `json:"commands"`
	Events         int     `json:"events"`
	Virtual        string  `json:"virtual"`
	Took           string  `json:"took"`
	SeedsPerMinute float64 `json:"seedsPerMinute"`

	// Judged counts the requests of runs with faults for which a 503 would have been a violation, and Excused the others.
	Judged  int `json:"judged"`
	Excused int `json:"excused"`

	Excuses   []summaryExcuse   `json:"excuses"`
	Failovers []summaryFailover `json:"failovers"`
	OutOfBand []string          `json:"outOfBand"` // one line per rate that has left its band

	// Searches counts the linearizability searches, and Inconclusive those without a verdict. The sweep fails if more than
	// MaxInconclusiveSeeds seeds have an inconclusive search, beyond those of a base.
	Searches             int `json:"searches"`
	Inconclusive         int `json:"inconclusive"`
	MaxInconclusiveSeeds int `json:"maxInconclusiveSeeds"`

	Failures   []summaryFailure `json:"failures"`
	Unknown    []string         `json:"unknown"` // one line per seed with an inconclusive search
	Probes     []summaryProbe   `json:"marks"`
	NotReached []string         `json:"notReached"` // expected probes, including those of overlaps

	Overlaps []summaryOverlap `json:"overlaps"`

	Mutant string `json:"mutant,omitempty"`
	Gate   *gate  `json:"gate,omitempty"`
}

// summaryProbe counts the runs that reached a probe, and its hits.
type summaryProbe struct {
	Name     string  `json:"name"`
	Runs     int     `json:"runs"`
	Times    int     `json:"times"`
	Expected float64 `json:"expected"` // the minimum expected number of runs
}

func (s *sweeping) summary() *summary {
	t := &s.total
	took := s.now().Sub(s.began)
	sum := &summary{
		Commit: commit(), Go: runtime.Version(), Profiles: s.profiles, Start: s.start, Interrupted: s.interrupted,
		Seeds: t.seeds, Passed: t.seeds - len(t.failed), Failed: len(t.failed), Again: t.again, OtherStore: t.otherStore,
		Operations: t.operations, Commands: t.commands, Events: t.events,
		Virtual: t.virtual.Round(time.Second).String(), Took: took.Round(time.Second).String(),
		SeedsPerMinute: float64(t.seeds) / max(took.Minutes(), 1.0/60),
		Unknown:        t.unknown, NotReached: t.missing(), Overlaps: t.overlaps(),
		Judged: t.judged, Excused: t.excused, Failures: t.groups(), Mutant: s.mutant, Gate: s.gate,
		Searches: t.searches, Inconclusive: t.inconclusive, MaxInconclusiveSeeds: int(math.Ceil(float64(t.seeds) * s.maxInconclusive / 100)),
	}

	unrecorded, _ := t.unrecorded()
	sum.Recorded = sum.Failed - unrecorded
	sum.addAvailability(t.availability)

	names := slices.Clone(world.Probes)
	for name := range t.probes { // order: sorted below
		if !slices.Contains(world.Probes, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, name := range slices.DeleteFunc(names, isOverlapProbe) {
		sum.Probes = append(sum.Probes, summaryProbe{name, t.probes[name].runs, t.probes[name].times, t.expected(name)})
	}
	return sum
}

// excessInconclusive counts the seeds with an inconclusive search beyond the allowance and those of the base.
func (s *summary) excessInconclusive() int {
	excess := len(s.Unknown) - s.MaxInconclusiveSeeds
	if s.Gate != nil {
		excess -= s.Gate.Inconclusive
	}
	return excess
}

func (s *summary) tooManyInconclusive() bool { return s.excessInconclusive() > 0 }

const unknownCommit, withChanges = "unknown", " with changes"

// commit returns the VCS revision of the binary, if the build recorded it.
func commit() string {
	name := unknownCommit
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			switch {
			case s.Key == "vcs.revision":
				name = s.Value
			case s.Key == "vcs.modified" && s.Value == "true":
				name += withChanges
			}
		}
	}
	return name
}

// write atomically replaces a file with the summary.
func (s *summary) write(file string) error {
	text, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		return err
	}
	return outfile.Replace(file, append(text, '\n'))
}

// printProbes prints how often each probe was reached, and how often each pair of activities overlapped.
func (s *summary) printProbes(out io.Writer) {
	fmt.Fprintf(out, "%-76s %8s %10s\n", "probe", "runs", "hits")
	for _, m := range s.Probes {
		if m.Runs > 0 {
			fmt.Fprintf(out, "%-76s %8d %10d\n", m.Name, m.Runs, m.Times)
		} else {
			fmt.Fprintf(out, "%-76s %8s\n", m.Name, "never")
		}
	}
	s.printOverlaps(out)
}

// print prints the excuses, failures and totals. The failures come late, so that they stay on the screen.
func (s *summary) print(out io.Writer) {
	s.printExcuses(out)
	if len(s.Unknown) > 0 {
		fmt.Fprintf(out, "%d seeds had inconclusive searches:\n  %s\n", len(s.Unknown), strings.Join(s.Unknown, "\n  "))
	}
	s.printGroups(out)
	s.printTotals(out)
}

func (s *summary) printTotals(out io.Writer) {
	reached := 0
	faults := 0
	for _, p := range s.Probes {
		reached += min(p.Runs, 1)
		if strings.HasPrefix(p.Name, "fault: ") {
			faults += p.Times
		}
	}

	fmt.Fprintf(out, "seeds:     %d, starting at %d (commit %s, %s)\n", s.Seeds, s.Start, s.Commit, s.Go)
	fmt.Fprintf(out, "simulated: %s in %s; %d operations, %d commands, %d events\n", s.Virtual, s.Took, s.Operations, s.Commands, s.Events)
	fmt.Fprintf(out, "faults:    %d injected; %.1f per seed, %.1f per 1,000 operations\n", faults,
		float64(faults)/float64(max(1, s.Seeds)), 10*s.percent(faults))
	fmt.Fprintf(out, "rerun:     %d in another process and %d on the other store, to compare trace hashes\n", s.Again, s.OtherStore)
	s.printAvailability(out)
	fmt.Fprintf(out, "searches:  %d for a linearization, %d without a verdict\n", s.Searches, s.Inconclusive)
	fmt.Fprintf(out, "probes:    %d of %d reached\n", reached, len(s.Probes))
	s.printOverlapCount(out)
	fmt.Fprintf(out, "%d passed, %d failed\n", s.Passed, s.Failed)

	if s.Recorded > 0 {
		fmt.Fprintf(out, "recorded:  %d of the failed seeds have only harmless findings, and do not fail the sweep\n", s.Recorded)
	}

	if s.tooManyInconclusive() {
		fmt.Fprintf(out, "FAIL: %d seeds had inconclusive searches; --max-inconclusive allows %d\n", len(s.Unknown), s.MaxInconclusiveSeeds)
	}
	if len(s.OutOfBand) > 0 {
		fmt.Fprintf(out, "%d rates are outside their bands (see \"Excuses\" in docs/internals/simulation.md):\n  %s\n", len(s.OutOfBand),
			strings.Join(s.OutOfBand, "\n  "))
	}
	if len(s.NotReached) > 0 {
		fmt.Fprintf(out, "%d expected probes were never reached:\n", len(s.NotReached))
		for _, name := range s.NotReached {
			fmt.Fprintf(out, "  %s\n", name)
		}
	}
	if s.Gate != nil {
		s.Gate.print(out)
	}
}

// writeHashes writes the trace hash of every seed, a line each, so that sweeps of two machines or builds can be compared.
func (t *tally) writeHashes(name string) error {
	var b bytes.Buffer
	for _, seed := range slices.Sorted(maps.Keys(t.latest)) {
		fmt.Fprintf(&b, "%d %016x\n", seed, t.latest[seed].hash)
	}
	return os.WriteFile(name, b.Bytes(), 0o644)
}
