package main

import (
	"os"
	"path/filepath"

	"sqsd/sim/mutants"
)

// build makes a program with all mutants in it.
func (h *mutationTest) build(all []mutants.Mutant) error {
	changed, err := mutants.Apply(h.root, all)
	if err != nil {
		return err
	}
	return mutants.Build(h.root, "./cmd/sqssim", filepath.Join(h.dir, "sqssim"), changed)
}

// program is the built program under the name of a mutant: by that it knows which one it has.
func (h *mutationTest) program(m *mutants.Mutant) (path string, err error) {
	path = filepath.Join(h.dir, m.Name)
	return path, os.Link(filepath.Join(h.dir, "sqssim"), path)
}
