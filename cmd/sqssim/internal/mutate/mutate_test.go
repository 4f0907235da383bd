package mutate

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/model"
	"sqsd/sim/mutants/auto"
	"sqsd/sim/world"
)

// fakeBinary scripts the runs of one binary, by seed.
type fakeBinary struct {
	fails, failsOtherwise, changes, dies, loops []uint64
	reachedEvery                                uint64                        // 0 means every seed
	hits                                        func(seed int) map[string]int // the hit counts of other mutants
}

func (b fakeBinary) run(name string, j runner.Job) runner.Outcome {
	r := runner.Result{Hash: j.Seed, Hits: map[string]int{}}
	if b.hits != nil {
		r.Hits = b.hits(int(j.Seed))
	} else if name == unmutatedName {
		r.Hits = map[string]int{"a": 1, "b": 1}
	}
	if j.Seed%max(b.reachedEvery, 1) == 0 {
		r.Hits[name] = 1
	}
	switch {
	case slices.Contains(b.dies, j.Seed):
		return runner.Outcome{Job: j, Err: runner.ErrDied}
	case slices.Contains(b.loops, j.Seed):
		return runner.Outcome{Job: j, Err: runner.ErrOverLimit}
	case slices.Contains(b.changes, j.Seed):
		r.Hash++
	case slices.Contains(b.fails, j.Seed):
		r.Violation = &model.Violation{Guarantee: model.Durable, Check: model.ByReplay}
	case slices.Contains(b.failsOtherwise, j.Seed):
		r.Violation = &model.Violation{Guarantee: model.Live, Check: model.ByMonitor}
	}
	return runner.Outcome{Job: j, Result: r}
}

func seeds(list ...uint64) []uint64 { return list }

func upTo(last uint64) (list []uint64) {
	for i := range last {
		list = append(list, i+1)
	}
	return list
}

// fakeCampaign selects a mutant for each binary, in the order of their names. Catalog mutants expect G1.
func fakeCampaign(t *testing.T, flags string, binaries map[string]fakeBinary) *campaign {
	c := &campaign{output: &strings.Builder{}}
	if err := c.parse(strings.Fields("--workers 2 --seeds 300 " + flags)); err != nil {
		t.Fatal(err)
	}
	for _, name := range slices.Sorted(maps.Keys(binaries)) {
		m := mutant{Site: auto.Site{ID: name}, profile: world.Default}
		if !c.automatic() {
			m.headlines = []string{"G13", "G1"}
		}
		if name != unmutatedName {
			c.selected = append(c.selected, m)
		}
	}
	c.execute = func(_ context.Context, program string, j runner.Job, _ time.Duration) (runner.Outcome, error) {
		return binaries[filepath.Base(program)].run(filepath.Base(program), j), nil
	}
	return c
}

// delay makes each run of a mutant take some time, in a synctest bubble.
func (c *campaign) delay(of func(seed uint64) time.Duration) {
	execute := c.execute
	c.execute = func(ctx context.Context, program string, j runner.Job, cpu time.Duration) (runner.Outcome, error) {
		if filepath.Base(program) != unmutatedName {
			select {
			case <-time.After(of(j.Seed)):
			case <-ctx.Done():
			}
		}
		return execute(ctx, program, j, cpu)
	}
}

func (c *campaign) expect(t *testing.T, passes bool, texts ...string) {
	t.Helper()
	if ok, err := c.test(t.Context()); ok != passes || err != nil {
		t.Errorf("got %t, %v; want %t:\n%s", ok, err, passes, c.output)
	}
	for _, want := range texts {
		if !strings.Contains(fmt.Sprint(c.output), want) {
			t.Errorf("the report lacks %q:\n%s", want, c.output)
		}
	}
}

