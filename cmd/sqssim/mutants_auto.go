package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"sqsd/sim"
	"sqsd/sim/mutants"
	"sqsd/sim/mutants/auto"
)

const (
	baselineSeeds    = 200
	baselineProfiles = "default,default,default,moves,corruption,placement,recovery" // as in "make sim"
	// unchangedRuns is the number of runs after which a mutant that has changed no trace is given up, whatever --runs allows.
	unchangedRuns = 20
)

// autoTest holds the settings and the state of automatic mutation.
type autoTest struct {
	only, packages, since string
	sample, runs          uint
	sampleSeed, seeds     uint64
	profiles              []sim.Profile
	workers               int
	list, unitTests       bool
	summaryFile           string

	root, dir string // the module, and a temporary directory for binaries
	overlay   map[string]string
	output    io.Writer

	mu       sync.Mutex
	baseline []baselineRun
	summary  autoSummary
	progress progress
}

func (a *autoTest) flagsFor(flags *flag.FlagSet) {
	flags.UintVar(&a.sample, "sample", 0, "automatic mutants: test a random sample of this `size`")
	flags.Uint64Var(&a.sampleSeed, "sample-seed", 1, "automatic mutants: `seed` of the sample")
	flags.StringVar(&a.packages, "package", "", "automatic mutants: mutate this comma-separated `list` of packages, such as node/queue")
	flags.StringVar(&a.since, "since", "", "automatic mutants: mutate the lines changed since this `commit`, including uncommitted changes")
	flags.BoolVar(&a.list, "list", false, "automatic mutants: print the selection without testing it")
	flags.UintVar(&a.runs, "runs", unchangedRuns, "automatic mutants: maximum `number` of runs for a mutant that changes traces")
	flags.BoolVar(&a.unitTests, "unit-tests", false, "automatic mutants: run the package's short tests on those that the simulator misses")
	flags.StringVar(&a.summaryFile, "summary", "", "automatic mutants: write the results as JSON to this `file`, after each mutant")
}

// configure reports whether the flags select automatic mutants, and takes the settings that they share with the catalog.
func (a *autoTest) configure(flags *flag.FlagSet, h *mutationTest, only string) (selected bool, err error) {
	a.only, a.seeds, a.profiles, a.workers, a.output = only, baselineSeeds, h.profiles, h.workers, h.output
	selected = a.sample > 0 || a.packages != "" || a.since != "" || a.list || auto.IsID(only)
	if a.profiles == nil {
		a.profiles, err = parseProfiles(baselineProfiles)
	}
	own := flag.NewFlagSet("", flag.ContinueOnError)
	new(autoTest).flagsFor(own)
	flags.Visit(func(f *flag.Flag) {
		switch isOwn := own.Lookup(f.Name) != nil; {
		case f.Name == "seeds":
			a.seeds = h.seeds
		case isOwn && !selected:
			err = fmt.Errorf("--%s needs automatic mutants: select some with --sample, --package, --since or --only ID", f.Name)
		case !isOwn && selected && !slices.Contains([]string{"only", "profiles", "workers"}, f.Name):
			err = fmt.Errorf("--%s applies only to catalog mutants", f.Name)
		}
	})
	if selected && (a.seeds < 1 || a.runs < 1 || a.workers < 1) {
		err = errors.New("--seeds, --runs and --workers must be at least 1")
	}
	return selected, err
}

// selectSites returns the sites that pass all filters, in random order, so that an interrupted test is a sample too.
func (a *autoTest) selectSites() ([]auto.Site, error) {
	dirs, err := auto.Packages(a.root)
	if err != nil {
		return nil, err
	}
	if all := dirs; a.packages != "" {
		dirs = strings.Split(a.packages, ",")
		for i, name := range dirs {
			if dirs[i] = strings.TrimPrefix(path.Clean(name), "sqsd/"); !slices.Contains(all, dirs[i]) {
				return nil, fmt.Errorf("cannot mutate package %q: want one of %s", name, strings.Join(all, ", "))
			}
		}
	}
	slices.Sort(dirs)
	sites, err := auto.Find(a.root, slices.Compact(dirs))
	if err == nil && a.only != "" {
		sites, err = sitesByID(sites, strings.Split(a.only, ","))
	}
	if err == nil && a.since != "" {
		sites, err = auto.ChangedSince(a.root, a.since, sites)
	}
	auto.Shuffle(sites, a.sampleSeed)
	if a.summary.Sites = len(sites); a.sample > 0 {
		sites = sites[:min(a.sample, uint(len(sites)))]
	}
	a.summary.Selected = len(sites)
	return sites, err
}

