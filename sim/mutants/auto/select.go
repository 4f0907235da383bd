package auto

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"
)

// Shuffle puts sites in a random order, so that every prefix is a uniform sample. A site's rank depends only on the seed and its ID:
// the same seed draws nearly the same sample from a later commit.
func Shuffle(sites []Site, seed uint64) {
	prefix := strconv.FormatUint(seed, 10)
	slices.SortFunc(sites, func(a, b Site) int {
		return cmp.Compare(xxhash.Sum64String(prefix+a.ID), xxhash.Sum64String(prefix+b.ID))
	})
}

var hunkHeader = regexp.MustCompile(`^@@ \S+ \+(\d+)(?:,(\d+))? @@`)

// ChangedSince keeps the sites on lines that differ between a commit and the working tree, including untracked files.
func ChangedSince(root, commit string, sites []Site) ([]Site, error) {
	diff, err := output(root, "git", "diff", "--unified=0", "--inter-hunk-context=0", "--no-prefix", "--no-color", "--no-ext-diff",
		"--relative", "--end-of-options", commit, "--", "*.go")
	if err != nil {
		return nil, fmt.Errorf("changes since %q: %w", commit, err)
	}
	untracked, err := output(root, "git", "ls-files", "--others", "--exclude-standard", "--", "*.go")
	if err != nil {
		return nil, err
	}

	type lines struct{ first, last int }
	changed := map[string][]lines{}
	added := strings.Fields(untracked)
	file := ""
	for line := range strings.Lines(diff) {
		if name, ok := strings.CutPrefix(line, "+++ "); ok {
			file = strings.TrimSpace(name)
		} else if hunk := hunkHeader.FindStringSubmatch(line); hunk != nil {
			first, _ := strconv.Atoi(hunk[1])
			count, _ := strconv.Atoi(cmp.Or(hunk[2], "1"))
			changed[file] = append(changed[file], lines{first, first + cmp.Or(count, 2) - 1}) // A deletion selects its two neighbors.
		}
	}

	return slices.DeleteFunc(sites, func(s Site) bool {
		overlaps := func(l lines) bool { return l.first <= s.lastLine && s.Line <= l.last }
		return !slices.Contains(added, s.File) && !slices.ContainsFunc(changed[s.File], overlaps)
	}), nil
}
