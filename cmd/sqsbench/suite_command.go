package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"sqsd/cmd/sqsbench/internal/load"
	"sqsd/cmd/sqsbench/internal/suite"
)

func suiteCommand(ctx context.Context, args []string) error {
	plan := suite.Plan{Load: load.Default(), Smaller: 1, Progress: progress}
	flags := flag.NewFlagSet("sqsbench suite", flag.ContinueOnError)
	programs := flags.String("programs", "bin", "directory with sqsd, as make bench builds it")
	out := flags.String("out", "", "directory with sizing.md, whose table is brought up to date; none if empty")
	flags.StringVar(&plan.Against, "against", "", "another build of sqsd, a `file`: each row is held against that")
	quick := flags.Bool("quick", false, "a trial of two minutes, whose figures say nothing")
	flags.StringVar(&plan.Dir, "dir", ".", "directory for the servers' data, on the disk to measure; they are removed")
	flags.IntVar(&plan.Rounds, "rounds", 5, "how often each side is measured")
	flags.DurationVar(&plan.Load.Duration, "duration", 4*time.Second, "length of each measurement")
	flags.DurationVar(&plan.Load.Warmup, "warmup", 2*time.Second, "load before each measurement")
	flags.StringVar(&plan.Only, "only", "", "measure only rows with this `text` in them, such as \"3: loop\"")
	if err := parse(flags, args); err != nil {
		return err
	}
	if *out != "" && plan.Against != "" {
		return errors.New("-out and -against do not go together: the page compares no builds")
	}
	if *quick {
		plan.Rounds, plan.Load.Duration, plan.Load.Warmup, plan.Smaller = 1, 500*time.Millisecond, 100*time.Millisecond, 100
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	plan.Programs = suite.Programs{Sqsd: filepath.Join(*programs, "sqsd"), Sqsbench: self}
	lines, err := suite.Run(ctx, plan)
	fmt.Print(load.TableHead + strings.Join(lines, ""))
	if *out != "" && len(lines) > 0 {
		err = errors.Join(err, plan.Update(filepath.Join(*out, "sizing.md"), lines))
	}
	return err
}
