package mutate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/sim/mutants"
	"sqsd/sim/mutants/auto/toggle"
)

// testRun is one execution of a test binary.
type testRun struct {
	name    string
	output  string // only without a mutant
	cpu     time.Duration
	failure error
}

type unitResult struct {
	Runs   int    `json:"runs"`
	Failed string `json:"failed,omitempty"` // the name of a test
}

// testBinary is the instrumented tests of the package in dir.
type testBinary struct{ program, dir string }

// runUnitTests tries the tests of their own packages on the mutants that the simulator has missed.
func (c *campaign) runUnitTests(ctx context.Context) error {
	missed := map[string][]*search{}
	for _, r := range c.finished {
		if r.Catch == nil {
			missed[r.Package()] = append(missed[r.Package()], r)
		}
	}

	for _, dir := range slices.Sorted(maps.Keys(missed)) {
		b := testBinary{filepath.Join(c.dir, dir+".test"), filepath.Join(c.root, dir)}
		tests, err := c.baselineTests(ctx, b, dir)
		if err != nil {
			return err
		}

		err = c.each(ctx, "unit tests of mutants in "+dir, len(missed[dir]), func(i int) error {
			r := missed[dir][i]
			result, err := b.try(ctx, tests, r.ID)
			if err != nil {
				return err
			}
			return c.update(func() { r.UnitTests = &result })
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// baselineTests builds a package's tests and runs each alone, to learn which sites it hits. It returns those that pass, cheapest first.
func (c *campaign) baselineTests(ctx context.Context, b testBinary, dir string) (tests []testRun, err error) {
	if err := mutants.BuildTests(c.root, "./"+dir, b.program, c.overlay); err != nil {
		return nil, err
	}

	names, err := exec.Command(b.program, "-test.list=^(Test|Fuzz|Example)").Output()
	if errors.Is(err, fs.ErrNotExist) { // The package has no tests.
		return nil, nil
	} else if err != nil {
		return nil, fmt.Errorf("listing the tests of %s: %w", dir, err)
	}

	list := strings.Fields(string(names))
	err = c.each(ctx, "baseline tests of "+dir, len(list), func(i int) error {
		t, err := b.run(ctx, list[i], unmutatedName, runner.RunLimit)
		if err != nil {
			return err
		}
		if t.failure != nil {
			return c.update(func() { c.leaveOut(fmt.Sprintf("go test -short ./%s -run %s: %v", dir, t.name, t.failure)) })
		}
		return c.update(func() { tests = append(tests, t) })
	})

	slices.SortFunc(tests, func(x, y testRun) int { return cmp.Compare(x.cpu, y.cpu) })
	return tests, err
}

// try runs the tests that reach a mutant until one fails.
func (b testBinary) try(ctx context.Context, tests []testRun, id string) (r unitResult, err error) {
	for _, baseline := range tests {
		if !strings.Contains(baseline.output, toggle.HitMarker+" "+id+"\n") {
			continue
		}
		r.Runs++
		if t, err := b.run(ctx, baseline.name, id, cpuLimit(baseline.cpu)); err != nil || t.failure != nil {
			r.Failed = t.name
			return r, err
		}
	}
	return r, nil
}

func (b testBinary) run(ctx context.Context, test, mutant string, limit time.Duration) (testRun, error) {
	command := exec.Command(b.program, "-test.short", "-test.failfast", "-test.run=^"+test+"$")
	command.Args[0] = mutant
	command.Dir = b.dir
	// Property tests must draw the baseline's inputs, and must neither shrink a failure nor save it in the source tree.
	command.Env = append(os.Environ(), "RAPID_SEED=1", "RAPID_SHRINKTIME=0s", "RAPID_NOFAILFILE=true", "GOGC=400")
	var output strings.Builder
	if mutant == unmutatedName {
		command.Env = append(command.Env, toggle.HitMarker+"=1")
		command.Stderr = &output
	}

	failure, err := runner.ExecLimited(ctx, command, limit)
	if err != nil {
		return testRun{}, err
	}
	return testRun{test, output.String(), command.ProcessState.UserTime() + command.ProcessState.SystemTime(), failure}, nil
}
