package tree

import (
	"iter"
	"slices"
	"strings"
)

// Kind is the type of a value.
type Kind uint8

const (
	// Absent is the kind of a nil *Value, and of a deferred value that turns out not to exist.
	Absent Kind = iota
	Null
	// Scalar is a string, number or boolean. It keeps its text, because each format has its own rules for the types.
	Scalar
	List
	Map
	// Unresolved is a value that depends on something that is not available, such as a parameter without a default.
	Unresolved

	pending   // deferred and not yet computed
	computing // deferred and being computed
	computed  // deferred; result holds the value
)

func (k Kind) String() string {
	return [...]string{"nothing", "no value", "a scalar", "a list", "a mapping", "an unresolved value"}[k]
}

// Value is a node of the tree. Its methods accept nil, and compute a deferred value first. Aliases and references share values.
type Value struct {
	Pos
	kind     Kind
	bare     bool   // a scalar that was written without quotes
	searched bool   // a mapping in which a key has been looked up
	text     string // a scalar's text, the reason why a value is unresolved, or the YAML tag that a mapping stands for
	entries  []entry
	index    map[string]int // by key; only in large mappings
	compute  func() *Value
	result   *Value
}

// Key is the key of a mapping's entry.
type Key struct {
	Pos
	Name string
}

type entry struct {
	Key
	value *Value
	read  bool // see [Value.Walk]
}

func (p Pos) newValue(kind Kind, text string) *Value {
	p.chargeNode()
	return &Value{Pos: p, kind: kind, text: text}
}

// NewNull returns a null.
func (p Pos) NewNull() *Value { return p.newValue(Null, "") }

// NewString returns a scalar that is a string whatever its text.
func (p Pos) NewString(text string) *Value { return p.newValue(Scalar, text) }

// NewBare returns an unquoted scalar, which may be a number or a boolean.
func (p Pos) NewBare(text string) *Value {
	v := p.newValue(Scalar, text)
	v.bare = true
	return v
}

// NewList returns an empty list.
func (p Pos) NewList() *Value { return p.newValue(List, "") }

// NewMap returns an empty mapping.
func (p Pos) NewMap() *Value { return p.newValue(Map, "") }

// Unresolvedf returns an unresolved value with the reason.
func (p Pos) Unresolvedf(format string, args ...any) *Value {
	reason := message(format, args...)
	p.chargeBytes(len(reason))
	return p.newValue(Unresolved, reason)
}

// Defer returns a value that is computed once, when it is first used.
func (p Pos) Defer(compute func() *Value) *Value {
	p.chargeNode() // for the closure
	v := p.newValue(pending, "")
	v.compute = compute
	return v
}

// IsDeferred reports whether v was created by [Pos.Defer]. It does not compute v.
func (v *Value) IsDeferred() bool { return v != nil && v.kind >= pending }

// Resolve returns the result of a deferred value, or else v.
func (v *Value) Resolve() *Value {
	if !v.IsDeferred() {
		return v
	}

	switch v.kind {
	case computing:
		return v.Unresolvedf("the value refers to itself")
	case pending:
		v.Enter()
		v.kind = computing
		v.result = v.compute().Resolve()
		v.kind = computed
		v.compute = nil
		v.Leave()
	}
	return v.result
}

// Kind returns the type of v.
func (v *Value) Kind() Kind {
	v = v.Resolve()
	if v == nil {
		return Absent
	}
	return v.kind
}

// IsSet reports whether v is neither absent nor null.
func (v *Value) IsSet() bool { return v.Kind() > Null }

// IsBare reports whether v is a scalar that was written without quotes.
func (v *Value) IsBare() bool { return v.Kind() == Scalar && v.Resolve().bare }

// Text returns the text of a scalar, and "" for any other value.
func (v *Value) Text() string {
	v = v.Resolve()
	if v.Kind() != Scalar {
		return ""
	}
	v.chargeBytes(len(v.text))
	return v.text
}

// Err returns the reason why v is unresolved, or nil. [Skip] turns that error into a warning.
func (v *Value) Err() error {
	v = v.Resolve()
	if v.Kind() != Unresolved {
		return nil
	}
	return &Error{at: v.Pos, text: v.text, unresolved: true}
}

// Reason returns why v is unresolved, without its position, or "".
func (v *Value) Reason() string {
	if v.Kind() != Unresolved {
		return ""
	}
	return v.Resolve().text
}

// Expect returns an error unless v, which must not be nil, has the given kind. name describes v in the error.
func (v *Value) Expect(kind Kind, name string) error {
	switch r := v.Resolve(); {
	case r.Kind() == Unresolved:
		return r.Err()
	case !r.IsSet():
		return v.Errorf("%s has no value", name)
	case r.kind == kind:
		return nil
	case r.kind == Map && r.text != "":
		return r.tagError()
	case kind == Scalar:
		return v.Errorf("%s must be a string or a number, not %v", name, r.kind)
	case r.kind == Scalar:
		return v.Errorf("%s must be %v, not %q", name, kind, r.text)
	default:
		return v.Errorf("%s must be %v, not %v", name, kind, r.kind)
	}
}

func (v *Value) tagError() error {
	return v.Errorf("%s is valid only in CloudFormation templates: use a literal value", v.text)
}

// Get follows a path of keys. It returns nil if the path does not exist, and an unresolved value if it leads through one.
func (v *Value) Get(path ...string) *Value {
	for _, name := range path {
		v = v.Resolve()
		if v.Kind() == Unresolved {
			break
		}
		v = v.Peek(name)
	}
	return v.Resolve()
}

