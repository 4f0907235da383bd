package main

import (
	"os"
	"path/filepath"

	"sqsd/sim/mutants"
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

// binary returns the path of the binary that activates the named mutant.
func (h *mutationTest) binary(name string) string { return filepath.Join(h.dir, name) }
