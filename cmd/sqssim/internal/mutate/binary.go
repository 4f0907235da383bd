package mutate

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"syscall"

	"github.com/cespare/xxhash/v2"

	"sqsd/cmd/internal/system"
	"sqsd/sim/calls/instrument"
	"sqsd/sim/mutants"
)

// unmutatedName is the name under which the binary activates no mutant.
const unmutatedName = "sqssim"

// binary returns the path under which the binary activates the named mutant. Each has its own directory, because IDs may differ only in
// case, which some file systems ignore. The path lacks the extension that the file has on Windows.
func (c *campaign) binary(name string) string {
	return filepath.Join(c.dir, strconv.FormatUint(xxhash.Sum64String(name), 16), name)
}

// withBinaries builds the selected mutants, calls use, and removes them, also after an interrupt.
func (c *campaign) withBinaries(use func(context.Context) error) (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	if c.dir, err = os.MkdirTemp("", "sqssim-mutants-"); err != nil {
		return err
	}
	defer os.RemoveAll(c.dir)

	if err := mutants.Build(c.root, "./cmd/sqssim", c.binary(unmutatedName), c.overlay); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}

	for _, m := range c.selected {
		built := c.binary(unmutatedName) + system.ExeSuffix
		link := c.binary(m.ID) + system.ExeSuffix
		if err := cmp.Or(os.Mkdir(filepath.Dir(link), 0o755), os.Link(built, link)); err != nil {
			return err
		}
	}
	return use(ctx)
}

// ExitStatus ends a command that another process has run and reported.
type ExitStatus int

func (s ExitStatus) Error() string { return fmt.Sprintf("exit status %d", int(s)) }

// Delegate builds a mutant and runs a command in it. It returns an [ExitStatus] if the command ran.
func Delegate(name string, args []string) error {
	c := &campaign{options: options{only: name}}
	if err := c.load(); err != nil {
		return err
	}
	if c.selected[0].ID != name {
		return fmt.Errorf("unknown mutant %q: want a single name, such as %s", name, c.selected[0].ID)
	}

	return c.withBinaries(func(ctx context.Context) error {
		run := exec.CommandContext(ctx, c.binary(name), args...)
		run.Stdin = os.Stdin
		run.Stdout = os.Stdout
		run.Stderr = os.Stderr
		run.Cancel = func() error { return run.Process.Signal(syscall.SIGTERM) } // lets shrink save its plan
		if err := run.Run(); run.ProcessState == nil || !run.ProcessState.Exited() {
			return err
		}
		return ExitStatus(run.ProcessState.ExitCode())
	})
}

// RunInstrumented builds a binary that records function calls, with the named mutant if any, and returns the output of a command in it.
func RunInstrumented(name string, in io.Reader, args ...string) (out []byte, err error) {
	c := &campaign{options: options{only: name}, overlay: map[string]string{}}
	if name == "" {
		c.root, err = mutants.SourceRoot()
	} else {
		err = c.load()
	}
	if err == nil {
		err = instrument.Overlay(c.root, c.overlay)
	}
	if err != nil {
		return nil, err
	}

	err = c.withBinaries(func(ctx context.Context) (err error) {
		run := exec.CommandContext(ctx, c.binary(cmp.Or(name, unmutatedName)), args...)
		run.Stdin = in
		run.Stderr = os.Stderr
		out, err = run.Output()
		return err
	})
	return out, err
}
