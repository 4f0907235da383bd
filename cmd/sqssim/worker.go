package main

import (
	"encoding/json"
	"io"
	"time"

	"sqsd/model"
	"sqsd/sim"
	"sqsd/sim/mutants"
	"sqsd/sim/mutants/auto/toggle"
)

// workerCommand starts a worker, which reads jobs as JSON lines and writes their results.
const workerCommand = "worker"

// job is one run.
type job struct {
	Seed    uint64
	Profile sim.Profile
	Pebble  bool
	// Plan is the text of a plan to run instead of a seed.
	Plan string
	// WantPlan asks for the plan of a run that fails.
	WantPlan bool
	// Limit is the wall time after which the run counts as hung; 0 is runLimit.
	Limit time.Duration
	// Other runs the job in a process with different values of GOMAXPROCS and GOGC.
	Other bool
}

// result is a worker's report of a run.
type result struct {
	Seed         uint64
	Hash         uint64
	Violation    *model.Violation // nil if it passes
	Plan         string           // with a comment that says how it fails
	BadPlan      string           // why the job's plan was rejected
	Searches     int
	Inconclusive int
	Judged       int
	Excused      int
	Excuses      map[sim.Excuse]sim.ExcuseCount
	Failover     *sim.Failover
	Probes       map[string]int
	Virtual      time.Duration
	Events       int
	Operations   int
	Commands     int
	Mutated      bool // whether the run executed mutated code
	// Hits counts, by ID, the executions that an automatic mutant would change.
	Hits   map[string]int
	Visits map[string]int64 // see mutants.TakeVisits
}

// work runs jobs until there are no more.
func work(in io.Reader, out io.Writer) error {
	jobs, results := json.NewDecoder(in), json.NewEncoder(out)
	for {
		var j job
		if err := jobs.Decode(&j); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		plan, err := j.plan()
		if err != nil {
			if err := results.Encode(result{BadPlan: err.Error()}); err != nil {
				return err
			}
			continue
		}
		hits := toggle.Count()
		report := sim.Run(plan, sim.Options{Pebble: j.Pebble})
		r := result{
			Seed: plan.Seed, Hash: report.Hash, Probes: report.Probes, Virtual: report.Virtual,
			Violation: report.Violation, Events: report.Events, Operations: report.Operations, Commands: report.Commands,
			Excuses: report.Excuses, Failover: report.Failover,
			Searches: report.Searches, Inconclusive: report.Inconclusive, Judged: report.Judged, Excused: report.Excused,
			Mutated: mutants.Reached.Swap(false), Visits: mutants.TakeVisits(),
		}
		r.Hits = hits()
		if report.Violation != nil && j.WantPlan {
			r.Plan = report.Plan.ShortText(comment(report))
		}
		if err := results.Encode(r); err != nil {
			return err
		}
	}
}

func (j *job) plan() (sim.Plan, error) {
	if j.Plan != "" {
		return sim.ParsePlan(j.Plan)
	}
	return sim.NewPlan(j.Seed, j.Profile), nil
}
