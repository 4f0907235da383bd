package text

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// DecodeJSON decodes the content of a file that holds one JSON value; name appears in errors. It rejects unknown fields and fields in the
// wrong case, which are typos.
func DecodeJSON(name, content string, to any) error {
	err := json.Unmarshal([]byte(content), to, json.RejectUnknownMembers(true))
	syntax, _ := errors.AsType[*jsontext.SyntacticError](err)
	meaning, _ := errors.AsType[*json.SemanticError](err)
	offset := int64(0)
	switch {
	case err == nil:
		return nil
	case syntax != nil:
		offset, err = syntax.ByteOffset, syntax.Err
	case meaning != nil && errors.Is(err, json.ErrUnknownName):
		offset, err = meaning.ByteOffset, fmt.Errorf("unknown field %q", meaning.JSONPointer.LastToken())
	case meaning != nil:
		path := cmp.Or(string(meaning.JSONPointer), "the top-level value")
		offset, err = meaning.ByteOffset, fmt.Errorf("%s must be %s", path, wanted(meaning.GoType))
	}
	before := content[:min(int(offset), len(content))]
	return fmt.Errorf("%s: line %d: %w", name, 1+strings.Count(before, "\n"), err)
}

// wanted is what people call a value of a type.
func wanted(t reflect.Type) string {
	switch {
	case t == reflect.TypeFor[time.Time]():
		return "a timestamp such as 2030-12-31T23:59:59Z"
	case t.Kind() == reflect.Bool:
		return "true or false"
	case t.Kind() == reflect.String:
		return "a string, in quotes"
	case t.Kind() == reflect.Slice:
		return "an array, in [ ]"
	}
	return "an object, in { }"
}
