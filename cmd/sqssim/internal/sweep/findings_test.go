package sweep

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sqsd/cmd/internal/findings"
	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/model"
	"sqsd/sim/world"
)

func TestFindingsGainEachNewCauseOnce(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.WriteFile("go.mod", nil, 0o644))
	must(t, os.Mkdir("sim", 0o755))
	must(t, findings.List{{State: "minor", Note: "Brief.", Cause: "node … is late", Commit: "old", Seed: 9}}.Write(findings.File))
	outcomes := []runner.Outcome{finished(1, 1, late), finished(2, 1, late, lost), finished(3, 1, lost), {Err: runner.ErrHung}}
	sum := judged(t, outcomes, nil).summary()
	sum.Commit, sum.Profiles = "new", []world.Profile{world.Lite}
	must(t, sum.write("summary.json"))
	for range 2 {
		must(t, Findings([]string{"--add", "summary.json"}))
	}
	const want = `minor      seed 9, commit old: node … is late
untriaged  seed 2, commit new: lost
untriaged  seed 0, commit new: hung
`
	if list, err := findings.Read(findings.File); list.String() != want || !strings.HasSuffix(list[1].Commands[0], "2 --profile lite") {
		t.Errorf("got %#v, %v", list, err)
	}
}

func TestFindingsComeOnlyFromSweepsOfTheProduct(t *testing.T) {
	file := filepath.Join(t.TempDir(), "summary.json")
	for content, want := range map[string]string{
		"## Sweep": "not the summary", "{}": "not the summary", `{"commit": "a", "profiles": ["lite"], "mutant": "a-bug"}`: "deliberate",
	} {
		must(t, os.WriteFile(file, []byte(content), 0o644))
		if err := addFindings(new(findings.List), file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", content, err, want)
		}
	}
}

func TestListedFindingSaysHowToReproduceIt(t *testing.T) {
	for commit, warns := range map[string]bool{"0123456789": false, "0123456789" + withChanges: true, unknownCommit: true} {
		var out strings.Builder
		printFindings(&out, findings.List{{Commit: commit, Commands: []string{"replay --profile moves"}}}, 0)
		if got := out.String(); !strings.Contains(got, " replay --profile moves\n") || strings.Contains(got, "warning:") != warns {
			t.Errorf("commit %s: got %s", commit, got)
		}
	}
}

func TestSweepPassesOnlyIfNoFailureBlocksARelease(t *testing.T) {
	known := findings.List{
		{State: "minor", Cause: "node … is late"}, {State: "simulator", Cause: "false alarm"}, {State: "minor", Cause: "lost"},
		{State: "outage", Cause: "down"}, {State: "untriaged", Cause: "odd"}, {State: "minor", Cause: "hung"},
	}
	live := func(words string) *model.Violation { return tolerable(model.Live, "%s", words) }
	for name, c := range map[string]struct {
		outcome runner.Outcome
		passes  bool
		added   int
	}{
		"harmless causes":           {finished(1, 1, late, live("false alarm")), true, 0},
		"outage":                    {finished(1, 1, live("down")), false, 0},
		"untriaged":                 {finished(1, 1, live("odd")), false, 0},
		"new behind a recorded one": {finished(1, 1, late, live("new")), false, 1},
		"loss recorded as minor":    {finished(1, 1, late, lost), false, 1},
		"strict in the same words":  {finished(1, 1, violation(model.Live, "node %d is late", 1)), false, 1},
		"hang recorded as minor":    {runner.Outcome{Job: runner.Job{Seed: 1}, Err: runner.ErrHung}, false, 1},
	} {
		s := newSweep(t, 1, world.Lite)
		s.total, s.findings, s.maxKinds = newTally(), known, 1
		s.addOutcome(c.outcome)
		file, list := filepath.Join(t.TempDir(), "summary.json"), slices.Clone(known)
		must(t, s.summary().write(file))
		must(t, addFindings(&list, file))
		if passes := s.passes(s.summary()); passes != c.passes || s.shouldStop() == passes || len(list) != len(known)+c.added {
			t.Errorf("%s: passes = %t, stops = %t, with the findings\n%v", name, passes, s.shouldStop(), list)
		}
	}
}
