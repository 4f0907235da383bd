package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sqsd/cmd/sqssim/internal/mutate"
	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/cmd/sqssim/internal/sweep"
)

// TestMain lets the test binary act as a worker or as a command.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-") {
		main()
		return
	}
	os.Exit(m.Run())
}

// wantOutput runs sqssim in the current directory, and checks that it prints some texts.
func wantOutput(t *testing.T, args string, texts ...string) string {
	t.Helper()
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(program, strings.Fields(args)...).CombinedOutput()
	for _, want := range texts {
		if !strings.Contains(string(out), want) {
			t.Errorf("sqssim %s: %v; want %q in\n%s", args, err, want, out)
		}
	}
	return string(out)
}

func writePlan(t *testing.T, file, plan string) {
	t.Helper()
	if err := runner.WriteFile(file, []byte(plan)); err != nil {
		t.Fatal(err)
	}
}

// manualPlan returns the example in the manual.
func manualPlan(t *testing.T) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/internals/plans.md")
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(string(page), "```\n")[1]
}

func TestInterruptedCatalogLeavesNoFiles(t *testing.T) {
	bin, temp := t.TempDir(), t.TempDir()
	const interruptedBuild = "#!/bin/sh\n: >\"${GOTMPDIR:-$TMPDIR}/go-build\"\nkill -INT $PPID $$\n"
	if err := os.WriteFile(filepath.Join(bin, "go"), []byte(interruptedBuild), 0o755); err != nil {
		t.Fatal(err)
	}
	run := exec.Command(os.Args[0], "mutants", "--only", "backup-has-a-move-twice")
	run.Env = append(os.Environ(), "PATH="+bin, "TMPDIR="+temp)
	out, err := run.CombinedOutput()
	if left, _ := os.ReadDir(temp); err == nil || len(left) > 0 || !strings.Contains(string(out), "testing 1 of") {
		t.Errorf("the command ended with %v and left %v:\n%s", err, left, out)
	}
}

func TestMutantsCommandRejectsIncompatibleFlags(t *testing.T) {
	for args, want := range map[string]string{
		"--unit-tests":        "--unit-tests needs automatic mutants",
		"--sample 3 --record": "--record applies only to catalog mutants",
		"--sample 3 --runs 0": "must be at least 1",
	} {
		if _, err := mutate.Run(strings.Fields(args)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", args, err, want)
		}
	}
}

func TestSweepOfZeroSeedsIsRejected(t *testing.T) {
	if _, err := sweep.Run([]string{"--count", "0"}); err == nil || !strings.Contains(err.Error(), "--count must be at least 1") {
		t.Errorf("got %v", err)
	}
}
