package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"strings"
	"testing"
)

// maxOperands bounds a condition. A longer one is easier to read as early returns, each with its reason.
const maxOperands = 5

func TestStatementsDoOneThing(t *testing.T) {
	for _, path := range files(t, ".go") {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}

		for n := range ast.Preorder(file) {
			if hasSideEffect(headerOf(n)) {
				t.Errorf("%s: the header has a side effect; move it in front of the statement", fset.Position(n.Pos()))
			}
			if e, ok := n.(*ast.BinaryExpr); ok && operands(e) > maxOperands {
				t.Errorf("%s: the condition has %d operands; return early for each reason", fset.Position(n.Pos()), operands(e))
			}
		}
	}
}

func TestSideEffectsInHeadersAreRecognized(t *testing.T) {
	for header, want := range map[string]bool{
		"a := f()": false, "err = f()": false, "s.a, ok = f()": false, "f()": true, "a++": true, "a += 1": true, "s.a = f()": true,
	} {
		literal, err := parser.ParseExpr("func() { if " + header + "; a {} }")
		if err != nil {
			t.Fatal(err)
		}
		if got := hasSideEffect(headerOf(literal.(*ast.FuncLit).Body.List[0])); got != want {
			t.Errorf("hasSideEffect(%s) = %t, want %t", header, got, want)
		}
	}
}

func TestOperandsAreCountedThroughParentheses(t *testing.T) {
	expr, err := parser.ParseExpr("a && !(b || c < d) && f(g || h)")
	if err != nil {
		t.Fatal(err)
	}
	if got := operands(expr); got != 4 {
		t.Errorf("got %d operands, want 4", got)
	}
}

// headerOf returns the statement that precedes the condition of an if or a switch, or nil.
func headerOf(n ast.Node) ast.Stmt {
	switch n := n.(type) {
	case *ast.IfStmt:
		return n.Init
	case *ast.SwitchStmt:
		return n.Init
	case *ast.TypeSwitchStmt:
		return n.Init
	}
	return nil
}

// hasSideEffect reports whether a header does more than define variables, or get the err or ok that its condition tests.
func hasSideEffect(header ast.Stmt) bool {
	a, isAssignment := header.(*ast.AssignStmt)
	switch {
	case !isAssignment:
		return header != nil
	case a.Tok == token.DEFINE:
		return false
	case a.Tok != token.ASSIGN || len(a.Rhs) > 1:
		return true
	}
	last, isName := a.Lhs[len(a.Lhs)-1].(*ast.Ident)
	return !isName || (last.Name != "err" && last.Name != "ok")
}

// operands counts the terms that && and || join in an expression.
func operands(e ast.Expr) int {
	switch e := e.(type) {
	case *ast.ParenExpr:
		return operands(e.X)
	case *ast.UnaryExpr:
		return operands(e.X)
	case *ast.BinaryExpr:
		if e.Op == token.LAND || e.Op == token.LOR {
			return operands(e.X) + operands(e.Y)
		}
	}
	return 1
}
