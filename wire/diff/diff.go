// Package diff names the field in which two values differ, for the reports of state checks.
package diff

import (
	"cmp"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"
)

// Mismatch is the first place at which a value differs from the expected one.
type Mismatch struct {
	Path      string // such as messages["q"][2].Body
	Got, Want string
}

// Error describes the mismatch.
func (m *Mismatch) Error() string { return fmt.Sprintf("%s is %s, want %s", m.Path, m.Got, m.Want) }

// Compare returns the first mismatch between two values, or nil. Its path begins with name, which may be empty for structs.
func Compare[T any](name string, got, want T) *Mismatch {
	return compare(name, reflect.ValueOf(got), reflect.ValueOf(want))
}

// compare treats an invalid reflect.Value as absent.
func compare(path string, got, want reflect.Value) (m *Mismatch) {
	switch kind := got.Kind(); {
	case !got.IsValid() || !want.IsValid() || got.Type() != want.Type() || isBytes(got) || got.Type() == reflect.TypeFor[netip.Addr]():
	case kind == reflect.Pointer, kind == reflect.Interface:
		return compare(path, got.Elem(), want.Elem())
	case kind == reflect.Struct:
		for i := 0; i < got.NumField() && m == nil; i++ {
			inner := path
			if f := got.Type().Field(i); !f.Anonymous {
				inner = strings.TrimPrefix(path+"."+f.Name, ".")
			}
			m = compare(inner, got.Field(i), want.Field(i))
		}
		return m
	case kind == reflect.Slice:
		for i := 0; i < max(got.Len(), want.Len()) && m == nil; i++ {
			m = compare(fmt.Sprintf("%s[%d]", path, i), element(got, i), element(want, i))
		}
		return m
	case kind == reflect.Map:
		keys := append(got.MapKeys(), want.MapKeys()...)
		slices.SortFunc(keys, func(a, b reflect.Value) int { return cmp.Compare(valueText(a), valueText(b)) })
		for i := 0; i < len(keys) && m == nil; i++ {
			m = compare(path+"["+valueText(keys[i])+"]", got.MapIndex(keys[i]), want.MapIndex(keys[i]))
		}
		return m
	}

	if a, b := valueText(got), valueText(want); a != b {
		return &Mismatch{path, excerpt(a, b), excerpt(b, a)}
	}
	return nil
}

func element(list reflect.Value, i int) (e reflect.Value) {
	if i < list.Len() {
		e = list.Index(i)
	}
	return e
}

func isBytes(v reflect.Value) bool {
	return v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8
}

func valueText(v reflect.Value) string {
	switch {
	case !v.IsValid():
		return "absent"
	case v.Kind() == reflect.String, isBytes(v):
		return fmt.Sprintf("%+q", v)
	}
	return fmt.Sprintf("%+v", v)
}

// excerpt shortens a long text to the part around its first difference from another.
func excerpt(text, other string) string {
	const before, limit = 60, 300
	same := 0
	for same < min(len(text), len(other)) && text[same] == other[same] {
		same++
	}

	if max(len(text), len(other)) > limit && same > before {
		text = "…" + text[same-before:]
	}
	if len(text) > limit {
		text = text[:limit] + "…"
	}
	return strings.ToValidUTF8(text, "")
}
