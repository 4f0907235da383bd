package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"

	"sqsd/cmd/sqssim/internal/runner"
)

// cover prints the statement coverage in a Go coverage profile, and reports whether it reaches the threshold.
func cover(args []string) (bool, error) {
	flags := flag.NewFlagSet("cover", flag.ExitOnError)
	file := flags.String("profile", "", "`file` with a coverage profile, as written by go tool covdata textfmt")
	least := flags.Float64("least", 90, "fail unless this `percentage` of the statements is covered")
	if err := runner.ParseFlags(flags, args); err != nil {
		return false, err
	}

	if *file == "" {
		return false, errors.New("specify --profile FILE")
	}
	profile, err := os.ReadFile(*file)
	if err != nil {
		return false, err
	}

	var reached, total int
	covered := map[string]bool{} // by block: a merged profile may list one several times
	for line := range strings.Lines(string(profile)) {
		if strings.HasPrefix(line, "mode: ") {
			continue
		}

		var block string
		var statements, count int
		if _, err := fmt.Sscan(line, &block, &statements, &count); err != nil {
			return false, fmt.Errorf("%s: invalid coverage block %q: %w", *file, line, err)
		}

		before, listed := covered[block]
		if !listed {
			total += statements
		}
		if !before && count > 0 {
			reached += statements
		}
		covered[block] = before || count > 0
	}

	percent := 100.0
	if total > 0 {
		percent = 100 * float64(reached) / float64(total)
	}
	fmt.Printf("%.1f %% of statements covered (%d of %d); required: %g %%\n", percent, reached, total, *least)
	return percent >= *least, nil
}
