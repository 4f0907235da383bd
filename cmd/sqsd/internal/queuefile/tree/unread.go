package tree

// Walk calls visit for the mapping entries below v, and descends into those for which it returns true. unread reports that the interpreter
// has looked up keys in the entry's mapping, but not this one.
//
// Walk computes no deferred value, passing nil in its place, and enters a shared value once. It therefore needs no budget.
func (v *Value) Walk(visit func(key Key, value *Value, unread bool) (descend bool)) {
	entered := map[*Value]bool{}
	for queue := []*Value{v.known()}; len(queue) > 0; queue = queue[1:] {
		v := queue[0]
		if v.Len() == 0 || entered[v] {
			continue
		}
		entered[v] = true

		for _, e := range v.entries {
			if value := e.value.known(); v.kind == List || visit(e.Key, value, v.searched && !e.read) {
				queue = append(queue, value)
			}
		}
	}
}

// known is like [Value.Resolve], but returns nil for a value that has not been computed.
func (v *Value) known() *Value {
	if v.IsDeferred() {
		return v.result
	}
	return v
}

// Literal returns the text under a key if it is known without computing anything. It does not count as reading the key.
func (v *Value) Literal(name string) string {
	v = v.known()
	if v.Kind() == Map {
		if i := v.find(name); i >= 0 {
			return v.entries[i].value.known().Text()
		}
	}
	return ""
}
