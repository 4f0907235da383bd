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

// ReadJSON reads a file of one value in JSON. Names that the value does not have are refused, as are those in other letters: they are
// mistakes.
func ReadJSON(name string, most int, to any) error {
	content, err := ReadFile(name, most)
	if err != nil {
		return err
	}
	return DecodeJSON(name, content, to)
}

// DecodeJSON is ReadJSON for content that has already been read. The name appears in errors.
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
		offset, err = meaning.ByteOffset, fmt.Errorf("%s must be %s", cmp.Or(string(meaning.JSONPointer), "the top-level value"), wanted(meaning.GoType))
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
