package hocon

import (
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	"sqsd/cmd/sqsd/internal/queuefile/tree"
)

// Config is a parsed configuration.
type Config struct {
	// Root is a mapping. Its substitutions are deferred; an undefined one is an unresolved value.
	Root *tree.Value
	// Referenced holds the top-level keys that substitutions refer to.
	Referenced map[string]bool

	lookupEnv func(name string) (string, bool)
	// overlays maps a deferred merge to the object literal on its top. Further fields go into that literal, so that repeating a key does
	// not deepen the merge.
	overlays map[*tree.Value]overlay
}

type overlay struct{ under, literal *tree.Value }

// Parse reads a file and its includes. Substitutions that the file does not define fall back to lookupEnv.
func Parse(file *tree.File, lookupEnv func(name string) (string, bool)) (*Config, error) {
	c := &Config{
		Root: file.At(1).NewMap(), Referenced: map[string]bool{}, lookupEnv: lookupEnv, overlays: map[*tree.Value]overlay{},
	}
	return c, c.parseFile(file, &object{fields: c.Root})
}

// object is an object that the parser is adding fields to.
type object struct {
	fields *tree.Value
	under  *tree.Value // the earlier, deferred definition that fields overrides, or nil
	parent *object     // nil at the root and in an array
	key    string      // in parent
}

func (o *object) path() (path []string) {
	for ; o.parent != nil; o = o.parent {
		path = append(path, o.key)
	}
	slices.Reverse(path)
	return path
}

// inherited returns the value that a key has in the definition that o overrides.
func (o *object) inherited(key string) *tree.Value {
	if o.under == nil {
		return nil
	}
	return o.under.Defer(func() *tree.Value { return o.under.Get(key) })
}

// field is a key of an object.
type field struct {
	tree.Key
	in *object
}

// current returns the field's value as defined so far.
func (f field) current() *tree.Value {
	return tree.Merge(f.in.inherited(f.Name), f.in.fields.Peek(f.Name))
}

// define gives the field a value, which overrides or merges with the earlier one.
func (f field) define(v *tree.Value) {
	f.in.fields.Set(f.Key, tree.Merge(f.in.fields.Peek(f.Name), v))
}

// parser reads one file.
type parser struct {
	scanner
	*Config
	file *tree.File
	base *object // where the file is included
}

func (c *Config) parseFile(file *tree.File, into *object) error {
	p := &parser{scanner{file.At(1), file.Content}, c, file, into}
	p.blank()
	if err := p.fields(into, p.take("{")); err != nil {
		return err
	}
	p.blank()
	if p.rest != "" {
		return p.unexpected("the end of the file after the last }")
	}
	return nil
}

// fields reads the fields of an object, up to its closing brace or the end of the file.
func (p *parser) fields(o *object, braced bool) error {
	start := p.at
	start.Enter()
	defer start.Leave()

	for {
		var err error
		p.separators()
		switch {
		case braced && p.take("}"), !braced && p.rest == "":
			return nil
		case p.rest == "":
			return start.Errorf("missing } for the { on this line")
		case p.peek("}"):
			return p.at.Errorf("this } has no matching {")
		case p.atInclude():
			err = p.include(o)
		default:
			err = p.field(o)
		}
		if err != nil {
			return err
		}
	}
}

func (p *parser) field(o *object) error {
	at := p.at
	path, err := p.path()
	if err != nil {
		return err
	}

	f := field{tree.Key{Pos: at, Name: path[0]}, o}
	for _, name := range path[1:] {
		at.Enter()
		defer at.Leave()
		f = field{tree.Key{Pos: at, Name: name}, p.open(f)}
	}

	p.blank()
	appends := p.take("+=")
	if !appends && !p.take("=") && !p.take(":") && !p.peek("{") {
		return at.Errorf("%q must be followed by = or {; quote a key that contains punctuation", strings.Join(path, "."))
	}

	p.blank()
	if !appends && p.take("{") {
		return p.objectField(f)
	}

	v, err := p.value(f)
	if err != nil {
		return err
	}

	if appends {
		list := at.NewList()
		list.Append(v)
		v = concatenate(at, []part{{value: f.current()}, {value: list}})
	}
	f.define(v)
	return nil
}

// objectField reads a value that starts with an object literal, after the opening brace.
func (p *parser) objectField(f field) error {
	for more := true; more; more = p.take("{") {
		if err := p.fields(p.open(f), true); err != nil {
			return err
		}
		p.spaces()
	}

	if !p.peek("${") {
		return nil
	}

	// The literal is already merged into the field, so the earlier value is no longer available to a self-reference.
	rest := field{f.Key, &object{fields: f.NewMap(), parent: f.in.parent, key: f.in.key}}
	rest.define(f.Unresolvedf("%s refers to itself after an object: put the substitution first", f.Name))
	v, err := p.value(rest)
	if err == nil {
		f.define(v)
	}
	return err
}

