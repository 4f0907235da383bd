package mutants

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// SeedsFile is the path of the recorded [Seeds], relative to the module root. "sqssim mutants --record" rewrites it.
const SeedsFile = "sim/mutants/seeds.json"

// PlanFile is the path of a mutant's optional regression plan, relative to the module root.
func PlanFile(mutant string) string { return "sim/mutants/plans/" + mutant + ".plan" }

// Seeds maps a mutant's name to a seed that caught it when it was last recorded. These are hints: a change to the product or
// the simulator can draw a different run from the same seed.
type Seeds map[string]uint64

// ReadSeeds reads recorded seeds. A missing file counts as empty.
func ReadSeeds(path string) (Seeds, error) {
	seeds := Seeds{}
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &seeds)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("reading %s: %w", path, err)
	}
	return seeds, nil
}

// Write writes the seeds of the given mutants, and so drops those of mutants that no longer exist.
func (s Seeds) Write(path string, all []Mutant) error {
	kept := Seeds{}
	for _, m := range all {
		if seed, ok := s[m.Name]; ok {
			kept[m.Name] = seed
		}
	}

	text, err := json.MarshalIndent(kept, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(text, '\n'), 0o644)
}
