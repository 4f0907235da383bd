package runner

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"time"

	"sqsd/model"
	"sqsd/sim/explain"
	"sqsd/sim/mutants"
	"sqsd/sim/mutants/auto/toggle"
	"sqsd/sim/world"
)

// WorkerCommand starts a worker, which reads jobs as JSON lines and writes their results. "sweep --base" uses the workers of other
// commits, so the fields of Job and Result keep their names and types.
const WorkerCommand = "worker"

// Job is one run.
type Job struct {
	Seed    uint64
	Profile world.Profile
	Pebble  bool
	// Plan is the text of a plan to run instead of a seed.
	Plan string
	// WantPlan asks for the plan of a run that fails.
	WantPlan bool
	// Limit is the wall time after which the run counts as hung; 0 is RunLimit.
	Limit time.Duration
	// Other runs the job in a process with different values of GOMAXPROCS and GOGC, and records it as a replay does.
	Other bool
	// Alone means that the process runs no further job.
	Alone bool
}

// Result is a worker's report of a run.
type Result struct {
	Seed         uint64
	Hash         uint64
	Violation    *model.Violation // nil if the run passed
	Plan         string           // includes a comment that describes the failure
	FailedAt     time.Duration
	BadPlan      string // why the job's plan was rejected
	Searches     int
	Inconclusive int
	Judged       int
	Excused      int
	Excuses      map[world.Excuse]world.ExcuseCount
	Failover     *world.Failover
	Probes       map[string]int
	Virtual      time.Duration
	Events       int
	Operations   int
	Commands     int
	// Hits counts, by mutant, the executions of the code that it changes.
	Hits map[string]int
	// Also has the violations after the headline.
	Also []*model.Violation
}

// Work runs jobs until the end of its input.
func Work(in io.Reader, out io.Writer) error {
	jobs := json.NewDecoder(in)
	results := json.NewEncoder(out)
	for {
		var j Job
		if err := jobs.Decode(&j); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}

		plan, err := j.LoadPlan()
		if err != nil {
			if err := results.Encode(Result{BadPlan: err.Error()}); err != nil {
				return err
			}
			continue
		}

		if !j.Other && !j.Alone {
			tuneHeap()
		}
		hits := toggle.Count()
		options := world.Options{Pebble: j.Pebble}
		if j.Other {
			new(explain.Recording).Watch(&options)
		}
		report := world.Run(plan, options)

		r := Result{
			Seed: plan.Seed, Hash: report.Hash, Probes: report.Probes, Virtual: report.Virtual,
			Violation: report.Violation, Events: report.Events, Operations: report.Operations, Commands: report.Commands,
			Excuses: report.Excuses, Failover: report.Failover, FailedAt: report.FailedAt,
			Searches: report.Searches, Inconclusive: report.Inconclusive, Judged: report.Judged, Excused: report.Excused,
			Hits: addCatalogHits(hits()), Also: append([]*model.Violation{}, report.Also...),
		}
		if report.Violation != nil && j.WantPlan {
			r.Plan = report.Plan.ShortText(Comment(report))
		}
		if err := results.Encode(r); err != nil {
			return err
		}
	}
}

// addCatalogHits moves the counters of the catalog's mutants into hits.
func addCatalogHits(hits map[string]int) map[string]int {
	for name, n := range mutants.TakeVisits() {
		hits[name] = int(n)
	}
	if mutants.Reached.Swap(false) {
		hits[filepath.Base(os.Args[0])]++
	}
	return hits
}

// LoadPlan parses the job's plan, or draws it from the seed.
func (j *Job) LoadPlan() (world.Plan, error) {
	if j.Plan != "" {
		return world.ParsePlan(j.Plan)
	}
	return world.NewPlan(j.Seed, j.Profile), nil
}
