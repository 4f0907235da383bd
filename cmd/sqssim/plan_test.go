package main

import (
	"flag"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsd/cmd/sqssim/internal/mutate"
	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/cmd/sqssim/internal/sweep"
	"sqsd/sim/world"
)

func TestCommandRejectsAmbiguousRunSelection(t *testing.T) {
	commands := map[string]func(args []string) error{
		"replay":  func(args []string) error { _, err := replay(args); return err },
		"plan":    func(args []string) error { return printPlan(args, io.Discard) },
		"shrink":  shrinkRun,
		"explain": func(args []string) error { _, err := explainRun(args); return err },
	}
	for name, command := range commands {
		for _, c := range []struct {
			args string
			want string // part of the error
		}{
			{"7", `unexpected argument "7"`},
			{"7 --seed 9", `unexpected argument "7"`},
			{"--seed 9 7", `unexpected argument "7"`},
			{"", "specify either --seed N or --plan FILE"},
			{"--profile lite", "specify either --seed N or --plan FILE"},
			{"--seed 0 --plan no.plan", "specify either --seed N or --plan FILE"},
			{"--plan no.plan --profile lite", "--profile cannot be combined with --plan"},
		} {
			err := command(strings.Fields(c.args))
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s %s: %v, want %s", name, c.args, err, c.want)
			}
		}
	}
}

func TestMultiRunCommandRejectsArguments(t *testing.T) {
	for name, command := range map[string]func(args []string) (bool, error){
		"sweep": sweep.Run, "mutants": mutate.Run, "cover": cover,
	} {
		if _, err := command([]string{"7"}); err == nil || !strings.Contains(err.Error(), `unexpected argument "7"`) {
			t.Errorf("%s 7: %v", name, err)
		}
	}
}

func TestPlanParsingIgnoresBOMAndLineEndings(t *testing.T) {
	saved, err := os.ReadFile("../../sim/world/testdata/bad-clock.plan")
	if err != nil {
		t.Fatal(err)
	}
	plan, err := world.ParsePlan(string(saved))
	if err != nil {
		t.Fatal(err)
	}
	want := plan.Text("")
	file := filepath.Join(t.TempDir(), "saved.plan")
	for _, content := range []string{want, "\ufeff" + strings.ReplaceAll(want, "\n", "\r\n"), strings.TrimSpace(want)} {
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		j, err := (&source{file: file, store: "mem"}).job()
		if err != nil {
			t.Fatal(err)
		}
		if got, err := j.LoadPlan(); err != nil || got.Text("") != want {
			t.Errorf("%.20q is read as another plan, %v", content, err)
		}
	}
}

func TestSeedZeroIsValid(t *testing.T) {
	var s source
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	s.flagsFor(flags)
	if _, err := s.parse(flags, []string{"--seed", "0"}); err != nil {
		t.Error(err)
	}
}

func TestReplayCommandsOnPagesIncludeStoreFlag(t *testing.T) {
	dir := t.TempDir()
	plan := filepath.Join(dir, "failing.plan")
	if err := os.WriteFile(plan, []byte(failingPlan(t)), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ store, flag string }{{"mem", ""}, {"pebble", " --store pebble"}} {
		page := filepath.Join(dir, c.store+".html")
		for _, command := range []func() (bool, error){
			func() (bool, error) { return replay([]string{"--plan", plan, "--store", c.store, "--out", dir}) },
			func() (bool, error) {
				return explainRun([]string{"--plan", plan, "--store", c.store, "--out", page, "--budget", "1ns"})
			},
		} {
			if ok, err := command(); ok || err != nil {
				t.Fatalf("%v, %v", ok, err)
			}
		}
		again := "go run ./cmd/sqssim replay --plan "
		holds(t, filepath.Join(dir, "seed-2.html"), again+plan+c.flag+"<")
		holds(t, page, again+plan+c.flag+"<", again+filepath.Join(dir, c.store+".min.plan")+c.flag+"<")
	}
}

// holds checks that a file contains all the texts.
func holds(t *testing.T, file string, texts ...string) {
	t.Helper()
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range texts {
		if !strings.Contains(string(content), text) {
			t.Errorf("%s does not hold %q", filepath.Base(file), text)
		}
	}
}

func TestReplayCommandsNameTheMutant(t *testing.T) {
	for _, s := range []source{{mutant: "a-b"}, {mutant: "a-b", file: "x.plan"}} {
		if got := s.replay(runner.Job{}); !strings.HasSuffix(got, " --mutant a-b") {
			t.Errorf("%q would run the correct code", got)
		}
	}
}

func TestPlanErrorsIncludeLineTokenAndSuggestion(t *testing.T) {
	const plan = `sqssim plan 3
1s #0 client 0 -> n1 timeout 1s CreateQueue {"QueueName":"q"}
2s fault crash n2 for 1s
seed 1
nodes 3
clients 1
queues q
election-ticks 5
chaos 5s
trials true
`
	file := filepath.Join(t.TempDir(), "typo.plan")
	for _, c := range []struct{ old, new, want string }{
		{"nodes", "ndoes", `line 5: unknown setting "ndoes" (did you mean nodes?)`},
		{"nodes 3", "nodes three", `line 5: nodes "three": want 1 to 9`},
		{"true", "yes", `line 10: trials "yes": want true or false`},
		{"crash", "crsh", `line 3: unknown fault "crsh" (did you mean crash?)`},
		{"for", "during", `line 3: unknown setting "during": want for`},
		{"fault", "falt", `line 3: "falt": want fault, admin, or a step number such as #17`},
		{"n2", "n4", `line 3: fault crash at 2s: there is no node n4, the cluster has 3`},
		{"n1", "n4", `line 2: step #0: there is no node n4, the cluster has 3`},
		{"timeout", "timout", `line 2: step #0: unknown action or option "timout" (did you mean timeout?)`},
		{"CreateQueue", "CreatQueue", `line 2: step #0: unknown action or option "CreatQueue" (did you mean CreateQueue?)`},
		{"QueueName", "QueueNmae", `line 2: step #0: CreateQueue {"QueueNmae":"q"}: unknown parameter "QueueNmae" (did you mean QueueName?)`},
	} {
		if err := os.WriteFile(file, []byte(strings.Replace(plan, c.old, c.new, 1)), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := (&source{file: file, store: "mem"}).job(); err == nil || err.Error() != file+": "+c.want {
			t.Errorf("got %v, want %s", err, c.want)
		}
	}
}
