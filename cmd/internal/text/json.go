package text

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"sqsd/cmd/internal/spelling"
)

// DecodeJSON decodes the content of a file that holds one JSON value; name appears in errors. It returns the names of unknown fields, such
// as comments, but rejects one that looks like a misspelling of a known field.
func DecodeJSON(name, content string, to any) (unknown []string, err error) {
	err = json.Unmarshal([]byte(content), to)
	syntax, _ := errors.AsType[*jsontext.SyntacticError](err)
	meaning, _ := errors.AsType[*json.SemanticError](err)

	offset := int64(0)
	switch {
	case err == nil:
		dec := jsontext.NewDecoder(strings.NewReader(content))
		if unknown, err = unknownFields(dec, fieldNames(reflect.TypeOf(to))); err == nil {
			return unknown, nil
		}
		offset = dec.InputOffset()
	case syntax != nil:
		offset = syntax.ByteOffset
		err = syntax.Err
	case meaning != nil:
		path := cmp.Or(string(meaning.JSONPointer), "the top-level value")
		offset = meaning.ByteOffset
		err = fmt.Errorf("%s must be %s", path, wanted(meaning.GoType))
	}

	before := content[:min(int(offset), len(content))]
	return nil, fmt.Errorf("%s: line %d: %w", name, 1+strings.Count(before, "\n"), err)
}

// unknownFields returns the distinct member names in valid JSON that are not known. It stops at a misspelling of a known name.
func unknownFields(dec *jsontext.Decoder, known []string) ([]string, error) {
	unknown := map[string]bool{}
	for {
		token, err := dec.ReadToken()
		if err != nil {
			return slices.Sorted(maps.Keys(unknown)), nil
		}

		field := token.String()
		if kind, tokens := dec.StackIndex(dec.StackDepth()); kind != '{' || tokens%2 == 0 || slices.Contains(known, field) {
			continue
		}

		if meant := spelling.Meant(field, known); meant != "" {
			return nil, fmt.Errorf("unknown field %q (did you mean %q?)", field, meant)
		}

		unknown[field] = true
		_ = dec.SkipValue() // the JSON is valid
	}
}

// fieldNames returns the names in the json tags of a type and of the types that it contains.
func fieldNames(t reflect.Type) (names []string) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return nil
	}

	for field := range t.Fields() {
		if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "" {
			names = append(names, name)
		}
		if field.IsExported() {
			names = append(names, fieldNames(field.Type)...)
		}
	}
	return names
}

// wanted returns a type's name for error messages.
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
