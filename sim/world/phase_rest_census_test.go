package world

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"sqsd/node/admission/flow"
	"sqsd/node/daemon"
	"sqsd/node/peers/link"
	"sqsd/node/replica"
)

// A name that matches no field would silently exempt the renamed field from its rule.
func TestCensusNamesOnlyFieldsThatItReaches(t *testing.T) {
	fields := map[string]bool{}
	for _, root := range []any{(*daemon.Daemon)(nil), (*flow.Controller)(nil), (*replica.Replica)(nil), (*link.Outbox)(nil)} {
		addCensusFields(fields, reflect.TypeOf(root))
	}

	for _, name := range slices.Concat(emptyAtRest, keptAtRest, []string{replicaCounter, shardOffsets}) {
		if !fields[name] {
			t.Errorf("the census names %s, but reaches no such field: update the name", name)
		}
	}
}

// addCensusFields adds the name of each field that census.walk can reach from a type.
func addCensusFields(fields map[string]bool, t reflect.Type) {
	switch t.Kind() {
	case reflect.Pointer, reflect.Array, reflect.Slice, reflect.Map:
		addCensusFields(fields, t.Elem())
	case reflect.Struct:
		if !strings.HasPrefix(t.PkgPath(), "sqsd/node") {
			return
		}
		for field := range t.Fields() {
			name := t.String() + "." + field.Name
			isNew := !fields[name]
			fields[name] = true
			if isNew && !slices.Contains(keptAtRest, name) {
				addCensusFields(fields, field.Type)
			}
		}
	}
}
