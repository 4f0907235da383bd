package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"sqsd/cmd/internal/spelling"
	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqssim/internal/mutate"
	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/sim/world"
)

// maxPlan limits the size of a plan file. A long run's plan has a few hundred KB.
const maxPlan = 16 << 20

// source selects a run: by seed and profile, or by plan file.
type source struct {
	seed    uint64
	profile string
	file    string
	store   string
	mutant  string
}

// flagsFor defines the flags of a source.
func (s *source) flagsFor(flags *flag.FlagSet) {
	flags.Uint64Var(&s.seed, "seed", 0, "seed of the run")
	flags.StringVar(&s.profile, "profile", "default",
		"`profile` of the seed: default, lite, deep, moves, corruption, placement, recovery or upgrade")
	flags.StringVar(&s.file, "plan", "", "run the plan in this `file` instead of a seed")
	flags.StringVar(&s.store, "store", "mem", "storage `engine` of the simulated nodes: mem or pebble")
	flags.StringVar(&s.mutant, "mutant", "", "build the mutant with this `name` and run it instead of the correct code")
}

// parse reads the flags, and rejects combinations that would select an unintended run. With --mutant, the mutated binary runs the command,
// and the error is its [mutate.ExitStatus]. It checks --out and the command's own flags first, because that build and the run can take
// minutes. It returns the selected run.
func (s *source) parse(flags *flag.FlagSet, args []string, checks ...func() error) (j runner.Job, err error) {
	if err := runner.ParseFlags(flags, args); err != nil {
		return j, err
	}

	switch planned := s.file != ""; {
	case planned == runner.IsSet(flags, "seed"):
		return j, errors.New("specify either --seed N or --plan FILE")
	case planned && runner.IsSet(flags, "profile"):
		return j, errors.New("--profile cannot be combined with --plan: the plan file sets the profile")
	case s.mutant != "" && runner.IsSet(flags, "break"):
		return j, errors.New("--break cannot be combined with --mutant, which runs in another process: apply the change to the source instead")
	case s.store == "pebble" && runner.IsSet(flags, "calls"):
		return j, errors.New("--calls cannot be combined with --store pebble, which has goroutines")
	}

	for _, check := range checks {
		if err := check(); err != nil {
			return j, err
		}
	}
	if err := checkOut(flags); err != nil {
		return j, err
	}

	if s.mutant != "" && s.mutant != filepath.Base(os.Args[0]) {
		return j, mutate.Delegate(s.mutant, append([]string{flags.Name()}, args...))
	}
	return s.job()
}

// checkOut checks a given --out, whose usage says whether it is a file or a directory.
func checkOut(flags *flag.FlagSet) error {
	if !runner.IsSet(flags, "out") {
		return nil
	}

	out := flags.Lookup("out")
	file := out.Value.String()
	kind, _ := flag.UnquoteUsage(out)
	if kind == "directory" {
		file = filepath.Join(file, ".writable")
	} else if file == "" {
		return nil // selects the default
	}

	if err := runner.CheckWritable(file); err != nil {
		return fmt.Errorf("--out needs a writable %s: %w", kind, err)
	}
	return nil
}

// job returns the selected run.
func (s *source) job() (j runner.Job, err error) {
	if j.Pebble, err = runner.ParseStore(s.store); err != nil {
		return j, err
	}
	if s.file == "" {
		j.Seed = s.seed
		j.Profile, err = world.ParseProfile(s.profile)
		return j, err
	}

	if j.Plan, err = text.ReadCommented(s.file, maxPlan); err != nil {
		return j, err
	}
	if _, err := world.ParsePlan(j.Plan); err != nil {
		return j, fmt.Errorf("%s: %s", s.file, withSuggestion(err))
	}
	return j, nil
}

// withSuggestion replaces the long list of choices for a misspelt word with the similar ones, if there are any.
func withSuggestion(err error) string {
	if e, ok := errors.AsType[*world.UnknownWordError](err); ok {
		if hint := spelling.DidYouMean("", e.Word, e.Choices); hint != "" {
			return strings.Replace(err.Error(), e.Error(), fmt.Sprintf("unknown %s %q%s", e.Kind, e.Word, hint), 1)
		}
	}
	return err.Error()
}

// stem returns the name of the files about a run, without an extension. Scripts rely on it for plan files too.
func stem(seed uint64) string { return fmt.Sprintf("seed-%d", seed) }

// replay returns the command that replays the run.
func (s *source) replay(j runner.Job) string {
	if s.file != "" {
		return runner.WithMutant(runner.PlanCommand(s.file, j.Pebble), s.mutant)
	}
	return runner.WithMutant(runner.CommandLine("replay", j), s.mutant)
}

// printPlan executes a run and prints its plan, with all requests and faults.
func printPlan(args []string, out io.Writer) error {
	var s source
	flags := flag.NewFlagSet("plan", flag.ExitOnError)
	s.flagsFor(flags)
	j, err := s.parse(flags, args)
	if err != nil {
		return err
	}

	plan, err := j.LoadPlan()
	if err != nil {
		return err
	}
	report := world.Run(plan, world.Options{Pebble: j.Pebble})
	_, err = io.WriteString(out, report.Plan.Text(runner.Comment(report)))
	return err
}
