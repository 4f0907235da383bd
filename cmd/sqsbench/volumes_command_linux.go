package main

import (
	"cmp"
	"context"
	"flag"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"sqsd/cmd/sqsbench/internal/suite"
	"sqsd/cmd/sqsbench/internal/volume"
	"sqsd/wire/units"
)

func init() {
	commands[volume.EmulatorCommand] = func(context.Context, []string) error { return volume.Emulate() }
}

func volumesCommand(ctx context.Context, args []string) error {
	plan := suite.DefaultVolumePlan()
	plan.Memory = 512 << 20
	plan.Results = os.Stdout
	plan.Progress = progress
	flags := flag.NewFlagSet("sqsbench volumes", flag.ContinueOnError)
	programs := flags.String("programs", "bin", "`directory` that contains sqsd, nats-server and natsload")
	flags.StringVar(&plan.Sqsd, "sqsd", "", "`path` of the binary to test, instead of the one in -programs")
	flags.StringVar(&plan.Base, "base", "", "`path` of an older sqsd to compare every row with; it also fills the backlogs")
	flags.BoolVar(&plan.NATS, "nats", true, "compare the throughput rows with NATS JetStream")
	flags.StringVar(&plan.Rows, "rows", plan.Rows, "comma-separated `names` of rows")
	flags.StringVar(&plan.Volumes, "volumes", plan.Volumes, "comma-separated `names` of volumes")
	flags.IntVar(&plan.Rounds, "rounds", 1, "number of measurements of each side")
	flags.DurationVar(&plan.Load.Duration, "duration", 10*time.Second, "length of each measurement")
	flags.DurationVar(&plan.Load.Warmup, "warmup", time.Second, "warm-up of the throughput rows")
	flags.Func("memory", "`size` of each node's memory (default 512MiB)", sizeFlag(&plan.Memory))
	flags.Func("backlog", "`size` of a backlog's bodies (default three times -memory)", sizeFlag(&plan.Backlog))
	flags.IntVar(&plan.BacklogBody, "body", 4000, "size of a backlog's messages in `bytes`")
	flags.StringVar(&plan.Keep, "keep", "", "`directory` that keeps the filled volumes for later runs")
	flags.BoolVar(&plan.Profile, "profile", false, "take a CPU profile of each node of the tested binary")
	flags.StringVar(&plan.Out, "out", "out/volumes", "`directory` for the nodes' logs and profiles")
	if err := parse(flags, args); err != nil {
		return err
	}

	plan.Backlog = cmp.Or(plan.Backlog, 3*plan.Memory)
	plan.Sqsd = cmp.Or(plan.Sqsd, filepath.Join(*programs, "sqsd"))
	plan.NATSServer = filepath.Join(*programs, "nats-server")
	plan.NATSLoad = filepath.Join(*programs, "natsload")

	// Neither a closed terminal nor a closed pipe may end the process before it has cleaned up.
	signal.Ignore(syscall.SIGPIPE)
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGHUP)
	defer stop()
	return suite.RunOnVolumes(ctx, plan)
}

func sizeFlag(bytes *int64) func(string) error {
	return func(text string) (err error) {
		*bytes, err = units.ParseSize(text)
		return err
	}
}
