package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// One function both encodes and decodes a record (see codec.Record). The race detector sees a stray write only if a test happens to share
// that record, so this test checks all such functions.
func TestEncodersDoNotWriteToRecords(t *testing.T) {
	checked, fset := 0, token.NewFileSet()
	for _, path := range files(t, ".go") {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(fset, path, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if !takesCoder(n) {
				return true
			}
			checked++
			for _, target := range assignedByEncoder(n) {
				if _, isLocal := target.(*ast.Ident); !isLocal && !coderState.MatchString(types.ExprString(target)) {
					t.Errorf("%s: assign to %s only if c.Reading()", fset.Position(target.Pos()), types.ExprString(target))
				}
			}
			return false
		})
	}
	if checked < 100 {
		t.Errorf("found only %d encoders", checked)
	}
}

var (
	coderType    = regexp.MustCompile(`^\*(codec\.)?Coder$`)
	coderState   = regexp.MustCompile(`^(\*c|c\.(in|out|err))$`)
	whenDecoding = regexp.MustCompile(`^c\.(reading|Reading\(\))( && |$)`)
	whenEncoding = regexp.MustCompile(`^!c\.(reading|Reading\(\))$`)
)

// takesCoder reports whether n is a function with a Coder as its receiver or as a parameter.
func takesCoder(n ast.Node) bool {
	has := func(list *ast.FieldList) bool {
		return list != nil && slices.ContainsFunc(list.List, func(f *ast.Field) bool { return coderType.MatchString(types.ExprString(f.Type)) })
	}
	switch n := n.(type) {
	case *ast.FuncDecl:
		return has(n.Recv) || has(n.Type.Params)
	case *ast.FuncLit:
		return has(n.Type.Params)
	}
	return false
}

// assignedByEncoder returns the targets of a function's assignments, except in branches that only a decoder takes.
func assignedByEncoder(function ast.Node) (targets []ast.Expr) {
	decoderOnly := map[ast.Node]bool{}
	ast.Inspect(function, func(n ast.Node) bool {
		if decoderOnly[n] {
			return false
		}
		switch n := n.(type) {
		case *ast.IfStmt:
			decoderOnly[n.Body] = whenDecoding.MatchString(types.ExprString(n.Cond))
		case *ast.BlockStmt:
			if i := slices.IndexFunc(n.List, returnsIfEncoding); i >= 0 {
				for _, later := range n.List[i+1:] {
					decoderOnly[later] = true
				}
			}
		case *ast.AssignStmt:
			targets = append(targets, n.Lhs...)
		case *ast.IncDecStmt:
			targets = append(targets, n.X)
		}
		return true
	})
	return targets
}

func returnsIfEncoding(s ast.Stmt) bool {
	branch, ok := s.(*ast.IfStmt)
	if !ok || !whenEncoding.MatchString(types.ExprString(branch.Cond)) {
		return false
	}
	_, returns := branch.Body.List[len(branch.Body.List)-1].(*ast.ReturnStmt)
	return returns
}
