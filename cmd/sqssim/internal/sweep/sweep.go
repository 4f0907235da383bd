// Package sweep implements "sqssim sweep": it runs many seeds, and sums up their failures, coverage and availability.
package sweep

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"strconv"
	"syscall"
	"time"

	"github.com/cespare/xxhash/v2"

	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/sim"
)

// sweeping is a sweep, which runs many seeds and reruns a sample of them.
type sweeping struct {
	start           uint64
	count           uint64        // the number of seeds; 0 for no limit
	lasts           time.Duration // the time limit; 0 for none
	profiles        []sim.Profile
	pebble          bool
	rerunEvery      uint64
	limit           time.Duration // wall time of a run
	maxKinds        int           // the sweep stops after this many kinds of failure; 0 for no limit
	maxInconclusive float64       // percentage of the seeds that may have a search without a verdict
	workers         int
	program         string // the worker binary
	now             func() time.Time

	began    time.Time
	over     context.Context // ends the sweep early
	end      context.CancelFunc
	total    tally
	progress runner.Progress

	interrupted bool
}

// Run runs many seeds, and reruns a sample of them.
func Run(args []string) (bool, error) {
	flags := flag.NewFlagSet("sweep", flag.ExitOnError)
	s, finish := sweepFlags(flags)
	requireProbes := flags.Bool("require-probes", false,
		"fail if a sweep of this size misses a coverage probe or a pair of activities or features, or if a rate of excuses leaves its band")
	flags.BoolVar(requireProbes, "require-marks", false, "")
	showProbes := flags.Bool("show-probes", false, "print the hit count of every coverage probe, and the matrices of activities and features")
	file := flags.String("summary", "", "write a JSON summary to this `file`, after each new cause of failure and at the end")
	hashes := flags.String("hashes", "", "write the trace hash of every seed to this `file`")
	if err := runner.ParseFlags(flags, args); err != nil {
		return false, err
	}
	if err := finish(); err != nil {
		return false, err
	}
	for _, output := range [][2]string{{"--summary", *file}, {"--hashes", *hashes}} {
		if output[1] == "" {
			continue
		}
		if err := runner.CheckWritable(output[1]); err != nil {
			return false, fmt.Errorf("%s needs a writable file: %w", output[0], err)
		}
	}
	var err error
	if s.program, err = os.Executable(); err != nil {
		return false, err
	}
	interrupted, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	s.progress = runner.NewProgress(os.Stderr)
	var writing error
	s.run(interrupted, func() {
		if *file != "" {
			writing = errors.Join(writing, s.summary().write(*file))
		}
	})
	s.progress.End()
	if s.interrupted {
		fmt.Println("interrupted: the results cover only the seeds that finished")
	}
	if *hashes != "" {
		writing = errors.Join(writing, s.total.writeHashes(*hashes))
	}
	sum := s.summary()
	if *showProbes {
		sum.printProbes(os.Stdout)
	}
	sum.print(os.Stdout)
	return len(s.total.failed) == 0 && !sum.tooManyInconclusive() && !(*requireProbes && len(sum.NotReached)+len(sum.OutOfBand) > 0), writing
}

