package wire

import (
	"slices"
	"strings"
)

// Time is an instant in milliseconds since the Unix epoch: the resolution of every SQS timestamp.
type Time int64

// OptInt is an optional integer parameter. JSON encodes it as a number or a decimal string, with null meaning absent. Query encodes it as
// a decimal, with the empty string meaning absent. Decoders clamp to int32, whose extremes are out of range for every parameter.
type OptInt struct {
	Value int32
	Set   bool
}

// Int returns an OptInt set to v.
func Int(v int32) OptInt { return OptInt{Value: v, Set: true} }

// Or returns the value, or def if it is absent.
func (o OptInt) Or(def int32) int32 {
	if o.Set {
		return o.Value
	}
	return def
}

// IsZero reports whether the value is absent, so that omitzero omits it.
func (o OptInt) IsZero() bool { return !o.Set }

// Pairs is a string map for queue attributes, tags and the system attributes of a received message. It is a slice so that iteration is
// deterministic, and is encoded in JSON as an object.
//
// Invariant: names are unique and sorted.
type Pairs []Pair

// Pair is one member of Pairs.
type Pair struct{ Name, Value string }

// Get returns the value for name and reports whether it is present.
func (p Pairs) Get(name string) (string, bool) {
	i, found := p.find(name)
	if !found {
		return "", false
	}
	return p[i].Value, true
}

// With returns a copy of p with name set to value.
func (p Pairs) With(name, value string) Pairs {
	i, found := p.find(name)
	if found {
		p = slices.Clone(p)
		p[i].Value = value
		return p
	}
	return slices.Insert(slices.Clone(p), i, Pair{name, value})
}

// Without returns a copy of p with name removed, or p itself if name is absent.
func (p Pairs) Without(name string) Pairs {
	i, found := p.find(name)
	if !found {
		return p
	}
	return slices.Delete(slices.Clone(p), i, i+1)
}

func (p Pairs) find(name string) (int, bool) {
	return slices.BinarySearchFunc(p, name, func(have Pair, name string) int { return strings.Compare(have.Name, name) })
}

func comparePairs(a, b Pair) int { return strings.Compare(a.Name, b.Name) }

// MessageAttributes holds the typed attributes of a message. It is encoded in JSON as an object.
//
// Invariant: names are unique and sorted.
type MessageAttributes []MessageAttribute

// MessageAttribute is one typed attribute of a message.
type MessageAttribute struct {
	Name string
	// DataType is String, Number or Binary, with an optional label after a dot.
	DataType string
	// StringValue is the value of a String or Number.
	StringValue string
	// BinaryValue is the value of a Binary; base64 on the wire.
	BinaryValue []byte
	// lists is true if the request carried StringListValues or BinaryListValues, which SQS rejects.
	lists bool
}

// IsBinary reports whether the attribute's base type is Binary, in which case its value is in BinaryValue.
func (a *MessageAttribute) IsBinary() bool { return baseType(a.DataType) == "Binary" }

// baseType strips the custom label from a data type: "Number.int" becomes "Number".
func baseType(dataType string) string {
	base, _, _ := strings.Cut(dataType, ".")
	return base
}

func compareAttributes(a, b MessageAttribute) int { return strings.Compare(a.Name, b.Name) }

// AllNames is the wildcard that selects every attribute.
const AllNames = "All"

// Names is a list of names in a request. Decoders retain at most [MaxNames]+1, enough for validation to detect an overlong list.
type Names []string

// Batch holds the entries of a batch request. Decoders retain at most [MaxBatchEntries]+1, enough for validation to detect an oversized
// batch.
type Batch[E any] []E
