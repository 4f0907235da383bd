package wire

import (
	"cmp"
	"encoding/base64"
	"slices"
	"strings"
	"unicode/utf8"
	"unsafe"
)

// Form is a node in the parameter tree of a Query request (sqs-semantics 1.4). A dotted name is a path from the root, so a.1.b=v stores v
// three levels down.
type Form struct {
	name, text string
	given      bool
	children   int32
	// The children form a list from the newest to the oldest, which is much cheaper to build than a map.
	newest, older *Form
	index         map[string]*Form // nil up to maxListed children, so that a search takes constant time
	state         *formState
}

// maxListed covers the members of any request, and the entries of a batch.
const maxListed = 16

// formState is shared by all nodes of a Form.
type formState struct {
	parameters int
	err        *Error // first decoding error, returned by Decode
	absent     Form   // stands for every missing node
	spare      []Form // allocated nodes that are not used yet
}

// ParseForm parses URL-encoded parameters. If a parameter occurs more than once, the first value wins.
func ParseForm(texts ...string) (*Form, *Error) {
	f := &Form{state: new(formState)}
	f.state.absent.state = f.state

	for _, text := range texts {
		for text != "" {
			var parameter string
			parameter, text, _ = strings.Cut(text, "&")
			if parameter == "" {
				continue
			}

			f.state.parameters++
			if f.state.parameters > MaxFormParameters {
				return nil, Errorf(InvalidParameterValue, "A request can have at most %d parameters.", MaxFormParameters)
			}
			if !f.add(parameter) {
				name, _, _ := strings.Cut(parameter, "=") // the value may be a secret
				return nil, Errorf(Serialization, "The parameter %s is not URL-encoded UTF-8.", Clip(name))
			}
		}
	}

	return f, nil
}

// add inserts a name=value parameter into the tree, and reports false if it is not URL-encoded UTF-8. It ignores names nested deeper than
// maxFormDepth.
func (f *Form) add(parameter string) bool {
	name, text, _ := strings.Cut(parameter, "=")
	name, nameOK := unescapeForm(name)
	text, textOK := unescapeForm(text)
	if !nameOK || !textOK {
		return false
	}
	if strings.Count(name, ".") >= maxFormDepth {
		return true
	}

	for part := range strings.SplitSeq(name, ".") {
		next := f.child(part)
		if next == nil {
			next = f.addChild(part)
		}
		f = next
	}

	if !f.given {
		f.text, f.given = text, true
	}
	return true
}

// unescapeForm is url.QueryUnescape in a single pass. It also requires the result to be UTF-8.
func unescapeForm(s string) (text string, ok bool) {
	if strings.IndexByte(s, '%') < 0 && strings.IndexByte(s, '+') < 0 {
		return s, utf8.ValidString(s)
	}

	out := make([]byte, len(s))
	n := 0
	for i := 0; i < len(s); i, n = i+1, n+1 {
		c := s[i]
		if c == '%' {
			i += 2
			if i >= len(s) || hexValues[s[i-1]]|hexValues[s[i]] > 15 {
				return "", false
			}
			c = hexValues[s[i-1]]<<4 | hexValues[s[i]]
		} else if c == '+' {
			c = ' '
		}
		out[n] = c
	}

	return unsafe.String(&out[0], n), utf8.Valid(out[:n])
}

// hexValues has the value of each hexadecimal digit, and 255 for other bytes.
var hexValues = func() (values [256]byte) {
	for c := range values {
		values[c] = byte(max(strings.IndexByte("0123456789abcdef", byte(c)), strings.IndexByte("0123456789ABCDEF", byte(c))))
	}
	return values
}()

// child returns the named child, or nil.
func (f *Form) child(name string) *Form {
	if f.index != nil {
		return f.index[name]
	}
	part := f.newest
	for part != nil && part.name != name {
		part = part.older
	}
	return part
}

func (f *Form) addChild(name string) *Form {
	s := f.state
	if len(s.spare) == 0 {
		s.spare = make([]Form, min(8+s.parameters, 64))
	}

	s.spare[0] = Form{name: name, older: f.newest, state: s}
	f.newest = &s.spare[0]
	s.spare = s.spare[1:]

	f.children++
	if f.children == maxListed+1 {
		f.index = map[string]*Form{}
	}
	for part := f.newest; f.index != nil && len(f.index) < int(f.children); part = part.older {
		f.index[part.name] = part
	}

	return f.newest
}

// maxFormDepth limits the components of a parameter name. The deepest name in the API, in PublishBatch, has 8.
const maxFormDepth = 8

