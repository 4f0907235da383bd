//go:build linux

// Backlog checks on real processes that maintenance costs what changed, not what is stored. It prints a table with a column for each
// size of backlog, and fails if a figure misses its target.
//
//	make backlog
//	make backlog BACKLOG='-sizes 100MB,300MB -case restart,purge -down 3s'
//
// For each size, it fills one queue of a three-node cluster with incompressible messages of 250 KB. The cases then share that cluster:
//
//	restart      a rolling restart under a constant load, which waits only for /health/ready
//	clients      the rate of saturating clients while a node catches up and while one is replaced, with the default settings
//	unthrottled  the time of a catch-up and of a replacement, without a rate limit or clients
//	audit        receives the whole backlog, to show that the cases above lost none of it
//	purge        how soon idle nodes return the space of the purged backlog
//	backup       an incremental backup beside a full one, and imports beside sends, on single nodes with smaller messages
//	nats         the same as unthrottled, for NATS JetStream
//	fifo, fair   the rates of a single node behind -groups message groups, beside release 0.4.0; only with the smallest size
//
// The data goes to $TMPDIR, which needs four times the largest size and must be on a disk.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsd/jepsen/internal/testbed"
)

var (
	sizeList = flag.String("sizes", "1GB,10GB", "comma-separated `sizes` of the backlog")
	caseList = flag.String("case", "", "comma-separated `names` of the cases to run; empty runs all")
	downtime = flag.Duration("down", 30*time.Second, "how long a restarted node stays down")
	timeout  = flag.Duration("timeout", 20*time.Minute, "time limit of each case")
)

// scenario is a case. It records its figures in the bench, and returns an error only if it could not measure them.
type scenario struct {
	name string
	run  func(context.Context, *bench) error
}

// scenarios run in this order. Those that need the backlog go before audit, and those that start their own servers after purge.
var scenarios = []scenario{
	{"restart", rollingRestart},
	{"clients", clientRate},
	{"unthrottled", unthrottled},
	{"audit", audit},
	{"purge", purge},
	{"backup", backupAndImport},
	{"nats", besideNATS},
	{"fifo", manyGroups("FIFO", "orders.fifo")},
	{"fair", manyGroups("fair", "orders")},
}

func main() { testbed.Main(run) }

func run(ctx context.Context) error {
	if flag.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q: select cases with -case", flag.Arg(0))
	}
	if *downtime < time.Second {
		return fmt.Errorf("-down is %v, want at least 1s", *downtime)
	}

	sizes, err1 := parseSizes(*sizeList)
	selected, err2 := selectScenarios(*caseList)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}

	dir, err := os.MkdirTemp("", "backlog")
	if err != nil {
		return err
	}

	programs := filepath.Join(dir, "bin")
	defer os.RemoveAll(programs)
	if err := testbed.Build(programs); err != nil {
		return err
	}

	results := &table{sizes: sizes}
	for _, size := range sizes {
		b := &bench{size: size, dir: dir, programs: programs, table: results}
		err = errors.Join(err, b.run(ctx, selected))
	}

	fmt.Print(results)
	if err = errors.Join(err, results.check()); err != nil {
		return fmt.Errorf("%w\nlogs: %s", err, dir)
	}
	return os.RemoveAll(dir)
}

var sizePattern = regexp.MustCompile(`^(\d{1,6}(?:\.\d+)?) *([MG]I?)B?$`)

// parseSizes returns sizes in bytes, in ascending order.
func parseSizes(list string) (sizes []int64, err error) {
	units := map[string]float64{"M": 1e6, "G": 1e9, "MI": 1 << 20, "GI": 1 << 30}
	for text := range strings.SplitSeq(list, ",") {
		var size float64
		if match := sizePattern.FindStringSubmatch(strings.ToUpper(strings.TrimSpace(text))); match != nil {
			size, _ = strconv.ParseFloat(match[1], 64)
			size *= units[match[2]]
		}
		if size < 1e6 || size > maxBacklog {
			return nil, fmt.Errorf("-sizes has %q, want a size from 1MB to %vGB", text, maxBacklog/1e9)
		}
		sizes = append(sizes, int64(size))
	}

	slices.Sort(sizes)
	return slices.Compact(sizes), nil
}

func selectScenarios(list string) (selected []scenario, err error) {
	wanted := strings.Fields(strings.ReplaceAll(strings.ToLower(list), ",", " "))
	var names []string
	for _, s := range scenarios {
		names = append(names, s.name)
		if len(wanted) == 0 || slices.Contains(wanted, s.name) {
			selected = append(selected, s)
		}
	}

	for _, name := range wanted {
		if !slices.Contains(names, name) {
			return nil, fmt.Errorf("-case has %q, want some of %s", name, strings.Join(names, ", "))
		}
	}
	return selected, nil
}
