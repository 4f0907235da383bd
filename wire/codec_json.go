package wire

import (
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// This file decodes requests in the AWS JSON 1.0 protocol (sqs-semantics 1.2, 1.3). A header names the operation, and the body is one
// JSON object.

// DecodeJSON decodes a request body into req. Member names are case sensitive, unknown members are ignored, and null counts as absent. It
// may modify body. Errors have the code [Serialization].
func DecodeJSON(body []byte, req Request) *Error {
	if decodeFast(body, req) {
		return nil
	}

	if err := CheckJSON(body); err != nil {
		return Errorf(Serialization, "The request body is not valid. Reason: %v.", err)
	}

	err := unmarshalObject(body, req)
	if err != nil && utf8.Valid(body) && replaceLoneSurrogates(body) {
		err = unmarshalObject(body, req)
	}
	if err != nil {
		return Errorf(Serialization, "The request body is not valid. Reason: %s", describeJSONError(err))
	}
	return nil
}

// describeJSONError describes the location of a decoding error without exposing Go type names.
func describeJSONError(err error) string {
	if semanticErr, ok := errors.AsType[*json.SemanticError](err); ok {
		where := Clip(string(semanticErr.JSONPointer))
		if errors.Is(semanticErr, errNotText) {
			return fmt.Sprintf("the member %s must be a string.", where)
		}
		return fmt.Sprintf("the member %s has the wrong type or format.", where)
	}

	if syntaxErr, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return fmt.Sprintf("invalid JSON at byte %d.", syntaxErr.ByteOffset)
	}
	return err.Error() + "."
}

var errNotObject = errors.New("it is not a JSON object")

func unmarshalObject(body []byte, req Request) error {
	if jsontext.Value(body).Kind() != '{' {
		return errNotObject
	}
	return json.Unmarshal(body, req)
}

// replaceLoneSurrogates rewrites each escaped unpaired surrogate to \uFFFE in place, and reports whether it found any. The JSON decoder
// would reject the whole body, whereas SQS treats such an escape like U+FFFE and returns the error of the member that contains it.
func replaceLoneSurrogates(body []byte) bool {
	found := false
	for i := 0; i < len(body); i++ {
		if body[i] != '\\' {
			continue
		}

		switch unit := escapedUnit(body[i:]); {
		case unit < 0:
			i++ // skip a single-character escape such as \n
		case unit < 0xD800 || unit > 0xDFFF:
			i += 5 // not a surrogate
		case unit < 0xDC00 && escapedUnit(body[i+6:])&^0x3FF == 0xDC00:
			i += 11 // a complete surrogate pair
		default:
			copy(body[i+2:], "FFFE")
			found = true
			i += 5
		}
	}
	return found
}

// escapedUnit returns the UTF-16 code unit of the \uXXXX escape at the start of text, or -1 if there is none.
func escapedUnit(text []byte) int {
	if len(text) < 6 || text[0] != '\\' || text[1] != 'u' {
		return -1
	}

	unit := 0
	for _, c := range text[2:6] {
		if hexValues[c] > 15 {
			return -1
		}
		unit = unit<<4 | int(hexValues[c])
	}
	return unit
}
