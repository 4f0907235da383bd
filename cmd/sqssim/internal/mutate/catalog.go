package mutate

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"sqsd/sim/mutants"
	"sqsd/sim/mutants/auto"
	"sqsd/sim/world"
)

// recordedSeedFactor scales a mutant's equivalence limit with its recorded seed, because code that runs in every seed may matter in few.
const recordedSeedFactor = 20

// loadCatalog selects and instruments catalog mutants.
func (c *campaign) loadCatalog() error {
	all, err := mutants.All()
	if err != nil {
		return err
	}
	selected, err := selectMutants(all, c.only)
	if err != nil {
		return err
	}

	file := filepath.Join(c.root, mutants.SeedsFile)
	recorded, err := mutants.ReadSeeds(file)
	if err != nil {
		return err
	}
	c.saveSeed = func(name string, seed uint64) error {
		recorded[name] = seed
		return recorded.Write(file, all)
	}

	for _, m := range selected {
		profile, err := world.ParseProfile(cmp.Or(m.Profile, string(world.Default)))
		if err != nil {
			return fmt.Errorf("%s: %w", m.Name, err)
		}
		plan, err := os.ReadFile(filepath.Join(c.root, mutants.PlanFile(m.Name)))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		site := auto.Site{ID: m.Name, Change: m.Description}
		c.selected = append(c.selected, mutant{site, m.Class, m.Headlines, profile, recorded[m.Name], string(plan)})
	}

	c.available = len(all)
	c.overlay, err = mutants.Apply(c.root, selected)
	return err
}

// selectMutants applies --only. Every name must match, or a typo would pass for a caught mutant.
func selectMutants(all []mutants.Mutant, only string) ([]mutants.Mutant, error) {
	for name := range strings.SplitSeq(only, ",") {
		if !slices.ContainsFunc(all, func(m mutants.Mutant) bool { return wanted(name, m) }) {
			return nil, fmt.Errorf("unknown mutant %q: want a name or class from sim/mutants/*.txt", name)
		}
	}

	selected := slices.DeleteFunc(slices.Clone(all), func(m mutants.Mutant) bool { return !wanted(only, m) })
	if len(selected) == 0 {
		return nil, fmt.Errorf("--only %q names no mutant", only)
	}
	return selected, nil
}

// wanted reports whether --only selects a mutant.
func wanted(only string, m mutants.Mutant) bool {
	list := strings.Split(only, ",")
	return only == "" || slices.Contains(list, m.Class) || slices.Contains(list, m.Name) ||
		(!m.Numbered() && slices.Contains(list, "own"))
}
