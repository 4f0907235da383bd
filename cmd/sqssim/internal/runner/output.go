package runner

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"sqsd/cmd/internal/text"
	"sqsd/sim/world"
)

// CommandLine returns the command that replays or shrinks a seed.
func CommandLine(what string, j Job) string {
	c := fmt.Sprintf("go run ./cmd/sqssim %s --seed %d", what, j.Seed)
	if j.Profile != world.Default {
		c += " --profile " + string(j.Profile)
	}
	return c + storeFlag(j.Pebble)
}

// PlanCommand returns the command that replays a plan file.
func PlanCommand(file string, pebble bool) string {
	return "go run ./cmd/sqssim replay --plan " + text.ShellQuote(file) + storeFlag(pebble)
}

// storeFlag returns the --store suffix of a command, if it needs one.
func storeFlag(pebble bool) string {
	if pebble {
		return " --store pebble"
	}
	return ""
}

// WithMutant makes a command run the named mutant, if any.
func WithMutant(command, mutant string) string {
	if mutant == "" {
		return command
	}
	return command + " --mutant " + text.ShellQuote(mutant)
}

// Indented formats lines that belong to the preceding one.
func Indented(commands []string) string {
	var b strings.Builder
	for _, c := range commands {
		fmt.Fprintf(&b, "     %s\n", c)
	}
	return b.String()
}

// Comment returns the header of a plan file.
func Comment(report *world.Report) string {
	if report.Violation == nil {
		return report.Plan.String() + "\npassed"
	}
	return report.Plan.String() + "\n" + report.Violation.Error()
}

// DescribeInconclusive describes the searches of a run that have no verdict.
func DescribeInconclusive(inconclusive, searches int) string {
	return fmt.Sprintf("%d of %d porcupine searches took too many steps", inconclusive, searches)
}

// WriteFile writes a file, and creates its directory.
func WriteFile(path string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, content, 0o644)
}

// CheckWritable reports whether WriteFile would fail, so that a command finds out before its long work. It changes no file.
func CheckWritable(path string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}

	if _, err := os.Lstat(path); errors.Is(err, os.ErrNotExist) {
		probe, err := os.CreateTemp(filepath.Dir(path), ".writable-") // another process may be checking or writing path itself
		if err != nil {
			return err
		}
		return errors.Join(probe.Close(), os.Remove(probe.Name()))
	} else if err != nil {
		return err
	}

	if info, err := os.Stat(path); err != nil || (!info.IsDir() && !info.Mode().IsRegular()) {
		return nil // closing a pipe would end its reader's input
	}
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return file.Close()
}
