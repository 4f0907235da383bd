package lint

import (
	"regexp"
	"strings"
	"testing"
)

func TestOnlyTheSimulatorSetsHooks(t *testing.T) {
	sets, inSimulator := regexp.MustCompile(`\bHooks:|\.Hooks(, [\w.]+)* = `), 0
	for _, path := range files(t, ".go") {
		switch {
		case strings.HasSuffix(path, "_test.go") || !sets.MatchString(read(t, path)):
		case strings.Contains("/"+path, "/sim/"):
			inSimulator++
		default:
			t.Errorf("%s sets Hooks, which must be nil in production", path)
		}
	}
	if inSimulator == 0 {
		t.Error("the pattern does not find where the simulator sets Hooks")
	}
}
