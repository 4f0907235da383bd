package queuefile

import (
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"
)

// hocon reads the part of HOCON that ElasticMQ's configurations use: objects, keys with dots, comments, and values as they are written. It
// makes YAML nodes of them. What files include, and what values substitute, stays out.
type hocon struct {
	text     string
	at       int
	line     int
	depth    int
	includes func(line int, what string)
}

// parseHOCON reads a whole file.
func parseHOCON(text string, includes func(line int, what string)) (*yaml.Node, error) {
	h := &hocon{text: text, line: 1, includes: includes}
	h.skip()
	end := byte(0)
	if h.take('{') {
		end = '}'
	}
	root := &yaml.Node{Kind: yaml.MappingNode, Line: h.line}
	if err := h.object(root, end); err != nil {
		return nil, err
	}
	if h.skip(); h.next() != 0 {
		return nil, h.wrong("unexpected text after the last }")
	}
	return root, nil
}

func (h *hocon) wrong(format string, args ...any) error {
	return fmt.Errorf("line %d: "+format, append([]any{h.line}, args...)...)
}

// next is the next character; 0 at the end.
func (h *hocon) next() byte {
	if h.at == len(h.text) {
		return 0
	}
	return h.text[h.at]
}

// take takes the next character if it is this one.
func (h *hocon) take(c byte) bool {
	if c == 0 || h.next() != c {
		return false
	}
	h.pass(1)
	return true
}

func (h *hocon) pass(n int) string {
	passed := h.text[h.at : h.at+n]
	h.line += strings.Count(passed, "\n")
	h.at += n
	return passed
}

func (h *hocon) isComment() bool {
	return h.next() == '#' || strings.HasPrefix(h.text[h.at:], "//")
}

// skip passes over space, commas and comments.
func (h *hocon) skip() {
	for {
		switch rest := h.text[h.at:]; {
		case h.isComment():
			h.pass(lineEnd(rest))
		case rest != "" && strings.IndexByte(" \t\r\n,", rest[0]) >= 0:
			h.pass(1)
		default:
			return
		}
	}
}

func lineEnd(text string) int {
	if i := strings.IndexByte(text, '\n'); i >= 0 {
		return i
	}
	return len(text)
}

// object reads members up to an end, and adds them to an object.
func (h *hocon) object(o *yaml.Node, end byte) error {
	if h.depth++; h.depth > maxDepth {
		return h.wrong("objects are nested more than %d levels deep", maxDepth)
	}
	defer func() { h.depth-- }()
	for {
		h.skip()
		if h.next() == end {
			h.take(end)
			return nil
		}
		if h.next() == 0 {
			return h.wrong("missing }")
		}
		if err := h.member(o); err != nil {
			return err
		}
	}
}

// member reads a key and its value. A key with dots is one within others.
func (h *hocon) member(o *yaml.Node) error {
	line := h.line
	var path []string
	for more := true; more; more = h.take('.') {
		word, err := h.word("=:{}[].,\n")
		if err != nil {
			return err
		}
		path = append(path, word)
	}
	if include := strings.TrimPrefix(path[0], "include"); include != path[0] && (include == "" || strings.ContainsAny(include, " (")) {
		h.includes(line, strings.TrimSpace(include+h.pass(lineEnd(h.text[h.at:]))))
		return nil
	}
	for _, name := range path[:len(path)-1] {
		o = h.within(o, name, line)
	}
	name := path[len(path)-1]
	if name == "" {
		return h.wrong("expected a name, found %q", h.next())
	}
	h.skip()
	equals := h.take('=') || h.take(':')
	if h.skip(); h.take('{') {
		return h.object(h.within(o, name, line), '}')
	}
	if !equals {
		return h.wrong("%s must be followed by = or {", name)
	}
	if h.next() == '[' { // no setting of a queue is a list
		h.pass(max(1, strings.IndexByte(h.text[h.at:], ']')+1))
		return nil
	}
	value, err := h.word(",}\n")
	set(o, name, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Line: line, Value: value})
	return err
}

// within is an object in another one, which is made if it is not there.
func (h *hocon) within(o *yaml.Node, name string, line int) *yaml.Node {
	if found := member(o, name); found != nil && found.Kind == yaml.MappingNode {
		return found
	}
	made := &yaml.Node{Kind: yaml.MappingNode, Line: line}
	set(o, name, made)
	return made
}

// set gives an object a member, in the place of one of the same name.
func set(o *yaml.Node, name string, value *yaml.Node) {
	for i := 0; i < len(o.Content); i += 2 {
		if o.Content[i].Value == name {
			o.Content[i+1] = value
			return
		}
	}
	o.Content = append(o.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: name, Line: value.Line}, value)
}

// word reads up to one of some characters or a comment. Parts of it may be quoted.
func (h *hocon) word(ends string) (string, error) {
	var word strings.Builder
	for h.next() != 0 && strings.IndexByte(ends, h.next()) < 0 && !h.isComment() {
		if rest := h.text[h.at:]; strings.HasPrefix(rest, "${") { // a substitution, whose end is no end of an object
			word.WriteString(h.pass(max(2, strings.IndexByte(rest, '}')+1)))
			continue
		}
		if h.next() != '"' {
			word.WriteString(h.pass(1))
			continue
		}
		quote := `"`
		if strings.HasPrefix(h.text[h.at:], `"""`) {
			quote = `"""`
		}
		h.pass(len(quote))
		length := strings.Index(h.text[h.at:], quote)
		if length < 0 || quote == `"` && lineEnd(h.text[h.at:]) < length {
			return "", h.wrong("missing closing quotation mark")
		}
		word.WriteString(h.pass(length))
		h.pass(len(quote))
	}
	return strings.TrimSpace(word.String()), nil
}
