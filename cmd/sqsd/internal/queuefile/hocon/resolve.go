package hocon

import (
	"slices"
	"strings"

	"sqsd/cmd/sqsd/internal/queuefile/tree"
)

// substitution reads ${path} or ${?path} in the value of f, after the opening brace.
func (p *parser) substitution(f field) (*tree.Value, error) {
	at := p.at
	optional := p.take("?")
	path, err := p.path()
	if err != nil {
		return nil, err
	}
	if !p.take("}") {
		return nil, p.unexpected("} at the end of the substitution")
	}

	p.Referenced[path[0]] = true
	v := p.lookup(f, path)
	if p.base.parent != nil { // an included file looks below its own root first
		inner := p.lookup(f, append(p.base.path(), path...))
		outer := v
		v = at.Defer(func() *tree.Value {
			if inner.Kind() == tree.Absent {
				return outer
			}
			return inner
		})
	}

	return at.Defer(func() *tree.Value {
		if v.Kind() != tree.Absent {
			return v
		}

		name := strings.Join(path, ".")
		if text, ok := p.lookupEnv(name); ok {
			return at.NewString(text)
		}
		if optional {
			return nil
		}
		return at.Unresolvedf("${%s} is neither a setting nor an environment variable", name)
	}), nil
}

// lookup returns the final value of a path. If the path is f or lies below it, lookup returns the value that precedes this definition.
func (p *parser) lookup(f field, path []string) *tree.Value {
	from := p.Root
	if own := append(f.in.path(), f.Name); len(path) >= len(own) && slices.Equal(path[:len(own)], own) {
		from = f.current()
		path = path[len(own):]
	}
	return f.Defer(func() *tree.Value { return from.Get(path...) })
}

// part is one value of a concatenation.
type part struct {
	space *tree.Value // the whitespace before it, or nil
	value *tree.Value
}

// concatenate merges objects, appends arrays or joins strings. It skips absent parts.
func concatenate(at tree.Pos, parts []part) *tree.Value {
	return at.Defer(func() *tree.Value {
		var values, texts []*tree.Value
		for _, p := range parts {
			if p.space != nil {
				texts = append(texts, p.space)
			}
			switch p.value.Kind() {
			case tree.Absent:
				continue
			case tree.Unresolved:
				return p.value
			case tree.Null:
				p.value = at.NewString("null")
			}

			if len(values) > 0 && values[0].Kind() != p.value.Kind() {
				return at.Unresolvedf("cannot concatenate %v and %v", values[0].Kind(), p.value.Kind())
			}
			values = append(values, p.value)
			texts = append(texts, p.value)
		}

		switch {
		case len(values) == 0:
			return nil
		case values[0].Kind() == tree.Scalar:
			return at.Join(texts, "")
		case values[0].Kind() == tree.Map:
			return tree.MergeMaps(at, values...)
		}

		list := at.NewList()
		for _, v := range values {
			for _, item := range v.Entries() {
				list.Append(item)
			}
		}
		return list
	})
}
