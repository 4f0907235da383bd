package wire

import (
	"strings"
	"testing"
)

func TestMeasureJSON(t *testing.T) {
	for text, want := range map[string]JSONShape{
		``:                         {},
		`"[{,"`:                    {},
		`[]`:                       {Depth: 1, Values: 1},
		`{"a":[1,2],"b":{"c":3}}`:  {Depth: 2, Values: 5},
		`["\"[[",1]`:               {Depth: 1, Values: 2},
		`["\\",[[1]]]`:             {Depth: 3, Values: 4},
		`[[1]]]]][`:                {Depth: 2, Values: 3},
		`["unterminated[\`:         {Depth: 1, Values: 1},
		strings.Repeat("[", 1<<20): {Depth: 1 << 20, Values: 1 << 20},
	} {
		if got := MeasureJSON(text); got != want {
			t.Errorf("%.40s: got %+v, want %+v", text, got, want)
		}
	}
}