// at returns the node with a name, which may be dotted, or an empty node if there is none. It never returns nil.
func (f *Form) at(name string) *Form {
	if part := f.child(name); part != nil {
		return part
	}
	if first, rest, isDotted := strings.Cut(name, "."); isDotted {
		return f.at(first).at(rest)
	}
	return &f.state.absent
}

// Get returns the value of a parameter, or "" if it is absent.
func (f *Form) Get(name string) string { return f.at(name).text }

// Has reports whether a parameter has a value, or members in any spelling. SDKs send an empty list as an empty value, which does not count.
func (f *Form) Has(name string) bool {
	part := f.at(name)
	return part.text != "" || part.children > 0
}

// fail records a decoding error, unless one is already recorded.
func (f *Form) fail(err *Error) {
	if f.state.err == nil {
		f.state.err = err
	}
}

// integer decodes a decimal parameter. An empty value counts as absent.
func (f *Form) integer(name string) OptInt {
	text := f.Get(name)
	if text == "" {
		return OptInt{}
	}

	value, ok := parseInt(text)
	if !ok {
		f.fail(BadValue(name, text, "Must be an integer."))
	}
	return Int(value)
}

// bytes decodes a base64 parameter. It returns nil if the parameter is absent or empty.
func (f *Form) bytes(name string) []byte {
	text := f.Get(name)
	if text == "" {
		return nil
	}

	value, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		f.fail(Errorf(Serialization, "The parameter %s is not valid base64.", name))
	}
	return value
}

// list returns the first limit elements of a list in index order. Indexes may have gaps. A parameter without an index is treated as a
// list of one element.
func (f *Form) list(name string, limit int) []*Form {
	type element struct {
		index int32
		part  *Form
	}

	list := f.at(name)
	elements := make([]element, 0, maxListed)
	for part := list.newest; part != nil; part = part.older {
		if index, ok := parseInt(part.name); ok && index >= 0 {
			elements = append(elements, element{index, part})
		}
	}
	if len(elements) == 0 && (list.given || list.children > 0) {
		return []*Form{list}
	}

	slices.Reverse(elements) // most are sorted then
	slices.SortFunc(elements, func(a, b element) int {
		return cmp.Or(cmp.Compare(a.index, b.index), cmp.Compare(a.part.name, b.part.name))
	})

	parts := make([]*Form, 0, min(len(elements), limit))
	for _, e := range elements[:min(len(elements), limit)] {
		parts = append(parts, e.part)
	}
	return parts
}

// names decodes a list of strings.
func (f *Form) names(name string) Names {
	var names Names
	for _, part := range f.list(name, MaxNames+1) {
		names = append(names, part.text)
	}
	return names
}

// pairs decodes a map encoded as a list. name and value are the member names within each element. A missing value decodes as "".
func (f *Form) pairs(list, name, value string) Pairs {
	var pairs Pairs
	for _, part := range f.list(list, MaxPairs+1) {
		pairs = append(pairs, Pair{part.Get(name), part.Get(value)})
	}

	slices.SortFunc(pairs, comparePairs)
	for i := 1; i < len(pairs); i++ {
		if pairs[i].Name == pairs[i-1].Name {
			f.fail(BadValue(list, pairs[i].Name, "It is specified twice."))
		}
	}
	return pairs
}

// attributes decodes a map of message attributes.
func (f *Form) attributes(list string) MessageAttributes {
	return f.attributesUpTo(list, MaxMessageAttributes+1)
}

func (f *Form) attributesUpTo(list string, limit int) MessageAttributes {
	parts := f.list(list, limit)
	attributes := slices.Grow(MessageAttributes(nil), len(parts))
	for _, part := range parts {
		value := part.at("Value")
		attributes = append(attributes, MessageAttribute{
			Name: part.Get("Name"), DataType: value.Get("DataType"), StringValue: value.Get("StringValue"),
			BinaryValue: value.bytes("BinaryValue"),
			lists:       value.child("StringListValue") != nil || value.child("BinaryListValue") != nil,
		})
	}

	slices.SortFunc(attributes, compareAttributes)
	for i := 1; i < len(attributes); i++ {
		if attributes[i].Name == attributes[i-1].Name {
			f.fail(badAttribute(attributes[i].Name, "It is specified twice."))
		}
	}
	return attributes
}

// Decode fills an empty request from the parameters. The caller sets a [QueueRef], because the request's path may name the queue.
func (f *Form) Decode(req Request) *Error {
	req.(validator).readForm(f)
	return f.state.err
}
