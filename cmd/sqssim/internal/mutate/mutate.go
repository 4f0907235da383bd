// Package mutate implements "sqssim mutants". It builds one binary with mutants from the catalog (sim/mutants) or automatic ones
// (sim/mutants/auto), and searches for a seed that catches each.
package mutate

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/sim/mutants"
	"sqsd/sim/mutants/auto"
	"sqsd/sim/world"
)

// mutant is a deliberate bug from either source. A catalog mutant's site has no position.
type mutant struct {
	auto.Site
	class     string   // a seed that catches one mutant is promising for the others of its class
	headlines []string // the guarantees whose violation is a catch; nil accepts any failure
	profile   world.Profile
	recorded  uint64 // the seed that last caught it, or 0
	plan      string // the text of its plan file, or ""
}

// campaign is one execution of the command.
type campaign struct {
	options
	output   io.Writer
	execute  func(ctx context.Context, program string, j runner.Job, cpu time.Duration) (runner.Outcome, error)
	saveSeed func(mutant string, seed uint64) error

	root, dir string // the module, and a temporary directory for binaries
	selected  []mutant
	available int // the number of mutants before selection
	overlay   map[string]string

	baselines sync.Map // runner.Job to the function that returns its outcome

	mu       sync.Mutex // needed only by the tasks of each; otherwise only the main goroutine uses these fields
	known    seedIndex
	passing  int      // seeds that are known to pass without a mutant
	leftOut  []string // seeds and tests that fail without a mutant
	finished []*search
	progress runner.Progress
}

// Run tests the mutants that the arguments select, and reports whether the simulator has passed.
func Run(args []string) (ok bool, err error) {
	began := time.Now()
	c := &campaign{output: os.Stdout, execute: runner.RunLimited, progress: runner.NewProgress(os.Stderr)}
	if err := c.parse(args); err != nil {
		return false, err
	}
	if err := c.load(); err != nil {
		return false, err
	}

	if c.list {
		for _, m := range slices.SortedFunc(slices.Values(c.selected), byPosition) {
			fmt.Fprintln(c.output, m.Site)
		}
		return true, nil
	}

	c.printf("testing %d of %d mutants\n", len(c.selected), c.available)
	if err := c.writeSummary(); err != nil || len(c.selected) == 0 {
		return true, err
	}

	err = c.withBinaries(func(ctx context.Context) (err error) {
		built := time.Since(began)
		ok, err = c.test(ctx)
		c.printf("total time: %v, including %v to build\n", time.Since(began).Round(time.Second), built.Round(time.Second))
		return err
	})
	return ok, err
}

func (c *campaign) load() (err error) {
	if c.root, err = mutants.SourceRoot(); err != nil {
		return err
	}
	if c.automatic() {
		return c.loadAutomatic()
	}
	return c.loadCatalog()
}

// test searches for all mutants and prints the report.
func (c *campaign) test(ctx context.Context) (ok bool, err error) {
	c.known = seedIndex{}
	if c.automatic() { // They have no recorded seeds and few runs each, so it pays to know which seeds reach them.
		err = c.sweepBaselines(ctx)
	}
	if err == nil {
		c.printHeader()
		err = c.searchAll(ctx)
	}
	if err == nil && c.unitTests {
		err = c.runUnitTests(ctx)
	}

	c.printVerdicts()
	// Automatic survivors need a reader's judgment, so they do not fail the command.
	return (c.printTotals() || c.automatic()) && len(c.leftOut) == 0, err
}
