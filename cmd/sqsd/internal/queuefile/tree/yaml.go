package tree

import (
	"io"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"
)

// parseYAML reads a file with one YAML document. It applies merge keys, and expands CloudFormation's short forms: !Sub x is {Fn::Sub: x}.
func (f *File) parseYAML() (*Value, error) {
	f.chargeYAMLEntries()

	// The library rejects the directive of YAML 1.2, although it reads such documents.
	text := strings.Replace(f.Content, "%YAML 1.2\n", "%YAML 1.1\n", 1)
	r := yamlReader{file: f, anchors: map[*yaml.Node]*Value{}}
	r.hasSlashCodes = strings.Contains(text, `\/`) && !strings.Contains(text, slashCode)
	if r.hasSlashCodes {
		text = strings.NewReplacer(`\\`, `\\`, `\/`, slashCode).Replace(text)
	}

	decoder := yaml.NewDecoder(strings.NewReader(text))
	var root *yaml.Node
	for {
		var document yaml.Node
		if err := decoder.Decode(&document); err == io.EOF {
			break
		} else if err != nil {
			return nil, f.explainYAML(err)
		}
		switch n := document.Content[0]; {
		case n.Tag == "!!null":
		case root != nil:
			return nil, f.At(document.Line).Errorf("a second YAML document starts here: move all queues into the first")
		default:
			root = n
		}
	}

	if root == nil {
		return nil, nil
	}
	return r.value(root)
}

// chargeYAMLEntries counts the indicators that can start an entry, a collection or a comment, each of which costs the library at most a few
// nodes. It does not parse, so it also counts the indicators inside strings.
func (f *File) chargeYAMLEntries() {
	at := f.At(1)
	text := f.Content
	afterKey := false
	for i := range len(text) {
		beforeBlank := i+1 == len(text) || text[i+1] <= ' '
		counts := false
		switch text[i] {
		case '\n':
			at.Line++
		case ':':
			counts = beforeBlank || (i > 0 && strings.IndexByte("\"']} \t\n", text[i-1]) >= 0)
			afterKey = afterKey || counts
		case ',':
			counts = !afterKey
			afterKey = false
		case '-':
			counts = beforeBlank
		case '{':
			counts = i == 0 || text[i-1] != '$'
		case '[', '?', '#', '\xc2', '\xe2': // the last two start the Unicode line breaks, which are blanks too
			counts = text[i] < 0x80 || (i > 0 && (text[i-1] == '-' || text[i-1] == ':'))
		}

		if counts {
			at.charge(&f.loader.used.yamlEntries, 1, maxYAMLEntries, "YAML entries")
		}
	}
}

type yamlReader struct {
	file    *File
	anchors map[*yaml.Node]*Value // nil while the anchored node is being converted

	hasSlashCodes bool
}

// slashCode stands in for the escape sequence \/ of YAML 1.2, which the library rejects.
const slashCode = `\U0000002f`

// text returns a scalar's value. Only double-quoted scalars have escape sequences, so the others get their original text back.
func (r *yamlReader) text(n *yaml.Node) string {
	if r.hasSlashCodes && n.Style&yaml.DoubleQuotedStyle == 0 {
		return strings.ReplaceAll(n.Value, slashCode, `\/`)
	}
	return n.Value
}

func (r *yamlReader) value(n *yaml.Node) (v *Value, err error) {
	at := r.file.At(n.Line)
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}

	if n.Anchor != "" {
		if v, seen := r.anchors[n]; v != nil {
			return v, nil
		} else if seen {
			return nil, at.Errorf("the anchor %s contains itself", n.Anchor)
		}
		r.anchors[n] = nil
		defer func() { r.anchors[n] = v }()
	}

	at.Enter()
	defer at.Leave()
	switch {
	case n.Kind == yaml.MappingNode:
		v, err = r.mapping(n)
	case n.Kind == yaml.SequenceNode:
		v, err = r.sequence(n)
	case n.Tag == "!!null":
		v = at.NewNull()
	case n.Tag == "!!bool":
		v = at.NewBare(strings.ToLower(n.Value))
	case n.Style == 0, n.Tag == "!!int", n.Tag == "!!float":
		v = at.NewBare(r.text(n))
	default:
		v = at.NewString(r.text(n))
	}

	if name, tagged := strings.CutPrefix(n.Tag, "!"); tagged && !strings.HasPrefix(name, "!") {
		if name != "Ref" && name != "Condition" {
			name = "Fn::" + name
		}
		call := at.newValue(Map, n.Tag)
		call.Set(Key{at, name}, v)
		v = call
	}
	return v, err
}

