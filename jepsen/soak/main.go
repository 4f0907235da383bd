//go:build linux

// Soak checks that the memory, descriptors, goroutines, metric series and disk use of three real nodes reach a plateau under a steady mixed
// load. It prints their medians by period.
//
//	make soak
//	make soak SOAK='-duration 9m -restart 45s -churn 4 -keep'
//
// Clients send to standard, FIFO and fair queues and to a topic, with batches, delays and dead letters. Queues, topics, subscriptions,
// users, keys and connections come and go, and no name is used twice. An operator scrapes metrics and runs status, doctor and backups.
// Nodes 2 and 3 restart in turn, by SIGTERM and SIGKILL. Node 1 never does, because a restart hides leaks.
//
// # The rule
//
// The first third of the run is a warm-up. A figure has reached a plateau if its median over the last third exceeds its median over the
// middle third by at most the tolerance in the table's last row. A sawtooth therefore passes, and so does a cache that is full at half-time
// or has less than the tolerance left to fill. A steady leak fails if it adds more than three tolerances in the whole run. The rule applies
// to all figures of node 1, and to the disk use of the others. In a short run, logs and caches may still be filling.
//
// The run also fails if an acknowledged message of a lasting queue is lost, a node exits by itself, node 1 leads no shard in over a tenth
// of its samples, or an activity completes less than four fifths of its rounds. The last two mean that the machine was too busy: the
// default load needs about a third of a core.
//
// A failed run leaves the logs, the samples, and node 1's heap and goroutine profiles from the middle and the end in $TMPDIR, which needs
// 3 GB. To find a leak below the tolerance, set GODEBUG=memprofilerate=32768 and -keep, and compare the heap profiles.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsd/jepsen/internal/testbed"
)

var (
	duration       = flag.Duration("duration", time.Hour, "length of the run")
	restartEvery   = flag.Duration("restart", 100*time.Second, "time between restarts")
	sendRate       = flag.Float64("sends", 12, "small messages per second")
	bulkRate       = flag.Float64("bulk", 1, "MB per second in batches of large, delayed messages")
	churnRate      = flag.Float64("churn", 1, "short-lived topics per second, each with two queues; a quarter as many users")
	connectionRate = flag.Float64("connections", 10, "short-lived connections per second")
	keep           = flag.Bool("keep", false, "keep the logs, samples and profiles of a run that passes")
)

func main() { testbed.Main(run) }

func checkFlags() error {
	switch {
	case flag.NArg() > 0:
		return fmt.Errorf("unexpected argument %q: -h lists the options", flag.Arg(0))
	case *duration < time.Minute:
		return fmt.Errorf("-duration is %v, want at least 1m", *duration)
	case *restartEvery < 2*downtime:
		return fmt.Errorf("-restart is %v, want at least %v", *restartEvery, 2*downtime)
	}
	for _, rate := range []float64{*sendRate, *bulkRate, *churnRate, *connectionRate} {
		if !(rate >= 0.01 && rate <= 10_000) {
			return fmt.Errorf("a rate is %v, want 0.01 to 10000", rate)
		}
	}
	return nil
}

func run(ctx context.Context) error {
	if err := checkFlags(); err != nil {
		return err
	}

	dir, err := os.MkdirTemp("", "soak")
	if err != nil {
		return err
	}
	fmt.Fprintln(os.Stderr, "logs, samples and profiles:", dir)

	scratch := filepath.Join(dir, "scratch")
	defer os.RemoveAll(scratch)
	if err := testbed.Build(scratch); err != nil {
		return err
	}

	c := &cluster{dir: dir, scratch: scratch}
	if err = c.start(ctx); err == nil {
		err = soak(ctx, c)
	}
	if err = errors.Join(err, c.Close()); err != nil || *keep {
		return err
	}
	return os.RemoveAll(dir)
}

// soak runs the load on a started cluster, and checks the result.
func soak(ctx context.Context, c *cluster) error {
	l, err := newLoad(ctx, c)
	if err != nil {
		return err
	}

	var samples history
	activities := l.activities()
	all, failed := errgroup.WithContext(ctx)
	running, stop := context.WithCancel(failed)
	defer stop()

	all.Go(func() error { return c.restartInTurn(failed, running.Done()) })
	for _, a := range activities {
		all.Go(func() error { a.run(failed, running.Done()); return nil })
	}
	all.Go(func() error { l.consumeAll(running); return nil })
	all.Go(func() (err error) {
		defer stop()
		samples, err = c.watch(running)
		return err
	})
	err = all.Wait()
	samples.print(os.Stdout)
	if err != nil {
		return err
	}
	return errors.Join(samples.check(), report(activities), l.audit(ctx))
}
