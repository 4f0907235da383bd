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
		in.collect(object)
	}
	return in
}

// subtree is a part of a message that is yet to be searched for the paths from first up to end. Their first offset bytes lead to it.
type subtree struct {
	value              any
	owner              int32 // the node that contains it
	first, end, offset int32
	isElement          bool // its owner is an array of several objects, so it becomes a node
}

// collect fills the fields. It descends into arrays, and a key may contain dots. It keeps its own stack, because a path can be as deep as
// a message.
func (in *Input) collect(message map[string]any) {
	pending := append(make([]subtree, 0, 8), subtree{value: message, end: int32(len(in.paths))})
	for len(pending) > 0 {
		s := pending[len(pending)-1]
		pending = pending[:len(pending)-1]
		if s.isElement {
			s.owner = in.addNode(s.owner, false)
		}

		switch value := s.value.(type) {
		case []any:
			pending = in.collectArray(pending, s, value)
		case map[string]any:
			pending = in.collectObject(pending, s, value)
		}
	}
}

// collectArray adds the non-empty objects in an array and in its nested arrays to pending.
func (in *Input) collectArray(pending []subtree, s subtree, array []any) []subtree {
	before := len(pending)
	for element := range flattened(array) {
		if object, _ := element.(map[string]any); len(object) > 0 {
			s.value = element
			pending = append(pending, s)
		}
	}

	if objects := pending[before:]; len(objects) > 1 {
		owner := in.addNode(s.owner, true)
		for i := range objects {
			objects[i].owner = owner
			objects[i].isElement = true
		}
		slices.Reverse(objects)
	}
	return pending
}

// collectObject adds the members at which a path ends to the fields, and those through which one leads to pending.
func (in *Input) collectObject(pending []subtree, s subtree, object map[string]any) []subtree {
	search := func(key string) int32 {
		paths := in.paths[s.first:s.end]
		return s.first + int32(sort.Search(len(paths), func(i int) bool { return paths[i][s.offset:] >= key }))
	}

	for key, child := range object { // order: no result depends on the order of leaves or nodes
		i := search(key)
		if i == s.end || !strings.HasPrefix(in.paths[i][s.offset:], key) {
			continue
		}

		if in.paths[i][s.offset:] == key {
			in.fields[i] = in.fields[i].with(child, s.owner)
		}
		if first, end := search(key+"."), search(key+string('.'+1)); first < end {
			pending = append(pending, subtree{value: child, owner: s.owner, first: first, end: end, offset: s.offset + int32(len(key)) + 1})
		}
	}
	return pending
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
