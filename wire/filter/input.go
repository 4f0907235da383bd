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
	nodes  []node   // nil unless a path leads through an array of several objects
}

// NewInput collects the leaves at the paths in a value from [Decode].
func NewInput(paths Paths, value any) *Input {
	in := &Input{paths: paths.sorted}
	if object, _ := value.(map[string]any); len(object) > 0 {
		in.fields = make([]*field, len(in.paths))
		in.collect(value, 0, in.paths, in.fields, 0)
	}
	return in
}

// collect fills the fields of the paths below a value, which is in the node owner. The first offset bytes of each path lead to the value.
// It descends into arrays, and a key may contain dots.
func (in *Input) collect(value any, owner int32, paths []string, fields []*field, offset int) {
	switch value := value.(type) {
	case []any:
		if objects := appendObjects(make([]map[string]any, 0, 4), value); len(objects) == 1 {
			in.collect(objects[0], owner, paths, fields, offset)
		} else if len(objects) > 1 {
			array := in.addNode(owner, true)
			for _, object := range objects {
				in.collect(object, in.addNode(array, false), paths, fields, offset)
			}
		}
	case map[string]any:
		search := func(key string) int {
			return sort.Search(len(paths), func(i int) bool { return paths[i][offset:] >= key })
		}
		for key, child := range value { // order: no result depends on the order of leaves or nodes
			i := search(key)
			if i == len(paths) || !strings.HasPrefix(paths[i][offset:], key) {
				continue
			}
			if paths[i][offset:] == key {
				fields[i] = fields[i].with(child, owner)
			}
			if from, to := search(key+"."), search(key+string('.'+1)); from < to {
				in.collect(child, owner, paths[from:to], fields[from:to], offset+len(key)+1)
			}
		}
	}
}

// appendObjects appends the non-empty objects in an array and in its nested arrays.
func appendObjects(objects []map[string]any, array []any) []map[string]any {
	for _, element := range array {
		if nested, isArray := element.([]any); isArray {
			objects = appendObjects(objects, nested)
		} else if object, _ := element.(map[string]any); len(object) > 0 {
			objects = append(objects, object)
		}
	}
	return objects
}

// Matches is like [Policy.Matches], for a policy whose paths the input has. If ctx is canceled, it returns early with an arbitrary result.
func (in *Input) Matches(ctx context.Context, p *Policy) bool {
	return in.keysMatch(ctx, p) && in.elementsAgree(ctx, p)
}

// Mismatch returns the keys of the policy that stop the message, as sorted, dotted paths. If no alternative of "$or" matches, it includes
// the keys that stop each. If the keys match only in different elements of an array, it returns those below arrays. The result is empty if
// and only if the policy matches.
func (in *Input) Mismatch(ctx context.Context, p *Policy) (keys []string) {
	failed := in.failures(ctx, p)
	if len(failed) == 0 && !in.elementsAgree(ctx, p) {
		failed = in.belowArrays(p)
	}
	for _, c := range failed {
		keys = append(keys, c.path)
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// keysMatch evaluates each key of a policy separately.
func (in *Input) keysMatch(ctx context.Context, p *Policy) bool {
	for _, c := range p.conditions {
		if !in.satisfies(ctx, c) {
			return false
		}
	}
	return !slices.ContainsFunc(p.choices, func(choice []*Policy) bool { return !in.matchesOne(ctx, choice) })
}

// failures returns the conditions for which keysMatch fails.
func (in *Input) failures(ctx context.Context, p *Policy) []*condition {
	failed := slices.DeleteFunc(slices.Clone(p.conditions), func(c *condition) bool { return in.satisfies(ctx, c) })
	for _, choice := range p.choices {
		if !in.matchesOne(ctx, choice) {
			for _, branch := range choice {
				failed = append(failed, in.failures(ctx, branch)...)
			}
		}
	}
	return failed
}

func (in *Input) matchesOne(ctx context.Context, choice []*Policy) bool {
	return slices.ContainsFunc(choice, func(branch *Policy) bool { return in.keysMatch(ctx, branch) })
}

// satisfies evaluates a condition. It leaves absence below an array to elementsAgree, because that depends on the other keys.
func (in *Input) satisfies(ctx context.Context, c *condition) bool {
	if in.fields == nil {
		return false
	}
	if f := in.field(c); f != nil {
		mayBeAbsent := c.absent && f.isBelowArray()
		return mayBeAbsent || f.matchesAny(ctx, c.matches)
	}
	return c.absent
}

func (in *Input) field(c *condition) *field {
	i, _ := slices.BinarySearch(in.paths, c.path)
	return in.fields[i]
}
