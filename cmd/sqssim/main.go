// Command sqssim is the command line of the deterministic simulator: it sweeps seeds, and replays, shrinks and explains a failing
// one. Run "sqssim help" for the commands, and see docs/internals/simulation.md.
package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"sqsd/cmd/sqssim/internal/mutate"
	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/cmd/sqssim/internal/sweep"
)

const usage = `sqssim runs sqsd clusters in a deterministic simulation: the same seed and profile always produce the same run.

Usage:
  sqssim COMMAND [flags]

Commands:
  sweep     run many seeds and report the failures
  replay    run one seed or plan; if it fails, write its trace, history, plan and failure page
  shrink    minimize the plan of a failing run
  explain   shrink a failing run and write its failure page
  plan      print the requests and faults of a run as an editable plan
  findings  list the open failures of nightly sweeps, or add those of a sweep
  mutants   check that the simulator catches deliberate bugs
  cover     check the statement coverage in a Go coverage profile

Examples:
  sqssim sweep --count 1000 --profiles default,moves,corruption --require-probes
  sqssim sweep --count 500 --base origin/main --tolerate 2
  sqssim replay --seed 7 --profile moves
  sqssim replay --seed 7 --follow 12 --frames
  sqssim replay --seed 7 --calls checkReady --node 2 --to 3s
  sqssim shrink --seed 7 --profile moves
  sqssim replay --plan out/seed-7.min.plan
  sqssim mutants --since main

Profiles: default, lite, deep, moves, corruption, placement, recovery, upgrade.
Exit status: 0 on success, 1 if a run or check fails, 2 on any other error.
Run "sqssim COMMAND --help" for the flags of a command.
`

func main() {
	if len(os.Args) < 2 {
		fmt.Fprint(os.Stderr, usage)
		os.Exit(2)
	}

	command, args := os.Args[1], os.Args[2:]
	if slices.Contains([]string{"help", "-h", "-help", "--help"}, command) {
		fmt.Print(usage)
		return
	}
	if strings.HasPrefix(command, "-") {
		command, args = "replay", os.Args[1:]
	}

	var ok bool
	var err error
	switch command {
	case "sweep":
		ok, err = sweep.Run(args)
	case "findings":
		ok, err = true, sweep.Findings(args)
	case "replay":
		ok, err = replay(args)
	case "plan":
		ok, err = true, printPlan(args, os.Stdout)
	case "shrink":
		ok, err = true, shrinkRun(args)
	case "explain":
		ok, err = explainRun(args)
	case "mutants":
		ok, err = mutate.Run(args)
	case "cover":
		ok, err = cover(args)
	case callsCommand:
		ok, err = true, serveCalls(os.Stdin, os.Stdout)
	case runner.WorkerCommand:
		ok, err = true, runner.Work(os.Stdin, os.Stdout)
	default:
		fmt.Fprintf(os.Stderr, "sqssim: unknown command %q\n%s", command, usage)
		os.Exit(2)
	}

	if status := mutate.ExitStatus(0); errors.As(err, &status) {
		os.Exit(int(status))
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "sqssim %s: %v\n", command, err)
		os.Exit(2)
	}
	if !ok {
		os.Exit(1)
	}
}