func TestVerdictsOnCatalogMutants(t *testing.T) {
	failsAt := func(list ...uint64) fakeBinary { return fakeBinary{fails: list} }
	misleads := func(other []uint64, fails ...uint64) fakeBinary {
		return fakeBinary{failsOtherwise: other, fails: fails}
	}
	for name, test := range map[string]struct {
		mutant, unmutated fakeBinary
		flags             string
		recorded          uint64
		plan              string
		passes            bool
		want              string
	}{
		"no effect":            {mutant: failsAt(90), want: "NO TRACE CHANGED"},
		"effect has ceased":    {recorded: 2, want: "NO TRACE CHANGED"},
		"no equivalence":       {mutant: failsAt(90), flags: "--equivalent-after 0", passes: true},
		"never reached":        {mutant: fakeBinary{reachedEvery: 5000}, want: "ran in 0 of 300 runs"},
		"rarely reached":       {mutant: fakeBinary{reachedEvery: 10, fails: seeds(90)}, passes: true, want: "median 90,"},
		"known to be rare":     {mutant: failsAt(90), recorded: 30, passes: true, want: "median 90,"},
		"changes one hash":     {mutant: fakeBinary{changes: seeds(10)}, want: "ran in 300 of 300 runs, and changed 1 "},
		"crashes a worker":     {mutant: fakeBinary{dies: seeds(3)}, want: "WRONG HEADLINE"},
		"fails unmutated":      {mutant: failsAt(3, 5), unmutated: failsAt(3), want: "median 5,"},
		"crashes unmutated":    {mutant: failsAt(3), unmutated: fakeBinary{dies: seeds(3)}, want: "FAIL without a mutant"},
		"valid hint":           {mutant: failsAt(3, 7), recorded: 7, passes: true, want: "median 1,"},
		"stale hint":           {mutant: failsAt(3), recorded: 7, passes: true, want: "--record updates"},
		"hint above --seeds":   {mutant: failsAt(301), recorded: 301, want: "SURVIVED"},
		"valid plan":           {mutant: failsAt(0, 7), recorded: 7, plan: "p", passes: true, want: "--plan sim/mutants/plans/a.plan --mutant a"},
		"stale plan":           {mutant: failsAt(3), recorded: 3, plan: "p", want: "a.plan no longer catches it"},
		"misleading plan":      {mutant: misleads(seeds(0), 3), plan: "p", want: "WRONG HEADLINE"},
		"plan fails unmutated": {mutant: failsAt(0, 3), unmutated: failsAt(0), plan: "p", want: "left out: go run ./cmd/sqssim replay --plan"},
		"plan and --profiles":  {mutant: failsAt(0, 3), plan: "p", flags: "--profiles lite", passes: true, want: "median 3,"},
		"median missed":        {mutant: failsAt(200), recorded: 20, want: "exceeds --median"},
		"headline comes later": {mutant: misleads(seeds(3), 50), passes: true, want: "at seed 3, want G13 or G1: G10 violated"},
		"headline is too late": {mutant: misleads(seeds(3, 100), 204), want: "caught 0 of 1 in 203 runs"},
		"headline is too rare": {mutant: misleads(upTo(10), 11), want: "caught 0 of 1 in 10 runs"},
	} {
		t.Run(name, func(t *testing.T) {
			c := fakeCampaign(t, "--equivalent-after 10 "+test.flags, map[string]fakeBinary{"a": test.mutant, unmutatedName: test.unmutated})
			c.selected[0].recorded, c.selected[0].plan = test.recorded, test.plan
			c.expect(t, test.passes, test.want)
		})
	}
}

func TestVerdictsOnAutomaticMutants(t *testing.T) {
	c := fakeCampaign(t, "--sample 7 --seeds 40 --runs 25", map[string]fakeBinary{
		"dead": {}, "rare": {}, "same": {}, "harmless": {changes: upTo(40)},
		"fails": {fails: upTo(40)}, "loops": {loops: upTo(40)}, "dies": {dies: upTo(40)},
		unmutatedName: {hits: func(n int) map[string]int {
			return map[string]int{"rare": n / 38, "same": n, "harmless": n, "fails": n, "loops": n, "dies": n}
		}},
	})
	c.summaryFile = filepath.Join(t.TempDir(), "summary.json")
	c.expect(t, true, "caught 3 of 7")
	file, err := os.ReadFile(c.summaryFile)
	var compact bytes.Buffer
	if err := cmp.Or(err, json.Compact(&compact, file)); err != nil {
		t.Fatal(err)
	}
	const row = `{"verdict":%q,"id":%q,"file":"","line":0,"change":"","reachingSeeds":%d,"runs":%d,"changedTraces":%d`
	const catch = row + `,"catch":{"seed":40,"profile":"placement","guarantee":%q,"headline":` // the seed with the most hits
	for _, want := range []string{
		`{"sites":0,"selected":7,"sampleSeed":1,"baselineSeeds":40,"counts":{"caught by the simulator":3,`,
		fmt.Sprintf(row, "not reached", "dead", 0, 0, 0),
		fmt.Sprintf(row, "no trace changed", "rare", 3, 3, 0),
		fmt.Sprintf(row, "no trace changed", "same", 40, 20, 0),
		fmt.Sprintf(row, "survived", "harmless", 40, 25, 25),
		fmt.Sprintf(catch, caught, "fails", 40, 1, 1, "G1"),
		fmt.Sprintf(catch, caught, "loops", 40, 1, 1, "limit"),
		fmt.Sprintf(catch, caught, "dies", 40, 1, 1, "crash"),
	} {
		if !strings.Contains(compact.String(), want) {
			t.Errorf("the summary lacks %s:\n%s", want, &compact)
		}
	}
}

