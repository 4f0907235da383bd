package calls

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"
)

func TestOutcomesAreSortedRegardlessOfTheOrderWithinAnEvent(t *testing.T) {
	a, b := &Function{Name: "a"}, &Function{Name: "b"}
	for _, order := range [][]Key{
		{{Function: a, Line: 1}, {Function: a, Line: 2}, {Function: b, Line: 1}},
		{{Function: b, Line: 1}, {Function: a, Line: 2}, {Function: a, Line: 1}},
	} {
		r := &Recorder{}
		r.Record(func() {
			for i, key := range append(order, Key{Function: b, Line: 9}) {
				r.Now = func() (time.Duration, uint64, Place) { return 0, uint64(i / len(order)), Place{} }
				c := Enter(key.Function, nil)
				c.Return(key.Line)
				c.Exit(nil)
			}
		})
		got := ""
		for _, o := range slices.SortedFunc(maps.Values(r.Outcomes), LatestFirst) {
			got += fmt.Sprintf("%s%d ", o.Name, o.Line)
		}
		if want := "b9 a1 a2 b1 "; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
