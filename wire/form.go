package wire

import (
	"cmp"
	"encoding/base64"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"
)

// Form is a node in the parameter tree of a Query request (sqs-semantics 1.4). A dotted name is a path from the root, so a.1.b=v stores v
// three levels down.
type Form struct {
	text     string
	given    bool
	children map[string]*Form
	state    *formState
}

// formState is shared by all nodes of a Form.
type formState struct {
	parameters int
	err        *Error // first decoding error, returned by Decode
}

// ParseForm parses URL-encoded parameters. If a parameter occurs more than once, the first value wins.
func ParseForm(texts ...string) (*Form, *Error) {
	f := &Form{state: new(formState)}
	for _, text := range texts {
		for text != "" {
			var parameter string
			parameter, text, _ = strings.Cut(text, "&")
			if parameter == "" {
				continue
			}
			if f.state.parameters++; f.state.parameters > MaxFormParameters {
				return nil, Errorf(InvalidParameterValue, "A request can have at most %d parameters.", MaxFormParameters)
			}
			if !f.add(parameter) {
				return nil, Errorf(Serialization, "The parameter %s is not URL-encoded UTF-8.", Clip(parameter))
			}
		}
	}
	return f, nil
}

// add inserts a name=value parameter into the tree, and reports false if it is not URL-encoded UTF-8. It ignores names nested deeper than
// maxFormDepth.
func (f *Form) add(parameter string) bool {
	name, text, _ := strings.Cut(parameter, "=")
	name, err := url.QueryUnescape(name)
	if err != nil || !utf8.ValidString(name) {
		return false
	}
	text, err = url.QueryUnescape(text)
	if err != nil || !utf8.ValidString(text) {
		return false
	}
	if strings.Count(name, ".") >= maxFormDepth {
		return true
	}
	for part := range strings.SplitSeq(name, ".") {
		next := f.children[part]
		if next == nil {
			next = &Form{state: f.state}
			if f.children == nil {
				f.children = make(map[string]*Form)
			}
			f.children[part] = next
		}
		f = next
	}
	if !f.given {
		f.text, f.given = text, true
	}
	return true
}

// maxFormDepth limits the components of a parameter name. The deepest name in the API, in PublishBatch, has 8.
const maxFormDepth = 8

// at returns the named child, or an empty node if there is none. It never returns nil.
func (f *Form) at(name string) *Form {
	if part := f.children[name]; part != nil {
		return part
	}
	return &Form{state: f.state}
}

// Get returns the value of a parameter, or "" if it is absent.
func (f *Form) Get(name string) string { return f.at(name).text }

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
		key   string
		part  *Form
	}
	list := f.at(name)
	var elements []element
	for key, part := range list.children {
		if index, ok := parseInt(key); ok && index >= 0 {
			elements = append(elements, element{index, key, part})
		}
	}
	if len(elements) == 0 && (list.given || len(list.children) > 0) {
		return []*Form{list}
	}
	slices.SortFunc(elements, func(a, b element) int {
		return cmp.Or(cmp.Compare(a.index, b.index), cmp.Compare(a.key, b.key))
	})
	var parts []*Form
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
	var attributes MessageAttributes
	for _, part := range f.list(list, limit) {
		value := part.at("Value")
		attributes = append(attributes, MessageAttribute{
			Name: part.Get("Name"), DataType: value.Get("DataType"), StringValue: value.Get("StringValue"),
			BinaryValue: value.bytes("BinaryValue"),
			lists:       value.children["StringListValue"] != nil || value.children["BinaryListValue"] != nil,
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
