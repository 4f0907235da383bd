package replica

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strconv"
	"testing"
)

// A sweep would not notice that it never reaches a probe that is missing from Probes.
func TestProbesListsEveryConstant(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "replica_coverage_probe.go", nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	var declared []Probe
	for n := range ast.Preorder(file) {
		literal, ok := n.(*ast.BasicLit)
		if !ok {
			continue
		}
		name, err := strconv.Unquote(literal.Value)
		if err != nil {
			t.Fatal(err)
		}
		if slices.Contains(declared, Probe(name)) {
			t.Errorf("two probes are named %q", name)
		}
		if !slices.Contains(Probes[:], Probe(name)) {
			t.Errorf("probe %q is missing from Probes", name)
		}
		declared = append(declared, Probe(name))
	}
	if len(Probes) != len(declared) {
		t.Errorf("Probes has %d entries, want %d", len(Probes), len(declared))
	}
}