// open returns the object that receives the fields of an object literal for f.
func (p *parser) open(f field) *object {
	o := &object{fields: f.in.fields.Peek(f.Name), under: f.in.inherited(f.Name), parent: f.in, key: f.Name}
	switch earlier := o.fields; {
	case earlier.IsDeferred():
		top, ok := p.overlays[earlier]
		if !ok {
			top = overlay{earlier, f.NewMap()}
			f.define(top.literal)
			p.overlays[f.in.fields.Peek(f.Name)] = top
		}
		o.fields, o.under = top.literal, tree.Merge(o.under, top.under)
	case earlier.Kind() != tree.Map:
		o.fields = f.NewMap()
		f.in.fields.Set(f.Key, o.fields)
	}
	return o
}

// value reads the adjacent values on a line.
func (p *parser) value(f field) (*tree.Value, error) {
	at := p.at
	at.Enter()
	defer at.Leave()

	var parts []part
	for closed := false; ; {
		space := p.spaces()
		if p.rest == "" || p.atComment() || strings.ContainsAny(p.rest[:1], "\n,}]") || (closed && !strings.ContainsAny(p.rest[:1], "{[$")) {
			break
		}

		closed = p.peek("{")
		v, err := p.part(f)
		if err != nil {
			return nil, err
		}
		parts = append(parts, part{value: v})
		if len(parts) > 1 && space != "" {
			parts[len(parts)-1].space = at.NewString(space)
		}
	}

	switch len(parts) {
	case 0:
		return nil, p.unexpected("a value")
	case 1:
		return parts[0].value, nil
	}
	return concatenate(at, parts), nil
}

func (p *parser) part(f field) (*tree.Value, error) {
	at := p.at
	switch {
	case p.take("{"):
		o := &object{fields: at.NewMap(), under: f.current(), parent: f.in, key: f.Name}
		return o.fields, p.fields(o, true)
	case p.take("["):
		return p.array()
	case p.take("${"):
		return p.substitution(f)
	case p.peek(`"`):
		text, err := p.quoted()
		return at.NewString(text), err
	}

	switch text := p.unquoted(endsValue); {
	case text == "" || strings.HasSuffix(text, ":"): // two fields on one line, or a URL whose // would start a comment
		return nil, at.Errorf("unexpected %q in a value: quote the value, or separate fields with a comma", text+p.rest[:min(1, len(p.rest))])
	case text == "null":
		return at.NewNull(), nil
	default:
		return at.NewBare(text), nil
	}
}

func (p *parser) array() (*tree.Value, error) {
	list := p.at.NewList()
	// No path leads to an item, so no substitution in it is a self-reference.
	nowhere := field{tree.Key{Pos: p.at, Name: "\x00"}, &object{}}

	for p.separators(); !p.take("]"); p.separators() {
		if p.rest == "" {
			return nil, list.Errorf("missing ] for the [ on this line")
		}
		item, err := p.value(nowhere)
		if err != nil {
			return nil, err
		}
		list.Append(item)
	}
	return list, nil
}

func (p *parser) atInclude() bool {
	s := p.scanner
	if s.unquoted(endsKey) != "include" {
		return false
	}
	s.blank()
	return !s.peek("=") && !s.peek(":") && !s.peek("{") && !s.peek(".")
}

// include reads an include statement, and the fields of the included file.
func (p *parser) include(o *object) error {
	at := p.at
	p.take("include")

	var wrappers []string
	for _, wrapper := range []string{"required(", "file(", "classpath(", "url("} {
		p.blank()
		if p.take(wrapper) {
			wrappers = append(wrappers, wrapper)
		}
	}

	p.blank()
	if !p.peek(`"`) {
		return p.unexpected("a quoted file name after include")
	}
	name, err := p.quoted()
	if err != nil {
		return err
	}

	for range wrappers {
		p.blank()
		if !p.take(")") {
			return p.unexpected(")")
		}
	}
	return p.includeFile(at, o, name, wrappers)
}

func (p *parser) includeFile(at tree.Pos, o *object, name string, wrappers []string) error {
	if path.Ext(name) == "" {
		name += ".conf"
	}
	builtIn := slices.Contains([]string{"application.conf", "reference.conf"}, strings.TrimPrefix(name, "/")) // ElasticMQ's defaults

	if slices.Contains(wrappers, "classpath(") || slices.Contains(wrappers, "url(") || strings.Contains(name, "://") {
		if !builtIn {
			at.Warnf("skipping the include of %s: only files are included, not URLs or classpath resources", name)
		}
		return nil
	}

	file, err := at.Include(p.file, name, ".conf", ".hocon", ".json")
	switch {
	case err == nil:
		return p.parseFile(file, o)
	case !errors.Is(err, tree.ErrNotIncluded):
		return err
	case builtIn && errors.Is(err, fs.ErrNotExist): // Typesafe Config falls back to the classpath
	case slices.Contains(wrappers, "required("):
		return at.Errorf("the required include %s %v", name, err)
	default:
		at.Warnf("the include %s %v", name, err)
	}
	return nil
}
