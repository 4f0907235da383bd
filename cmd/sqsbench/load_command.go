package main

import (
	"context"
	"flag"
	"fmt"
	"net/url"
	"os"

	"sqsd/cmd/sqsbench/internal/client"
	"sqsd/cmd/sqsbench/internal/load"
)

// loadFlags are the flags that describe a load.
func loadFlags(cfg *load.Config) *flag.FlagSet {
	*cfg = load.Default()
	flags := flag.NewFlagSet("sqsbench", flag.ContinueOnError)
	flags.StringVar(&cfg.Queue, "queue", cfg.Queue, "queue name; created if missing")
	flags.IntVar(&cfg.Queues, "queues", cfg.Queues, "number of queues, used round-robin")
	flags.IntVar(&cfg.MessageGroups, "message-groups", cfg.MessageGroups, "number of message groups, used round-robin; required for FIFO")
	flags.StringVar(&cfg.Mode, "mode", cfg.Mode, "workload, one of:\n"+load.Modes())
	flags.IntVar(&cfg.Clients, "clients", cfg.Clients, "number of connections; in cycle mode, of producers")
	flags.IntVar(&cfg.Consumers, "consumers", cfg.Consumers, "number of consumer connections in cycle mode")
	flags.Float64Var(&cfg.Rate, "rate", cfg.Rate, "sends per second per client; 0 for no limit")
	flags.IntVar(&cfg.Body, "body", cfg.Body, "message body size in `bytes`")
	flags.IntVar(&cfg.Batch, "batch", cfg.Batch, "messages per request, 1 to 10")
	flags.DurationVar(&cfg.Duration, "duration", cfg.Duration, "length of the measurement; 0 to stop only at -count")
	flags.DurationVar(&cfg.Warmup, "warmup", cfg.Warmup, "warm-up before the measurement; skipped with -count")
	flags.Int64Var(&cfg.Count, "count", cfg.Count, "stop after this many messages; 0 to stop only at -duration")
	flags.DurationVar(&cfg.Wait, "wait", cfg.Wait, "WaitTimeSeconds of receives")
	flags.DurationVar(&cfg.Visibility, "visibility", cfg.Visibility, "VisibilityTimeout of receives")
	flags.IntVar(&cfg.Backlog, "backlog", cfg.Backlog, "maximum number of messages by which producers lead consumers in cycle mode")
	flags.DurationVar(&cfg.Timeout, "timeout", cfg.Timeout, "request timeout, in addition to -wait")
	flags.BoolVar(&cfg.Track, "track", cfg.Track, "track message IDs to detect duplicates and losses")
	flags.BoolVar(&cfg.Fresh, "fresh", cfg.Fresh, "delete the queues after the run")
	return flags
}

func loadCommand(ctx context.Context, args []string) error {
	var cfg load.Config
	flags := loadFlags(&cfg)
	endpoint := flags.String("endpoint", "http://127.0.0.1:9324",
		"comma-separated server `URLs`; connections are distributed round-robin")
	against := flags.String("against", "", "comma-separated `URLs` of a baseline; the two are measured alternately and compared")
	rounds := flags.Int("rounds", 5, "number of measurements of each side, with -against")
	asJSON := flags.Bool("json", false, "print the result as JSON")
	quiet := flags.Bool("quiet", false, "suppress progress output")
	if err := parse(flags, args); err != nil {
		return err
	}

	var err error
	if cfg.Signer, err = client.SignerFromEnv(); err != nil {
		return err
	}
	cfg.Progress = progress
	if *quiet {
		cfg.Progress = func(string) {}
	}
	if cfg.Endpoints, err = client.ParseEndpoints(*endpoint); err != nil {
		return err
	}

	if *against != "" {
		return compare(ctx, cfg, *against, *rounds, *asJSON)
	}
	report, err := load.Run(ctx, cfg)
	if err != nil {
		return err
	}

	if *asJSON {
		return load.WriteJSON(os.Stdout, report)
	}
	return report.WriteTable(os.Stdout)
}

// compare prints a row of a table. Each round has a queue of its own.
func compare(ctx context.Context, cfg load.Config, against string, rounds int, asJSON bool) error {
	others, err := client.ParseEndpoints(against)
	if err != nil {
		return fmt.Errorf("-against: %w", err)
	}

	side := func(endpoints []*url.URL) load.Side {
		return load.Side{Name: endpoints[0].String(), Measure: func(ctx context.Context, round int) (load.Report, error) {
			one := cfg
			one.Endpoints = endpoints
			one.Queue = fmt.Sprintf("%d-%s", round, cfg.Queue)
			one.Fresh = true
			return load.Run(ctx, one)
		}}
	}

	compared, err := load.Compare(ctx, rounds, cfg.Progress, load.Throughput, side(cfg.Endpoints), side(others))
	if err != nil {
		return err
	}

	if asJSON {
		return load.WriteJSON(os.Stdout, compared[0])
	}
	fmt.Print(load.TableHead, compared[0].Row(len(cfg.Endpoints), cfg.Mode))
	return nil
}

func progress(line string) { fmt.Fprintln(os.Stderr, line) }
