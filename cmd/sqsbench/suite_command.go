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
	programs := flags.String("programs", "bin", "`directory` that contains sqsd and, for a NATS JetStream baseline, nats-server and natsload")
	out := flags.String("out", "out", "output `directory`: update the table in its performance.md, otherwise write\n"+
		"benchmarks.json, benchmarks.md and benchmarks.svg; empty for no output files")
	flags.StringVar(&plan.Against, "against", "", "`path` of another sqsd build to use as the baseline of every row")
	also := flags.String("also-against", "", "`path` of another sqsd build to compare every row with, in addition to its baselines")
	list := flags.Bool("list", false, "print the names of the selected rows and exit")
	quick := flags.Bool("quick", false, "run a two-minute smoke test, whose figures are not meaningful")
	flags.StringVar(&plan.Dir, "dir", ".", "`directory` for the servers' temporary data, on the disk to measure")
	flags.IntVar(&plan.Rounds, "rounds", 5, "number of measurements of each side")
	flags.DurationVar(&plan.Load.Duration, "duration", 4*time.Second, "length of each measurement")
	flags.DurationVar(&plan.Load.Warmup, "warmup", 2*time.Second, "warm-up before each measurement")
	flags.Func("only", "measure only the rows that contain this `text`, such as \"3: loop\"; repeatable; other stored rows are kept",
		func(text string) error {
			if text != "" {
				plan.Only = append(plan.Only, text)
			}
			return nil
		})
	if err := parse(flags, args); err != nil {
		return err
	}

	page := resultsPage(*out)
	if page != "" && plan.Against != "" {
		return fmt.Errorf("-against cannot update %s, which does not compare builds: choose another -out directory", page)
	}
	if *also != "" {
		if plan.Against != "" {
			return errors.New("-against conflicts with -also-against: the first replaces the baselines, the second keeps them")
		}
		plan.Against = *also
		plan.KeepBaselines = true
	}
	if *quick {
		plan.Rounds = 1
		plan.Load.Duration = 500 * time.Millisecond
		plan.Load.Warmup = 100 * time.Millisecond
		plan.Smaller = 100
	}

	names, err := plan.Names()
	if err != nil {
		return err
	}
	if *list {
		fmt.Println(strings.Join(names, "\n"))
		return nil
	}

	self, err := os.Executable()
	if err != nil {
		return err
	}
	plan.Programs = suite.Programs{Sqsd: filepath.Join(*programs, "sqsd"), Sqsbench: self,
		NATSServer: filepath.Join(*programs, "nats-server"), NATSLoad: filepath.Join(*programs, "natsload")}

	results, err := suite.Run(ctx, plan)
	fmt.Print(load.TableHead + strings.Join(results.Lines(), ""))
	switch keep := len(plan.Only) > 0; {
	case *out == "" || len(results.Rows) == 0:
		return err
	case page != "":
		return errors.Join(err, results.Without(*also).Update(page, keep))
	default:
		return errors.Join(err, results.Write(*out, keep))
	}
}

// resultsPage returns the page in dir that has the table of results, or "".
func resultsPage(dir string) string {
	page := filepath.Join(dir, "performance.md")
	if _, err := os.Stat(page); dir == "" || err != nil {
		return ""
	}
	return page
}

func pageCommand(_ context.Context, args []string) error {
	flags := flag.NewFlagSet("sqsbench page", flag.ContinueOnError)
	out := flags.String("out", "out", "`directory` that contains benchmarks.json, and receives benchmarks.md and benchmarks.svg")
	if err := parse(flags, args); err != nil {
		return err
	}

	results, err := suite.Read(*out)
	if err != nil {
		return fmt.Errorf("%w; -out must name a directory written by sqsbench suite", err)
	}
	return results.Write(*out, false)
}
