package filter

import (
	"context"
	"slices"
	"sort"
	"strings"
)

// Paths is the set of paths that some policies test.
type Paths struct{ sorted []string }

// PathsOf returns the paths that the policies test.
func PathsOf(policies ...*Policy) Paths {
	var all []string
	for _, p := range policies {
		for _, c := range p.allConditions() {
			all = append(all, c.path)
		}
	}
	slices.Sort(all)
	return Paths{slices.Compact(all)}
}

// Input is a message that is prepared for many policies. It is not safe for concurrent use.
type Input struct {
	paths  []string
	fields []*field // one per path, nil if the path has no leaf; the slice is nil if no policy can match
}

// NewInput collects the leaves at the paths in a value from [Decode].
func NewInput(paths Paths, value any) *Input {
	in := &Input{paths: paths.sorted}
	if object, _ := value.(map[string]any); len(object) > 0 {
		in.fields = make([]*field, len(in.paths))
		collect(value, in.paths, in.fields, 0)
	}
	return in
}

// collect fills the fields of the paths below a value. The first offset bytes of each path lead to the value. It descends into arrays, and
// a key may contain dots.
func collect(value any, paths []string, fields []*field, offset int) {
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			collect(element, paths, fields, offset)
		}
	case map[string]any:
		search := func(key string) int {
			return sort.Search(len(paths), func(i int) bool { return paths[i][offset:] >= key })
		}
		for key, child := range value { // order: no result depends on the order of a field's leaves
			i := search(key)
			if i == len(paths) || !strings.HasPrefix(paths[i][offset:], key) {
				continue
			}
			if paths[i][offset:] == key {
				fields[i] = fields[i].with(child)
			}
			if from, to := search(key+"."), search(key+string('.'+1)); from < to {
				collect(child, paths[from:to], fields[from:to], offset+len(key)+1)
			}
		}
	}
}

// Matches is like [Policy.Matches], for a policy whose paths the input has. If ctx is canceled, it returns early with an arbitrary result.
func (in *Input) Matches(ctx context.Context, p *Policy) bool {
	for i := range p.conditions {
		if !in.satisfies(ctx, &p.conditions[i]) {
			return false
		}
	}
	return !slices.ContainsFunc(p.choices, func(choice []*Policy) bool { return !in.matchesOne(ctx, choice) })
}

// Mismatch returns the keys of the policy that stop the message, as sorted, dotted paths. If no alternative of "$or" matches, it includes
// the keys that stop each. The result is empty if and only if the policy matches.
func (in *Input) Mismatch(ctx context.Context, p *Policy) (keys []string) {
	for _, c := range p.conditions {
		if !in.satisfies(ctx, &c) {
			keys = append(keys, c.path)
		}
	}
	for _, choice := range p.choices {
		if !in.matchesOne(ctx, choice) {
			for _, branch := range choice {
				keys = append(keys, in.Mismatch(ctx, branch)...)
			}
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

func (in *Input) matchesOne(ctx context.Context, choice []*Policy) bool {
	return slices.ContainsFunc(choice, func(branch *Policy) bool { return in.Matches(ctx, branch) })
}

func (in *Input) satisfies(ctx context.Context, c *condition) bool {
	if in.fields == nil {
		return false
	}
	i, _ := slices.BinarySearch(in.paths, c.path)
	if f := in.fields[i]; f != nil {
		return f.matchesAny(ctx, c.matches)
	}
	return c.absent
}

// field holds the leaves at one path.
type field struct {
	leaves []any
	cost   int // of one scan, in bytes
	scans  int
	index  *index
}

// An index pays off only for a large field that many operators test.
const (
	leafCost     = 32
	maxSmallCost = 256
	maxScans     = 32
)

// with adds a leaf, or the leaves of an array. Like append, it accepts nil.
func (f *field) with(value any) *field {
	switch value := value.(type) {
	case map[string]any:
	case []any:
		for _, element := range value {
			f = f.with(element)
		}
	default:
		if f == nil {
			f = &field{}
		}
		text, _ := value.(string)
		large, _ := value.(number)
		f.leaves, f.cost = append(f.leaves, value), f.cost+leafCost+len(text)+len(large.digits)
	}
	return f
}

func (f *field) matchesAny(ctx context.Context, matchers []matcher) bool {
	for _, m := range matchers {
		if f.cost > maxSmallCost && f.index == nil {
			patterns, _ := m.(excludedPatterns)
			if f.scans += max(1, len(patterns)); f.scans > maxScans {
				f.index = newIndex(f.leaves)
			}
		}
		if f.index != nil {
			if ctx.Err() != nil || m.search(f.index) {
				return true
			}
			continue
		}
		for _, leaf := range f.leaves {
			if m.accepts(leaf) {
				return true
			}
		}
	}
	return false
}
