//go:build linux

// Overload checks that three real nodes degrade gracefully under 100 times the clients that saturate them. It prints a row for each
// network and message size, and fails if a row misses a requirement.
//
//	make overload
//	make overload OVERLOAD='-case loopback/64KB -sqsd bin/sqsd -v'
//
// Each client sends a message, receives up to ten and deletes them, and retries a rejection at once. The columns are:
//
//	clients    the fewest that reach 0.8 of the peak in a ramp, and the number during the overload
//	peak       messages sent plus received per second with the ramp's best number of clients, before and after the overload
//	rate       the same during the overload
//	ratio      rate divided by the mean of the peaks; at least 0.8
//	rejected   requests that the nodes rejected without effect
//	unknown    requests with an unknown outcome; 0
//	stranded   acknowledged messages that no client received; 0
//	phantom    deliveries of a message that was rejected, never sent or already received; 0
//	elections  new terms of any shard; 0
//	MiB        the highest peak resident memory of a node; below 1024
//	light      failures (0), p99 (below 250 ms on loopback) and maximum latency of a lightly used queue in the same shard
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"time"

	"sqsd/jepsen/internal/testbed"
)

var (
	only     = flag.String("case", "", "run only the cases whose name contains this `text`, such as loopback/64KB, 100Mbit or 1MB")
	duration = flag.Duration("duration", 20*time.Second, "how long to measure the overload")
	verbose  = flag.Bool("v", false, "print the rate and the errors of each phase")
)

// scenario is a row of the table.
type scenario struct {
	name          string
	bitsPerSecond int64 // between nodes; 0 is unlimited
	size          int
}

var scenarios = []scenario{
	{"loopback/1KiB", 0, 1024}, {"loopback/64KB", 0, 64e3}, {"loopback/1MB", 0, 1e6},
	{"100Mbit/1KiB", 100e6, 1024}, {"100Mbit/64KB", 100e6, 64e3}, {"100Mbit/1MB", 100e6, 1e6},
}

func main() { testbed.Main(run) }

func run(ctx context.Context) error {
	if os.Getenv(generatorVariable) != "" {
		return runGenerator(ctx)
	}

	selected, err := selectScenarios()
	if err != nil {
		return err
	}

	programs, err := os.MkdirTemp("", "overload")
	if err != nil {
		return err
	}
	defer os.RemoveAll(programs)
	if err := testbed.Build(programs); err != nil {
		return err
	}

	printHeader()
	var failures []error
	for _, s := range selected {
		if err := s.run(ctx); err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", s.name, err))
		}
		if ctx.Err() != nil {
			break
		}
	}
	return errors.Join(failures...)
}

func selectScenarios() (selected []scenario, err error) {
	if flag.NArg() > 0 {
		return nil, fmt.Errorf("unexpected argument %q: select cases with -case", flag.Arg(0))
	}
	if *duration <= 0 {
		return nil, fmt.Errorf("-duration is %v, want more than 0", *duration)
	}

	var names []string
	for _, s := range scenarios {
		names = append(names, s.name)
		if strings.Contains(strings.ToLower(s.name), strings.ToLower(*only)) {
			selected = append(selected, s)
		}
	}

	if selected == nil {
		return nil, fmt.Errorf("-case %q matches none of %s", *only, strings.Join(names, ", "))
	}
	return selected, nil
}

// run measures the scenario on a new cluster and prints its row. It keeps the nodes' logs after a failure.
func (s scenario) run(ctx context.Context) error {
	dir, err := os.MkdirTemp("", "overload")
	if err != nil {
		return err
	}

	m := &measurement{row: row{scenario: s}}
	settings := []string{"--max-connections", fmt.Sprint(maxConnections)}
	m.cluster = testbed.Cluster{Size: nodes, BitsPerSecond: s.bitsPerSecond, Settings: settings}

	balanced := time.After(balanceTime)
	if err = m.cluster.Start(ctx, dir); err == nil {
		<-balanced
		err = m.run(ctx)
	}

	if err == nil {
		m.print()
		err = m.check()
	}
	if err = errors.Join(err, m.cluster.Close()); err != nil {
		return fmt.Errorf("%w (logs: %s)", err, dir)
	}
	return os.RemoveAll(dir)
}
