package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"testing"
)

// inspectProductCalls visits the calls in the server's source files that contain a text.
func inspectProductCalls(t *testing.T, text string, visit func(token.Position, *ast.CallExpr)) {
	fset := token.NewFileSet()
	for _, path := range files(t, ".go") {
		isProduct := strings.HasPrefix(path, root+"/node/") || strings.HasPrefix(path, root+"/cmd/sqsd/")
		if !isProduct || strings.HasSuffix(path, "_test.go") || !strings.Contains(read(t, path), text) {
			continue
		}
		file, err := parser.ParseFile(fset, path, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(file) {
			if call, ok := n.(*ast.CallExpr); ok {
				visit(fset.Position(call.Pos()), call)
			}
		}
	}
	if fset.Base() == 1 {
		t.Errorf("no file contains %s", text)
	}
}

func TestServiceUnavailableHasReason(t *testing.T) {
	inspectProductCalls(t, "wire.ServiceUnavailable", func(at token.Position, call *ast.CallExpr) {
		if types.ExprString(call.Fun) != "wire.Errorf" || types.ExprString(call.Args[0]) != "wire.ServiceUnavailable" {
			return
		}
		if format := types.ExprString(call.Args[1]); format != `"%s"` && format != `"%v"` { // these relay another error's text
			t.Errorf("%v words its own 503: add a reason to wire/reason_table.go", at)
		}
	})
}

// Vet cannot check these calls, because their formats are in a table.
func TestReasonArgumentsMatchText(t *testing.T) {
	golden := read(t, root+"/wire/testdata/reasons.txt")
	inspectProductCalls(t, "wire.Reason", func(at token.Position, call *ast.CallExpr) {
		name, isErr := strings.CutSuffix(strings.TrimPrefix(types.ExprString(call.Fun), "wire."), ".Err")
		if _, rest, isReason := strings.Cut(golden, "\n"+name+" "); isErr && isReason {
			if line, _, _ := strings.Cut(rest, "\n"); strings.Count(line, "%") != len(call.Args) {
				t.Errorf("%v passes %d arguments to %s: %s", at, len(call.Args), name, line)
			}
		}
	})
}
