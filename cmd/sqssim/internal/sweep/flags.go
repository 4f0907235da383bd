package sweep

import (
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"runtime"
	"strconv"
	"time"

	"github.com/cespare/xxhash/v2"

	"sqsd/cmd/internal/findings"
	"sqsd/cmd/sqssim/internal/runner"
)

// parse returns the sweep that a command line describes.
func parse(args []string) (*sweeping, error) {
	flags := flag.NewFlagSet("sweep", flag.ExitOnError)
	s, finish := sweepFlags(flags)
	flags.BoolVar(&s.requireProbes, "require-probes", false,
		"fail if a sweep of this size misses a coverage probe or a pair of activities or features, or if a rate of excuses leaves its band")
	flags.BoolVar(&s.showProbes, "show-probes", false,
		"print the hit count of every coverage probe, and the matrices of activities and features")
	flags.StringVar(&s.summaryFile, "summary", "", "write a JSON summary to this `file`, after each new cause of failure and at the end")
	flags.StringVar(&s.hashesFile, "hashes", "", "write the trace hash of every seed to this `file`")
	flags.StringVar(&s.reportDir, "report", "",
		"write "+reportFile+" to this `directory` and, if the sweep fails, a shrunk plan and a failure page for each new cause")
	flags.StringVar(&s.mutant, "mutant", "", "build the mutant with this `name` and run it instead of the correct code")
	known := flags.String("findings", "",
		"accept failures of availability or timing whose causes are harmless according to this `file`, such as "+findings.File)
	var g gate
	flags.StringVar(&g.Base, "base", "", "rerun each failing seed on this git `revision`, and count only the failures that are new")
	flags.IntVar(&g.Tolerate, "tolerate", 0,
		"with --base, allow `N` new failures of availability or timing")

	if err := runner.ParseFlags(flags, args); err != nil {
		return nil, err
	}
	if err := finish(); err != nil {
		return nil, err
	}

	switch hasBase := runner.IsSet(flags, "base"); {
	case !hasBase && runner.IsSet(flags, "tolerate"):
		return nil, errors.New("--tolerate needs --base, which decides whether a failure is new")
	case g.Tolerate < 0:
		return nil, fmt.Errorf("--tolerate is %d; it must be at least 0", g.Tolerate)
	case hasBase && s.maxKinds > 0:
		return nil, errors.New("--max-kinds cannot be combined with --base: inherited failures would end the sweep before its verdict")
	case hasBase && *known != "":
		return nil, errors.New("--findings cannot be combined with --base, which decides whether a failure is new")
	case hasBase:
		s.gate = &g
	case *known != "":
		list, err := findings.Read(*known)
		if err != nil {
			return nil, fmt.Errorf("--findings: %w", err)
		}
		s.findings = list
	}
	return s, s.checkOutputs()
}

func (s *sweeping) checkOutputs() error {
	for _, output := range [][2]string{{"--summary", s.summaryFile}, {"--hashes", s.hashesFile}} {
		if output[1] == "" {
			continue
		}
		if err := runner.CheckWritable(output[1]); err != nil {
			return fmt.Errorf("%s needs a writable file: %w", output[0], err)
		}
	}

	if s.reportDir != "" {
		if err := runner.CheckWritable(filepath.Join(s.reportDir, reportFile)); err != nil {
			return fmt.Errorf("--report needs a writable directory: %w", err)
		}
	}
	return nil
}

// sweepFlags defines the flags that select and limit the runs. Call finish after parsing to apply them.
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
		"fail if more than this `percentage` of the seeds, rounded up, has a linearizability search without a verdict, beyond those of --base")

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
