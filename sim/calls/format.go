package calls

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
)

// The limits of a formatted value. A struct with more fields is a component rather than data.
const (
	maxFields   = 24
	maxElements = 6
	maxText     = 240
	maxDepth    = 3 // of nested structs and lists
)

// pause keeps the product's String and Error methods out of the record, until the returned function is called.
func pause() (resume func()) {
	r := active
	active = nil
	return func() { active = r }
}

// formatAll formats a list of values. If they have names, it omits those that cannot be shown.
func formatAll(names []string, values []any) string {
	defer pause()()
	var texts []string
	for i, value := range values {
		text := format(reflect.ValueOf(value), maxDepth)
		if len(text) > maxText {
			text = strings.ToValidUTF8(text[:maxText], "") + "…"
		}
		if names == nil {
			texts = append(texts, text)
		} else if text != opaque && text != "{}" {
			texts = append(texts, names[i]+": "+text)
		}
	}
	return strings.Join(texts, ", ")
}

// formatField formats a field after its assignment, or the value in it if it is an atomic.
func formatField(read func() any) (text string) {
	defer func() {
		if recover() != nil { // the statement has also cleared a pointer on the way to the field, such as an embedded one
			text = opaque
		}
	}()

	value := read()
	if v := reflect.Indirect(reflect.ValueOf(value)); v.IsValid() && v.Type().PkgPath() == "sync/atomic" {
		addressable := reflect.New(v.Type())
		addressable.Elem().Set(v)
		value = addressable.MethodByName("Load").Call(nil)[0].Interface()
	}
	return formatAll(nil, []any{value})
}

const opaque = "…"

// format shows the data in a value, without addresses, which would differ between runs.
func format(v reflect.Value, depth int) string {
	if !v.IsValid() {
		return "nil"
	}
	if v.CanInterface() {
		if err, ok := v.Interface().(error); ok {
			return fmt.Sprintf("%q", err)
		}
	}

	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return format(v.Elem(), depth)
	case reflect.Func, reflect.Chan, reflect.UnsafePointer:
		return opaque
	case reflect.String:
		return fmt.Sprintf("%q", v.String())
	case reflect.Struct:
		return formatStruct(v, depth)
	case reflect.Slice, reflect.Array, reflect.Map:
		return formatList(v, depth)
	}

	if v.Type() == reflect.TypeFor[time.Duration]() {
		return time.Duration(v.Int()).Round(time.Microsecond).String()
	}
	return fmt.Sprint(v)
}

func formatStruct(v reflect.Value, depth int) string {
	// The structs of other modules are locks, contexts and the like, and the simulator's stand for the environment.
	from := v.Type().PkgPath()
	if depth == 0 || v.NumField() > maxFields || (from != "" && !strings.HasPrefix(from, "sqsd/")) || strings.HasPrefix(from, "sqsd/sim") {
		return opaque
	}

	var fields []string
	for field, value := range v.Fields() {
		if value.IsZero() || (value.Kind() == reflect.Pointer && !field.IsExported()) || field.Name == "cfg" {
			continue
		}
		if text := format(value, depth-1); text != opaque && text != "{}" {
			fields = append(fields, field.Name+":"+text)
		}
	}
	return "{" + strings.Join(fields, " ") + "}"
}

func formatList(v reflect.Value, depth int) string {
	if v.Type().Elem().Kind() == reflect.Uint8 && v.Kind() != reflect.Map {
		return fmt.Sprintf("[%d bytes]", v.Len())
	}

	var elements []string
	if depth > 0 && v.Len() <= maxElements {
		for key, value := range v.Seq2() {
			text := format(value, depth-1)
			if v.Kind() == reflect.Map {
				text = format(key, depth-1) + ":" + text
			}
			elements = append(elements, text)
		}
	}

	if len(elements) < v.Len() || slices.Contains(elements, opaque) {
		return fmt.Sprintf("[len %d]", v.Len())
	}
	if v.Kind() == reflect.Map {
		slices.Sort(elements)
	}
	return "[" + strings.Join(elements, " ") + "]"
}
