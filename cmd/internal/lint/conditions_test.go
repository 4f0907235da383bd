package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"testing"
)

// A reader should not need operator precedence to see which operands belong together.
func TestConditionsDoNotMixOperators(t *testing.T) {
	for _, path := range files(t, ".go") {
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(file) {
			if mixesOperators(n) {
				t.Errorf("%s: && and || are mixed; name the operand with &&, return early, or add parentheses", fset.Position(n.Pos()))
			}
		}
	}
}

func TestMixedOperatorsAreRecognized(t *testing.T) {
	for text, want := range map[string]bool{
		"a || b && c": true, "a && b || c": true, "a || (b && c)": false, "(a || b) && c": false, "a || b || c": false,
	} {
		expr, err := parser.ParseExpr(text)
		if err != nil {
			t.Fatal(err)
		}
		if got := mixesOperators(expr); got != want {
			t.Errorf("mixesOperators(%s) = %t, want %t", text, got, want)
		}
	}
}

// mixesOperators reports whether n is a disjunction with an unparenthesized conjunction as an operand.
func mixesOperators(n ast.Node) bool {
	isConjunction := func(operand ast.Expr) bool {
		and, ok := operand.(*ast.BinaryExpr)
		return ok && and.Op == token.LAND
	}
	or, ok := n.(*ast.BinaryExpr)
	return ok && or.Op == token.LOR && (isConjunction(or.X) || isConjunction(or.Y))
}