func (r *yamlReader) sequence(n *yaml.Node) (*Value, error) {
	list := r.file.At(n.Line).NewList()
	list.entries = make([]entry, 0, len(n.Content))
	for i, child := range n.Content {
		item, err := r.value(child)
		if err != nil {
			return nil, err
		}
		list.Append(item)
		n.Content[i] = nil // frees the library's tree while this one grows
	}
	return list, nil
}

// mapping follows yaml.org/type/merge: a mapping's own keys override merged ones, and earlier merged mappings override later ones.
func (r *yamlReader) mapping(n *yaml.Node) (*Value, error) {
	m := r.file.At(n.Line).NewMap()
	m.entries = make([]entry, 0, len(n.Content)/2)
	var merged []*Value

	for i := 0; i < len(n.Content); i += 2 {
		name := n.Content[i]
		key := Key{Pos: r.file.At(name.Line)}
		if name.Kind == yaml.AliasNode {
			name = name.Alias
			key.chargeBytes(len(name.Value))
		}
		key.Name = r.text(name)

		value, err := r.value(n.Content[i+1])
		switch {
		case err != nil:
			return nil, err
		case name.Kind != yaml.ScalarNode: // such as {{ name }}
			return key.Unresolvedf("a key is not a string: replace any template placeholder with its value"), nil
		case name.Style == 0 && strings.TrimFunc(key.Name, isInvisible) != key.Name:
			return nil, key.Errorf("the key %q has an invisible character: indent with ordinary spaces", key.Name)
		case name.Tag != "!!merge":
			r.file.define(m, key, value)
		case value.kind == List:
			merged = append(merged, value.Items()...)
		default:
			merged = append(merged, value)
		}
		clear(n.Content[i : i+2])
	}

	for _, from := range merged {
		if from.kind != Map {
			return nil, from.Errorf("the merge key << takes a mapping or a list of mappings")
		}
		for key, value := range from.Entries() {
			if m.find(key.Name) < 0 {
				m.Set(key, value)
			}
		}
	}
	return m, nil
}

// isInvisible matches characters that look like indentation or like nothing, but are text in YAML.
func isInvisible(r rune) bool { return r > unicode.MaxASCII && unicode.In(r, unicode.Zs, unicode.Cf) }

var yamlError = regexp.MustCompile(`(?s)^yaml: (?:line (\d+): )?(.*)`)

// explainYAML adds the likely cause to one of the library's syntax errors.
func (f *File) explainYAML(err error) error {
	parts := yamlError.FindStringSubmatch(err.Error())
	if parts == nil {
		return f.At(1).Errorf("invalid YAML: %v", err)
	}

	line, _ := strconv.Atoi(parts[1])
	problem := parts[2]
	if anchor, ok := strings.CutPrefix(problem, "unknown anchor '"); ok { // reported without a line
		alias := "*" + strings.TrimSuffix(anchor, "' referenced")
		return f.lineOf(max(0, strings.Index(f.Content, alias))).Errorf("the alias %s has no anchor: quote a value that starts with *", alias)
	}

	switch strings.TrimPrefix(problem, "did not find expected ") {
	case "key", "'-' indicator", "',' or ']'", "',' or '}'":
		// The library reports where the enclosing collection starts, and counts these lines from 0.
		line++
		problem += ": check the indentation, quotes and brackets on this line and below"
	case "node content":
		line++
		problem = "a value is missing: check the commas and brackets on this line and above"
	case "<document start>":
		line++
		problem = "unexpected text after the end of the document: check the indentation of this line and of the first one"
	case "mapping values are not allowed in this context":
		problem = "unexpected key: check this line and the previous one for wrong indentation, a missing space after a colon, or a " +
			"comment without #"
	}

	line = max(line, 1)
	number := 0
	for text := range strings.Lines(f.Content) { // the library may blame a neighbor of the culprit
		number++
		if number >= line-1 && number <= line+1 {
			if cause := suspect(text); cause != "" {
				return f.At(number).Errorf("invalid YAML: %s", cause)
			}
		}
	}
	return f.At(line).Errorf("invalid YAML: %s", problem)
}

// suspect names a well-known mistake in a line near a syntax error, or returns "".
func suspect(line string) string {
	line = strings.TrimLeft(line, " ")
	switch {
	case strings.HasPrefix(line, "#"), strings.TrimSpace(line) == "" && !strings.Contains(line, "\t"):
		return ""
	case strings.HasPrefix(line, "\t"):
		return "the line is indented with a tab: use spaces"
	case strings.ContainsFunc(line, isInvisible):
		return "the line contains a no-break space or another invisible character: use ordinary spaces"
	case strings.HasPrefix(line, "```"):
		return "remove the Markdown code fence"
	case strings.HasPrefix(line, "//"):
		return "comments start with #, not //"
	case strings.Contains(line, "{%"), strings.Contains(line, "<%"), strings.HasPrefix(line, "{{"):
		return "the line contains a template directive: render the file first"
	}
	return ""
}