// Peek returns the value of a key without computing that value.
func (v *Value) Peek(name string) *Value {
	v = v.Resolve()
	if v.Kind() == Map {
		v.searched = true
		if i := v.find(name); i >= 0 {
			v.entries[i].read = true
			return v.entries[i].value
		}
	}
	return nil
}

func (v *Value) find(name string) int {
	if v.index == nil {
		return slices.IndexFunc(v.entries, func(e entry) bool { return e.Name == name })
	}
	if i, ok := v.index[name]; ok {
		return i
	}
	return -1
}

// maxUnindexed is the size up to which a mapping is searched linearly, which saves most mappings the memory of an index.
const maxUnindexed = 16

// Set adds or replaces an entry of a mapping under construction.
func (v *Value) Set(key Key, value *Value) {
	key.chargeNode()
	if i := v.find(key.Name); i >= 0 {
		v.entries[i] = entry{Key: key, value: value}
		return
	}

	v.entries = append(v.entries, entry{Key: key, value: value})
	if v.index == nil && len(v.entries) > maxUnindexed {
		v.index = make(map[string]int, cap(v.entries))
	}
	for i := len(v.index); v.index != nil && i < len(v.entries); i++ {
		key.chargeNode()
		v.index[v.entries[i].Name] = i
	}
}

// Append adds an item to a list under construction.
func (v *Value) Append(item *Value) {
	v.chargeNode()
	v.entries = append(v.entries, entry{value: item})
}

// Len returns the number of entries of a list or mapping, including deferred ones that may turn out to be absent.
func (v *Value) Len() int {
	v = v.Resolve()
	if v == nil {
		return 0
	}
	return len(v.entries)
}

// Index returns an item of a list, or nil.
func (v *Value) Index(i int) *Value {
	if v.Kind() != List || i < 0 || i >= v.Len() {
		return nil
	}
	return v.Resolve().entries[i].value.Resolve()
}

// Entries yields the entries of a mapping, or the items of a list with empty keys, without computing them.
func (v *Value) Entries() iter.Seq2[Key, *Value] {
	return func(yield func(Key, *Value) bool) {
		v := v.Resolve()
		for i := range v.Len() {
			e := v.entries[i]
			v.chargeBytes(visitBytes + len(e.Name))
			if !yield(e.Key, e.value) {
				return
			}
		}
	}
}

// Fields yields the computed entries of a mapping in their order, except absent ones. It yields nothing for any other value.
func (v *Value) Fields() iter.Seq2[Key, *Value] {
	return func(yield func(Key, *Value) bool) {
		if v.Kind() != Map {
			return
		}

		for i := range v.Len() {
			v.Resolve().entries[i].read = true
		}
		for key, value := range v.Entries() {
			value = value.Resolve()
			if value != nil && !yield(key, value) {
				return
			}
		}
	}
}

// Items returns the computed items of a list, except absent ones. It returns nil for any other value.
func (v *Value) Items() (items []*Value) {
	if v.Kind() != List {
		return nil
	}
	for _, item := range v.Entries() {
		item = item.Resolve()
		if item != nil {
			items = append(items, item)
		}
	}
	return items
}

// Join concatenates scalars into a string. The result is unresolved if a part is unresolved or not a scalar.
func (p Pos) Join(parts []*Value, separator string) *Value {
	texts := make([]string, len(parts))
	for i, part := range parts {
		switch kind := part.Kind(); kind {
		case Scalar:
			p.chargeBytes(len(separator))
			texts[i] = part.Text()
		case Unresolved:
			return part
		default:
			return p.Unresolvedf("expected a string to concatenate, found %v", kind)
		}
	}
	return p.NewString(strings.Join(texts, separator))
}

// Merge returns over, except that two mappings are merged recursively and that an absent value leaves under in effect. It modifies and
// computes neither argument.
func Merge(under, over *Value) *Value {
	if over == nil {
		return under
	}
	if under == nil || (!over.IsDeferred() && over.kind != Map) {
		return over
	}

	return over.Defer(func() *Value {
		switch {
		case over.Kind() == Absent, over.Kind() == Map && under.Kind() == Unresolved:
			return under
		case over.Kind() != Map || under.Kind() != Map:
			return over
		}
		return MergeMaps(over.Pos, under, over)
	})
}

// MergeMaps merges mappings recursively into a new one. Later mappings take precedence.
func MergeMaps(at Pos, maps ...*Value) *Value {
	merged := at.NewMap()
	for _, m := range maps {
		for key, value := range m.Entries() {
			merged.Set(key, Merge(merged.Peek(key.Name), value))
		}
	}
	return merged
}

// Interpolate replaces every scalar in a freshly parsed tree that contains marker with the deferred result of expand.
func (v *Value) Interpolate(marker string, expand func(scalar *Value) *Value) {
	visited := map[*Value]bool{}
	for stack := []*Value{v}; len(stack) > 0; {
		v, stack = stack[len(stack)-1], stack[:len(stack)-1]
		if v == nil || visited[v] {
			continue
		}

		visited[v] = true
		for _, e := range v.entries {
			stack = append(stack, e.value)
		}
		if v.kind == Scalar && strings.Contains(v.text, marker) {
			scalar := v.NewString(v.text)
			*v = *v.Defer(func() *Value { return expand(scalar) })
		}
	}
}
