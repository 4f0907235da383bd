package sweep

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sqsd/cmd/sqssim/internal/runner"
)

// These environment variables list, separated by commas, the seeds at which a test's worker crashes or hangs.
const (
	dyingSeeds   = "SQSSIM_TEST_DYING_SEEDS"
	hangingSeeds = "SQSSIM_TEST_HANGING_SEEDS"
)

// TestMain lets the test binary act as a worker.
func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == runner.WorkerCommand {
		if err := runner.Work(&disturbed{jobs: json.NewDecoder(os.Stdin)}, os.Stdout); err != nil {
			panic(err)
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// disturbed reads jobs, but crashes or hangs at selected seeds.
type disturbed struct {
	jobs *json.Decoder
	line []byte
}

func (d *disturbed) Read(p []byte) (int, error) {
	if len(d.line) == 0 {
		var j runner.Job
		if err := d.jobs.Decode(&j); err != nil {
			return 0, err
		}
		if named(dyingSeeds, j.Seed) {
			fmt.Fprintln(os.Stderr, "out of order")
			os.Exit(3)
		}
		if named(hangingSeeds, j.Seed) {
			_, _ = io.Copy(io.Discard, os.Stdin)
		}
		var err error
		if d.line, err = json.Marshal(j); err != nil {
			return 0, err
		}
	}
	n := copy(p, d.line)
	d.line = d.line[n:]
	return n, nil
}

func named(variable string, seed uint64) bool {
	return slices.Contains(strings.Split(os.Getenv(variable), ","), strconv.FormatUint(seed, 10))
}
