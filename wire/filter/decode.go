package filter

import (
	"io"
	"reflect"
	"strings"

	"github.com/go-json-experiment/json/jsontext"
)

// maxDepth is the nesting limit of package jsontext. It also bounds the recursion of decoding and matching.
const maxDepth = 10000

// Decode returns the value of a JSON text, or nil if the text is not JSON. It accepts all of the JSON grammar, so that a field which a
// policy does not name cannot prevent a match:
//
//   - A lone surrogate becomes U+FFFD.
//   - A number of any size becomes the result of [Number].
//   - The last of several members with one name wins, except that objects are merged.
//   - An array or object below 10,000 others becomes null.
func Decode(text string) (value any) {
	dec := jsontext.NewDecoder(strings.NewReader(limitDepth(text)), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	value, err := decodeValue(dec, nil)
	if err != nil {
		return nil
	}
	if _, err := dec.ReadToken(); err != io.EOF {
		return nil
	}
	return value
}

// Equal reports whether two policies are the same JSON value. Unlike canonical JSON, it distinguishes large integers. The state machine
// calls it, so a change of its results needs a new data format.
func Equal(a, b string) bool { return a == b || reflect.DeepEqual(Decode(a), Decode(b)) }

// decodeValue reads the next value. previous is the value of an earlier member with the same name, or nil.
func decodeValue(dec *jsontext.Decoder, previous any) (any, error) {
	token, err := dec.ReadToken()
	if err != nil {
		return nil, err
	}
	switch token.Kind() {
	case '{':
		return decodeObject(dec, previous)
	case '[':
		return decodeArray(dec)
	case '"':
		return token.String(), nil
	case '0':
		return Number(token.String()), nil
	case 't', 'f':
		return token.Bool(), nil
	}
	return nil, nil
}

func decodeObject(dec *jsontext.Decoder, previous any) (any, error) {
	object, ok := previous.(map[string]any)
	if !ok {
		object = map[string]any{}
	}
	for {
		token, err := dec.ReadToken()
		if err != nil || token.Kind() == '}' {
			return object, err
		}
		name := token.String()
		if object[name], err = decodeValue(dec, object[name]); err != nil {
			return nil, err
		}
	}
}

func decodeArray(dec *jsontext.Decoder) (any, error) {
	array := []any{}
	for dec.PeekKind() != ']' {
		element, err := decodeValue(dec, nil)
		if err != nil {
			return nil, err
		}
		array = append(array, element)
	}
	_, err := dec.ReadToken()
	return array, err
}

// limitDepth replaces the arrays and objects that exceed maxDepth by null, without validating their content.
func limitDepth(text string) string {
	if strings.Count(text, "[")+strings.Count(text, "{") <= maxDepth {
		return text
	}
	var out strings.Builder
	depth, consumed, inString := 0, 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			inString = !inString
		case inString:
		case c == '[' || c == '{':
			if depth++; depth == maxDepth+1 {
				out.WriteString(text[consumed:i])
				consumed = i
			}
		case c == ']' || c == '}':
			if depth--; depth == maxDepth {
				out.WriteString("null")
				consumed = i + 1
			}
		}
	}
	return out.String() + text[consumed:]
}