func TestCampaignEndsIfEverySeedFailsUnmutated(t *testing.T) {
	broken := fakeBinary{fails: upTo(300)}
	for _, flags := range []string{"", "--sample 1", "--sample 1 --seeds 2"} {
		c := fakeCampaign(t, flags, map[string]fakeBinary{"a": broken, unmutatedName: broken})
		if _, err := c.test(t.Context()); err == nil || len(c.finished) > 0 {
			t.Errorf("%q: got %v and %d verdicts", flags, err, len(c.finished))
		}
	}
}

func TestMutantsShareABaseline(t *testing.T) {
	c := fakeCampaign(t, "", map[string]fakeBinary{"a": {fails: seeds(7)}, "b": {fails: seeds(7)}})
	c.selected[0].recorded, c.selected[1].recorded = 7, 7
	var baselines atomic.Int64
	execute := c.execute
	c.execute = func(ctx context.Context, program string, j runner.Job, cpu time.Duration) (runner.Outcome, error) {
		if filepath.Base(program) == unmutatedName {
			baselines.Add(1)
		}
		return execute(ctx, program, j, cpu)
	}
	if c.expect(t, true, "caught 2 of 2 in 2 runs"); baselines.Load() != 1 {
		t.Errorf("%d baselines ran, want 1", baselines.Load())
	}
}

func TestMutantsRunOnSeedsThatReachThem(t *testing.T) {
	c := fakeCampaign(t, "", map[string]fakeBinary{
		"a": {fails: seeds(290)}, "b": {fails: seeds(290)}, "unreached": {reachedEvery: 5000},
	})
	c.selected[0].recorded = 290
	if c.expect(t, false, "caught 2 of 3", "ran in 0 of 299 runs"); c.finished[1].Runs > lookahead {
		t.Errorf("b did not get the seed that reaches it next:\n%s", c.output)
	}
}

func TestInterruptStopsCampaignAndKeepsRecordedSeeds(t *testing.T) {
	c := fakeCampaign(t, "--record", map[string]fakeBinary{"a": {}, "b": {fails: seeds(2)}})
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	saved := map[string]uint64{}
	c.saveSeed = func(name string, seed uint64) error { saved[name] = seed; interrupt(); return nil }
	if _, err := c.test(ctx); !errors.Is(err, context.Canceled) || saved["b"] != 2 || len(c.finished) != 1 {
		t.Errorf("got %v and saved %v:\n%s", err, saved, c.output)
	}
}

func TestWorkersRunAheadOfASlowAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := fakeCampaign(t, "", map[string]fakeBinary{"a": {fails: seeds(10)}})
		c.delay(func(seed uint64) time.Duration {
			return cmp.Or(map[uint64]time.Duration{1: 10 * time.Second, 11: time.Hour}[seed], time.Second)
		})
		began := time.Now()
		if c.expect(t, true); time.Since(began) != 10*time.Second {
			t.Errorf("took %v: seeds 2 to 10 should run during seed 1, and seed 11 be canceled", time.Since(began))
		}
	})
}

func TestReportDoesNotDependOnTheSpeedOfRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hits := func(n int) map[string]int { return map[string]int{"a": n % 7, "b": n % 5} }
		reports := map[string]bool{}
		for _, period := range seeds(1, 3, 11) {
			c := fakeCampaign(t, "", map[string]fakeBinary{"a": {fails: seeds(40, 41), hits: hits}, "b": {fails: seeds(58, 59), hits: hits}})
			c.delay(func(seed uint64) time.Duration { return time.Second << (seed % period) })
			c.expect(t, true)
			reports[fmt.Sprint(c.output)] = true
		}
		if len(reports) != 1 {
			t.Errorf("the reports differ: %v", reports)
		}
	})
}
