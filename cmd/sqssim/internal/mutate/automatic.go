package mutate

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"sqsd/sim/mutants/auto"
)

// loadAutomatic selects and instruments automatic mutants. Their order is random, so that an interrupted campaign is a sample too.
func (c *campaign) loadAutomatic() error {
	dirs, err := auto.Packages(c.root)
	if err != nil {
		return err
	}
	if all := dirs; c.packages != "" {
		dirs = strings.Split(c.packages, ",")
		for i, name := range dirs {
			dirs[i] = strings.TrimPrefix(path.Clean(name), "sqsd/")
			if !slices.Contains(all, dirs[i]) {
				return fmt.Errorf("cannot mutate package %q: want one of %s", name, strings.Join(all, ", "))
			}
		}
	}

	slices.Sort(dirs)
	sites, err := auto.Find(c.root, slices.Compact(dirs))
	if err == nil && c.only != "" {
		sites, err = sitesByID(sites, strings.Split(c.only, ","))
	}
	if err == nil && c.since != "" {
		if sites, err = auto.ChangedSince(c.root, c.since, sites); err == nil && len(sites) == 0 {
			fmt.Fprintf(os.Stderr, "no line that changed since %s has a mutant: only simulated code in node/ is mutated\n", c.since)
		}
	}

	auto.Shuffle(sites, c.sampleSeed)
	c.available = len(sites)
	if c.sample > 0 {
		sites = sites[:min(c.sample, uint(len(sites)))]
	}

	for _, s := range sites {
		c.selected = append(c.selected, mutant{Site: s, class: s.Package()})
	}
	c.overlay = auto.Instrument(c.root, sites)
	return err
}

// sitesByID only warns if some IDs are unknown: a list of survivors outlives the code that it proves redundant.
func sitesByID(sites []auto.Site, ids []string) ([]auto.Site, error) {
	sites = slices.DeleteFunc(sites, func(s auto.Site) bool { return !slices.Contains(ids, s.ID) })
	if len(sites) == 0 {
		return nil, fmt.Errorf(`unknown mutant %q: want an ID from "sqssim mutants --list"`, ids[0])
	}

	for _, id := range ids {
		if !slices.ContainsFunc(sites, func(s auto.Site) bool { return s.ID == id }) {
			fmt.Fprintf(os.Stderr, "skipping unknown mutant %q\n", id)
		}
	}
	return sites, nil
}

func byPosition(a, b mutant) int {
	return cmp.Or(cmp.Compare(a.File, b.File), a.Line-b.Line, cmp.Compare(a.ID, b.ID))
}
