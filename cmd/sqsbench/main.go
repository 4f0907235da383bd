// Command sqsbench is a load generator and benchmark suite for SQS endpoints. Run sqsbench -h for its commands, and see
// docs/reference/performance.md for the method and the results.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/peterbourgon/ff/v3"
)

const usage = `Usage:
  sqsbench [flags]          generate load and report throughput, latency, duplicates and losses, or compare two endpoints
  sqsbench suite [flags]    start servers and run the benchmark suite of docs/reference/performance.md
  sqsbench volumes [flags]  run the benchmark of docs/reference/performance.md on emulated cloud volumes; needs Linux and root
  sqsbench page [flags]     regenerate the page and the chart from the suite's benchmarks.json
  sqsbench null [flags]     run the null server, a minimal SQS server that serves as a baseline
  sqsbench relay [flags]    forward TCP connections with a delay, to simulate a network between nodes

Every flag is also an environment variable, such as SQSBENCH_ENDPOINT for -endpoint. Requests are signed if
AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY are set.
`

// command is one of sqsbench's subcommands.
type command func(ctx context.Context, args []string) error

var commands = map[string]command{
	"null": nullCommand, "page": pageCommand, "relay": relayCommand, "suite": suiteCommand, "volumes": volumesCommand,
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	run, args := loadCommand, os.Args[1:]
	if len(args) > 0 {
		if named, ok := commands[args[0]]; ok {
			run, args = named, args[1:]
		}
	}

	err := run(ctx, args)
	switch {
	case errors.Is(err, flag.ErrHelp):
	case err != nil:
		fmt.Fprintln(os.Stderr, "sqsbench:", err)
		os.Exit(1)
	}
}

// parse reads flags from args and the environment and rejects positional arguments.
func parse(flags *flag.FlagSet, args []string) error {
	flags.Usage = func() {
		fmt.Fprintf(flags.Output(), "%s\nFlags of %s:\n", usage, flags.Name())
		flags.PrintDefaults()
	}

	if err := ff.Parse(flags, args, ff.WithEnvVarPrefix("SQSBENCH")); err != nil {
		return err
	}
	if flags.NArg() > 0 {
		return fmt.Errorf("%q is not a flag; see %s -h", flags.Arg(0), flags.Name())
	}
	return nil
}
