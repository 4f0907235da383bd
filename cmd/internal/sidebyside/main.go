// Command sidebyside runs each test of a test binary in a process of its own, several at a time:
//
//	go test -exec 'go run sqsd/cmd/internal/sidebyside' ./cmd/sqsd/e2e
//
// It is for tests that mostly wait, but cannot call t.Parallel because they change the environment or the working directory. It does not
// merge profiles or run benchmarks.
package main

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"
)

func main() {
	processes := flag.Int("n", 3*runtime.GOMAXPROCS(0), "the number of tests that run at a time")
	flag.Parse()
	log.SetFlags(0)

	if flag.NArg() == 0 || *processes < 1 {
		log.Fatal("usage: sidebyside [-n PROCESSES] TEST-BINARY [FLAGS]")
	}
	if err := run(os.Stdout, *processes, flag.Arg(0), flag.Args()[1:]); err != nil {
		log.Fatal(err)
	}
}

// run runs all selected tests, also after a failure, and prints the output of each when it ends.
func run(out io.Writer, processes int, binary string, flags []string) error {
	patterns, err := split(binary, flags)
	if err != nil {
		return err
	}

	var printing sync.Mutex
	var tests errgroup.Group
	tests.SetLimit(processes)
	for _, pattern := range patterns {
		tests.Go(func() error {
			output, err := exec.Command(binary, append(slices.Clip(flags), runFlag+pattern)...).CombinedOutput()

			printing.Lock()
			defer printing.Unlock()
			fmt.Fprintf(out, "%s", bytes.TrimSuffix(output, []byte("PASS\n")))
			if err != nil {
				fmt.Fprintf(out, "-run '%s': %v\n", pattern, err) // a process that crashes may not have named its test
			}
			return err
		})
	}
	return tests.Wait()
}

// runFlag is how "go test" passes -run to the binary. The last occurrence counts.
const runFlag = "-test.run="

var testName = regexp.MustCompile(`(?m)^(Test|Fuzz|Example)\S*`)

// split returns the -run pattern of each process. A selection of subtests stays whole, because a binary cannot list them.
func split(binary string, flags []string) (patterns []string, err error) {
	selection := "."
	for _, f := range flags {
		if pattern, ok := strings.CutPrefix(f, runFlag); ok && pattern != "" {
			selection = pattern
		}
	}
	if strings.Contains(selection, "/") {
		return []string{selection}, nil
	}

	list, err := exec.Command(binary, "-test.list="+selection).CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("listing the tests: %w\n%s", err, list)
	}

	for _, name := range testName.FindAllString(string(list), -1) {
		patterns = append(patterns, "^"+name+"$")
	}
	if len(patterns) == 0 {
		return []string{selection}, nil // the binary warns that it has no tests to run
	}
	return patterns, nil
}