// sweepFlags defines the flags of a sweep. Call finish after parsing to apply them.
func sweepFlags(flags *flag.FlagSet) (s *sweeping, finish func() error) {
	s = &sweeping{now: time.Now}
	start := flags.String("start", "1", "first `seed`; any other text, such as a commit or a date, is hashed to a seed")
	profiles := flags.String("profiles", "default", "comma-separated `list` of profiles; seed N uses entry N modulo the length of the list")
	store := flags.String("store", "mem", "storage `engine` of the simulated nodes: mem or pebble")
	flags.Uint64Var(&s.count, "count", 0, "number of seeds (default 1000 unless --for is set)")
	flags.DurationVar(&s.lasts, "for", 0, "start no new runs after this long")
	flags.IntVar(&s.workers, "workers", runtime.NumCPU(), "number of parallel runs")
	flags.Uint64Var(&s.rerunEvery, "rerun-every", 20,
		"check determinism: rerun one in `K` seeds in another process, and one in K on the other store; 0 disables")
	flags.DurationVar(&s.limit, "run-limit", runner.RunLimit, "report a run as hung after this long")
	flags.IntVar(&s.maxKinds, "max-kinds", 0, "stop after this many distinct causes of failure; 0 means no limit")
	flags.Float64Var(&s.maxInconclusive, "max-inconclusive", 0.5,
		"fail if more than this `percentage` of the seeds, rounded up, has a linearizability search without a verdict")
	return s, func() (err error) {
		s.start = firstSeed(*start)
		if s.profiles, err = runner.ParseProfiles(*profiles); err != nil {
			return err
		}
		if s.count == 0 && s.lasts == 0 {
			if runner.IsSet(flags, "count") {
				return errors.New("--count must be at least 1, unless --for ends the sweep")
			}
			s.count = 1000
		}
		if s.pebble, err = runner.ParseStore(*store); err != nil {
			return err
		}
		if !(s.maxInconclusive >= 0 && s.maxInconclusive <= 100) {
			return fmt.Errorf("--max-inconclusive is %v; it must be a percentage from 0 to 100", s.maxInconclusive)
		}
		if s.workers < 1 {
			return errors.New("--workers must be at least 1")
		}
		return nil
	}
}

// firstSeed parses text as a seed. Any text that is not a number is hashed to 40 bits.
func firstSeed(text string) uint64 {
	if n, err := strconv.ParseUint(text, 10, 64); err == nil {
		return n
	}
	return xxhash.Sum64String(text) >> 24
}

// run executes the jobs until none remain, the time limit or maxKinds is reached, or ctx ends. It calls newKind after the first failure of
// each kind, and at the end.
func (s *sweeping) run(ctx context.Context, newKind func()) {
	s.began, s.total = s.now(), newTally()
	s.over, s.end = context.WithCancel(ctx)
	defer s.end()
	jobs := make(chan runner.Job)
	go s.plan(jobs)
	for o := range runner.RunJobs(s.program, s.workers, jobs, s.over.Done()) {
		if o.Err != nil && ctx.Err() != nil {
			continue // an interrupt from the terminal ends the workers, too
		}
		kinds := len(s.total.byCause)
		s.addOutcome(o)
		if len(s.total.byCause) > kinds {
			newKind()
		}
		if s.lasts > 0 && s.now().Sub(s.began) >= s.lasts || s.maxKinds > 0 && len(s.total.byCause) >= s.maxKinds {
			s.end()
		}
	}
	s.interrupted = ctx.Err() != nil
	newKind()
}

// plan sends the jobs: every seed, and for some seeds a second run in another process or on the other store.
func (s *sweeping) plan(jobs chan<- runner.Job) {
	defer close(jobs)
	send := func(j runner.Job) {
		select {
		case jobs <- j:
		case <-s.over.Done():
		}
	}
	for i := uint64(0); (s.count == 0 || i < s.count) && s.over.Err() == nil; i++ {
		j := runner.Job{Seed: s.start + i, Profile: s.profileOf(s.start + i), Pebble: s.pebble, Limit: s.limit}
		send(j)
		if s.rerunEvery == 0 {
			continue
		}
		if i%s.rerunEvery == 0 {
			j.Other = true
			send(j)
		} else if i%s.rerunEvery == s.rerunEvery/2 {
			j.Pebble = !s.pebble
			send(j)
		}
	}
}

// profileOf is the profile of a seed's run. It does not depend on where the sweep starts.
func (s *sweeping) profileOf(seed uint64) sim.Profile {
	return s.profiles[seed%uint64(len(s.profiles))]
}

// addOutcome records the outcome of a run.
func (s *sweeping) addOutcome(o runner.Outcome) {
	t := &s.total
	for _, f := range t.add(o, o.Job.Pebble == s.pebble) {
		s.progress.End()
		fmt.Print(f)
	}
	of := "seeds"
	if s.count > 0 {
		of = fmt.Sprintf("of %d seeds", s.count)
	}
	s.progress.Show("%d %s, %d failed, %d rerun, %d on the other store, %.0f seeds/min", t.seeds, of, len(t.failed), t.again,
		t.otherStore, float64(t.seeds)/s.now().Sub(s.began).Minutes())
}
