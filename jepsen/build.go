package jepsen

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"sqsd/jepsen/harness"
	"sqsd/sim/mutants"
)

// programName differs from sqsd, so that killing servers by name does not hit a test's nodes.
const programName = "jepsen-node"

// Build compiles cmd/sqsd into a directory and returns the binary's path.
func Build(dir string) (string, error) {
	return buildAs(harness.Build, dir)
}

func buildAs(build func(dir string, commands ...string) error, dir string) (string, error) {
	if err := build(dir, "sqsd"); err != nil {
		return "", err
	}
	binary := filepath.Join(dir, programName)
	return binary, os.Rename(filepath.Join(dir, "sqsd"), binary)
}

// A node reads the system clock in one place. Test builds add the offset in the file that clockVariable names.
const (
	clockSource   = "cmd/sqsd/internal/server/eventloop/loop.go"
	clockRead     = "m.runtime.Now().UnixMilli()"
	clockVariable = "SQSD_JEPSEN_CLOCK"
	clockText     = `package eventloop

import (
	"os"
	"sync/atomic"
	"syscall"
	"unsafe"
)

// ahead is this node's clock offset in milliseconds, in a file that the test writes.
var ahead = func() *atomic.Int64 {
	file, err := os.Open(os.Getenv("` + clockVariable + `"))
	if err != nil {
		return new(atomic.Int64)
	}
	shared, err := syscall.Mmap(int(file.Fd()), 0, 8, syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		panic(err)
	}
	return (*atomic.Int64)(unsafe.Pointer(&shared[0]))
}()
`
)

// BuildFaulty compiles cmd/sqsd with an adjustable clock, and with the named mutant if bug is not empty.
func BuildFaulty(dir, bug string) (string, error) {
	root, err := mutants.SourceRoot()
	if err != nil {
		return "", err
	}

	changed := map[string]string{}
	name := programName
	if bug != "" {
		name = bug // the mutant's name in the binary
		all, err := mutants.All()
		if err != nil {
			return "", err
		}
		i := slices.IndexFunc(all, func(m mutants.Mutant) bool { return m.Name == bug })
		if i < 0 {
			return "", fmt.Errorf("unknown mutant %q", bug)
		}
		if changed, err = mutants.Apply(root, all[i:i+1]); err != nil {
			return "", err
		}
	}

	source := filepath.Join(root, filepath.FromSlash(clockSource))
	text, err := os.ReadFile(source)
	if err != nil {
		return "", err
	}
	if strings.Count(string(text), clockRead) != 1 {
		return "", fmt.Errorf("%s does not read the clock by %s in one place", clockSource, clockRead)
	}

	changed[source] = strings.Replace(string(text), clockRead, clockRead+" + ahead.Load()", 1)
	changed[filepath.Join(filepath.Dir(source), "wrong_clock.go")] = clockText

	binary := filepath.Join(dir, name)
	return binary, mutants.Build(root, "./cmd/sqsd", binary, changed)
}
