package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"

	"sqsd/sim/mutants"
	"sqsd/sim/mutants/auto"
)

// unmutatedName is the name under which the binary activates no mutant.
const unmutatedName = "sqssim"

// build compiles one binary that contains all the mutants, and links it under the name of each.
func (h *mutationTest) build(root string, all []mutants.Mutant) error {
	changed, err := mutants.Apply(root, all)
	if err != nil {
		return err
	}
	if err := mutants.Build(root, "./cmd/sqssim", h.binary(unmutatedName), changed); err != nil {
		return err
	}
	for _, m := range all {
		if err := os.Link(h.binary(unmutatedName), h.binary(m.Name)); err != nil {
			return err
		}
	}
	return nil
}

// buildOne compiles the binary of a catalog mutant or an automatic one.
func (h *mutationTest) buildOne(root, name string) error {
	if auto.IsID(name) && !strings.Contains(name, ",") {
		sites, err := (&autoTest{root: root, only: name}).selectSites()
		if err != nil {
			return err
		}
		return mutants.Build(root, "./cmd/sqssim", h.binary(name), auto.Instrument(root, sites))
	}
	all, err := mutants.All()
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(m mutants.Mutant) bool { return m.Name == name })
	if i < 0 {
		return fmt.Errorf("unknown mutant %q: want a name from sim/mutants/*.txt", name)
	}
	return h.build(root, all[i:i+1])
}

// binary returns the path of the binary that activates the named mutant.
func (h *mutationTest) binary(name string) string { return filepath.Join(h.dir, name) }

// exitStatus ends a command that another process has run and reported.
type exitStatus int

func (s exitStatus) Error() string { return fmt.Sprintf("exit status %d", int(s)) }

// delegateToMutant builds a mutant and runs a command in it. It returns an exitStatus if the command ran.
func delegateToMutant(name string, args []string) error {
	root, err := mutants.SourceRoot()
	if err != nil {
		return err
	}
	h := &mutationTest{}
	if h.dir, err = os.MkdirTemp("", "sqssim-mutants-"); err != nil {
		return err
	}
	defer os.RemoveAll(h.dir)
	signal.Notify(make(chan os.Signal, 1), os.Interrupt) // Ctrl+C ends the child, and this process cleans up
	if err := h.buildOne(root, name); err != nil {
		return err
	}
	run := exec.Command(h.binary(name), args...)
	run.Stdin, run.Stdout, run.Stderr = os.Stdin, os.Stdout, os.Stderr
	var exit *exec.ExitError
	if err := run.Run(); err != nil && (!errors.As(err, &exit) || !exit.Exited()) {
		return err
	}
	return exitStatus(run.ProcessState.ExitCode())
}
