package lint

import (
	"go/token"
	"path/filepath"
	"strings"
	"testing"
)

// The simulator's scenarios are a layer on top of its package. Methods and fields count too, wherever their type is declared.
func TestOnlyTheTableNamesScenarios(t *testing.T) {
	const table = "workload.go"
	all := list(t, "-export", "-deps", "./sim/world")
	s := load(t, all["sqsd/sim/world"], all)
	fileOf := func(pos token.Pos) string { return filepath.Base(s.fset.Position(pos).Filename) }
	isScenario := func(pos token.Pos) bool { return strings.HasPrefix(fileOf(pos), "scenario") }

	inTable := 0
	for use, object := range s.info.Uses { // order: affects only the order of failures
		switch {
		case object.Pkg() == nil || object.Pkg().Path() != "sqsd/sim/world":
		case !isScenario(object.Pos()) || isScenario(use.Pos()):
		case fileOf(use.Pos()) == table:
			inTable++
		default:
			t.Errorf("%s refers to %s of %s: move it out of the scenario, or let the scenario record its effect below",
				s.at(use.Pos()), use.Name, fileOf(object.Pos()))
		}
	}
	if inTable == 0 {
		t.Errorf("%s names no scenario, so this test does not recognize their files", table)
	}
}