// sitesByID only warns if some IDs are unknown: a list of survivors outlives the code that it proves redundant.
func sitesByID(sites []auto.Site, ids []string) ([]auto.Site, error) {
	sites = slices.DeleteFunc(sites, func(s auto.Site) bool { return !slices.Contains(ids, s.ID) })
	if len(sites) == 0 {
		return nil, fmt.Errorf(`unknown mutant %q: want an ID from "sqssim mutants --list"`, ids[0])
	}
	for _, id := range ids {
		if !slices.ContainsFunc(sites, func(s auto.Site) bool { return s.ID == id }) {
			fmt.Fprintf(os.Stderr, "skipping unknown mutant %q\n", id)
		}
	}
	return sites, nil
}

func byPosition(a, b auto.Site) int {
	return cmp.Or(cmp.Compare(a.File, b.File), a.Line-b.Line, cmp.Compare(a.ID, b.ID))
}

// run tests the selected mutants. Survivors need a reader's judgment, so only a failure of the unmutated code fails the command.
func (a *autoTest) run() (ok bool, err error) {
	began := time.Now()
	if a.root, err = mutants.SourceRoot(); err != nil {
		return false, err
	}
	sites, err := a.selectSites()
	if err != nil {
		return false, err
	}
	if len(sites) == 0 && a.since != "" {
		fmt.Fprintf(os.Stderr, "no line that changed since %s has a mutant: only simulated code in node/ is mutated\n", a.since)
	}
	if a.list {
		for _, s := range slices.SortedFunc(slices.Values(sites), byPosition) {
			fmt.Fprintln(a.output, s)
		}
		return true, nil
	}
	fmt.Fprintf(a.output, "testing %d of %d automatic mutants\n", len(sites), a.summary.Sites)
	if err := a.writeSummary(); err != nil || len(sites) == 0 {
		return true, err
	}
	if a.dir, err = os.MkdirTemp("", "sqssim-mutants-"); err != nil {
		return false, err
	}
	defer os.RemoveAll(a.dir)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	a.progress, a.overlay = newProgress(os.Stderr), auto.Instrument(a.root, sites)
	a.progress.show("building")
	if err := mutants.Build(a.root, "./cmd/sqssim", filepath.Join(a.dir, unmutatedName), a.overlay); err != nil {
		return false, err
	}
	if err = a.sweepBaseline(ctx); err == nil {
		err = a.each(ctx, "mutants", len(sites), func(_, i int) error { return a.simulate(ctx, sites[i]) })
	}
	if err == nil && a.unitTests {
		err = a.runUnitTests(ctx)
	}
	a.summary.print(a.output)
	fmt.Fprintf(a.output, "total time: %v\n", time.Since(began).Round(time.Second))
	return len(a.summary.BaselineFailures) == 0, err
}

// each runs n tasks on the workers and shows their progress. It stops at the first error.
func (a *autoTest) each(ctx context.Context, what string, n int, task func(worker, i int) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var next atomic.Int64
	var all sync.WaitGroup
	began, done := time.Now(), 0
	for worker := range a.workers {
		all.Go(func() {
			for i := int(next.Add(1)) - 1; i < n && ctx.Err() == nil; i = int(next.Add(1)) - 1 {
				if err := task(worker, i); err != nil {
					cancel(err)
				}
				a.mu.Lock()
				done++
				left := time.Since(began) / time.Duration(done) * time.Duration(n-done)
				a.progress.show("%s: %d of %d, about %v left", what, done, n, left.Round(time.Second))
				a.mu.Unlock()
			}
		})
	}
	all.Wait()
	a.progress.end()
	return context.Cause(ctx)
}
