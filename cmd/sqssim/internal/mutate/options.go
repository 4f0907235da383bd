package mutate

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"runtime"
	"strings"
	"time"

	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/sim/mutants"
	"sqsd/sim/mutants/auto"
	"sqsd/sim/world"
)

// options are the flags of "sqssim mutants".
type options struct {
	only, packages, since string
	sample                uint
	sampleSeed            uint64

	seeds, runs, equivalentAfter, median uint64
	profiles                             []world.Profile // overrides each mutant's own profile
	workers                              int

	list, unitTests, record, shrink bool
	budget                          time.Duration
	out, explain, summaryFile       string
}

// automaticDefaults are the flags that have another default for automatic mutants. The profiles are those of "make sim".
var automaticDefaults = map[string]string{
	"seeds": "200", "runs": "20", "equivalent-after": "20", "profiles": "default,default,default,moves,corruption,placement,recovery",
}

// automatic reports whether the options select automatic mutants instead of the catalog.
func (o *options) automatic() bool {
	return o.sample > 0 || o.packages != "" || o.since != "" || o.list || auto.IsID(o.only)
}

func (o *options) flags() *flag.FlagSet {
	flags := flag.NewFlagSet("mutants", flag.ExitOnError)
	flags.StringVar(&o.only, "only", "",
		"comma-separated `list` of mutant names, classes or automatic IDs; own selects all unnumbered mutants (default: the whole catalog)")
	flags.Uint64Var(&o.seeds, "seeds", 2000, "choose among this many seeds")
	flags.Uint64Var(&o.runs, "runs", 0, "maximum `number` of runs for a mutant: as many as --seeds, but fewer for automatic mutants")
	flags.Func("profiles", "comma-separated `list` of profiles, as for sweep (default: each mutant's own)", func(list string) (err error) {
		o.profiles, err = runner.ParseProfiles(list)
		return err
	})
	flags.Uint64Var(&o.equivalentAfter, "equivalent-after", 200,
		"give up on a mutant whose code ran in this many seeds without changing a trace hash (more if it has a recorded seed); 0 disables")
	flags.IntVar(&o.workers, "workers", runtime.NumCPU(), "number of parallel runs")
	flags.BoolVar(&o.shrink, "shrink", false, "shrink the plan that caught each mutant")
	flags.DurationVar(&o.budget, "budget", time.Minute, "time limit for shrinking each plan")
	flags.StringVar(&o.out, "out", "", "write the shrunk plans to this `directory`")
	flags.StringVar(&o.explain, "explain", "", "write a failure page for each caught mutant to this `directory`")
	flags.StringVar(&o.summaryFile, "summary", "", "write the results as JSON to this `file`, after each mutant")

	flags.BoolVar(&o.record, "record", false, "catalog mutants: write each catching seed to "+mutants.SeedsFile)
	flags.Uint64Var(&o.median, "median", 100, "catalog mutants: half of them must be caught within this many runs")
	flags.UintVar(&o.sample, "sample", 0, "automatic mutants: test a random sample of this `size`")
	flags.Uint64Var(&o.sampleSeed, "sample-seed", 1, "automatic mutants: `seed` of the sample")
	flags.StringVar(&o.packages, "package", "", "automatic mutants: mutate this comma-separated `list` of packages, such as node/queue")
	flags.StringVar(&o.since, "since", "", "automatic mutants: mutate the lines changed since this `commit`, including uncommitted changes")
	flags.BoolVar(&o.list, "list", false, "automatic mutants: print the selection without testing it")
	flags.BoolVar(&o.unitTests, "unit-tests", false, "automatic mutants: run the package's short tests on those that the simulator misses")

	for name, value := range automaticDefaults {
		if f := flags.Lookup(name); f.DefValue == "0" { // the help shows no other default
			f.Usage += " (default " + value + ")"
		} else {
			f.Usage += "; for automatic mutants " + value
		}
	}
	return flags
}

func (o *options) parse(args []string) (err error) {
	flags := o.flags()
	given := map[string]bool{}
	if err := runner.ParseFlags(flags, args); err != nil {
		return err
	}

	flags.Visit(func(f *flag.Flag) {
		given[f.Name] = true
		switch {
		case strings.HasPrefix(f.Usage, "automatic mutants:") && !o.automatic():
			err = fmt.Errorf("--%s needs automatic mutants: select some with --sample, --package, --since or --only ID", f.Name)
		case strings.HasPrefix(f.Usage, "catalog mutants:") && o.automatic():
			err = fmt.Errorf("--%s applies only to catalog mutants", f.Name)
		}
	})

	for name, value := range automaticDefaults {
		if o.automatic() && !given[name] {
			err = cmp.Or(err, flags.Set(name, value))
		}
	}

	switch {
	case err != nil:
		return err
	case o.seeds < 1 || (given["runs"] && o.runs < 1) || o.workers < 1:
		return errors.New("--seeds, --runs and --workers must be at least 1")
	case o.record && o.profiles != nil:
		return errors.New("--record cannot be combined with --profiles: recorded seeds belong to each mutant's own profile")
	}
	return nil
}
