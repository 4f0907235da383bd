package world

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/go-json-experiment/json"

	"sqsd/model/lists"
)

// UnknownWordError reports a word in a plan file that is not among the valid choices.
type UnknownWordError struct {
	Kind, Word string
	Choices    []string
}

// Error lists the choices.
func (e *UnknownWordError) Error() string {
	want := cmp.Or(strings.Join(e.Choices, ", "), "no further "+e.Kind)
	return fmt.Sprintf("unknown %s %q: want %s", e.Kind, e.Word, want)
}

func unknownWord[E any](kind, word string, choices []E, name func(E) string) error {
	return &UnknownWordError{Kind: kind, Word: word, Choices: lists.AppendNew(nil, lists.Map(choices, name)...)}
}

// explainJSON replaces the decoder's error for an unknown name with one that has the choices.
func explainJSON(err error) error {
	e, ok := errors.AsType[*json.SemanticError](err)
	if !ok || e.Err != json.ErrUnknownName || e.GoType.Kind() != reflect.Struct {
		return err
	}

	var names []string
	for _, f := range reflect.VisibleFields(e.GoType) {
		tag, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		name := cmp.Or(tag, f.Name)
		if f.IsExported() && !f.Anonymous && name != "-" {
			names = append(names, name)
		}
	}
	return unknownWord("parameter", e.JSONPointer.LastToken(), names, strings.Clone)
}

// lineError is an error that is found after all lines were read. ParsePlan looks up the line by its key: a step's number, a fault's time
// and text, or the position of a setting.
type lineError struct {
	error
	key any
}

func (e lineError) Unwrap() error { return e.error }

type settingAt int

func (e *FaultEvent) lineKey() any { return fmt.Sprint(e.At, e.text()) }
