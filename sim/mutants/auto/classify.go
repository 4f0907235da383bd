package auto

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"
)

// These patterns name the code that is not mutated. Logs, metrics, request traces and error texts cannot break a guarantee. Mutants of
// locks, assertions and the simulator's own instrumentation would either change nothing or inflate the score.
var (
	skippedPackage   = regexp.MustCompile(`^node/(disk/.*|task/hook)$`)
	skippedFile      = regexp.MustCompile(`/(trace|call_trace|frame_trace|stats)\.go$`)
	skippedFunction  = regexp.MustCompile(`^(panic$|errors\.New$|fmt\.Sprint|log/slog\.|sync\.)|\b(raftLogger|Observer|Trace.)\.|\.Errorf?$`)
	skippedProcedure = regexp.MustCompile(`(^|\.)([pP]robe|[lL]ogf|tracef|(log|trace)[A-Z]\w*|reached)$`)
)

func diagnosticFunction(name string, hasResults bool) bool {
	return skippedFunction.MatchString(name) || (!hasResults && skippedProcedure.MatchString(name))
}

// diagnostic reports whether a node consists only of code that is not mutated.
func (f *finder) diagnostic(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.CallExpr:
		return f.simulatorOnly(n) || diagnosticFunction(f.callee(n), !f.info.Types[n].IsVoid())
	case *ast.ExprStmt:
		return f.diagnostic(n.X)
	case *ast.DeferStmt:
		return f.diagnostic(n.Call)
	case *ast.IncDecStmt:
		return f.metric(n.X)
	case *ast.AssignStmt:
		return len(n.Lhs) == 1 && f.metric(n.Lhs[0])
	case *ast.BlockStmt:
		return len(n.List) > 0 && !slices.ContainsFunc(n.List, func(s ast.Stmt) bool { return !f.diagnostic(s) })
	case *ast.IfStmt:
		return (f.simulatorOnly(n.Cond) || f.diagnostic(n.Body)) && (n.Else == nil || f.diagnostic(n.Else))
	case *ast.CaseClause:
		return len(n.List) == 1 && f.simulatorOnly(n.List[0])
	case *ast.UnaryExpr:
		return f.simulatorOnly(n.X)
	case *ast.BinaryExpr:
		return f.simulatorOnly(n)
	}
	return false
}

// simulatorOnly reports whether a condition is false in production, because it needs a hook or an observer.
func (f *finder) simulatorOnly(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.CallExpr:
		return strings.HasPrefix(f.callee(e), "sqsd/node/task/hook.")
	case *ast.BinaryExpr:
		return (e.Op == token.LAND && (f.simulatorOnly(e.X) || f.simulatorOnly(e.Y))) ||
			(e.Op == token.NEQ && strings.HasSuffix(types.ExprString(e.X), ".Observer"))
	}
	return false
}

// metric reports whether e is a field of a type named Stats.
func (f *finder) metric(e ast.Expr) bool {
	field, ok := e.(*ast.SelectorExpr)
	return ok && strings.HasSuffix(types.TypeString(f.info.TypeOf(field.X), nil), ".Stats")
}

var withoutReceiverSyntax = strings.NewReplacer("(", "", "*", "", ")", "")

// callee returns the qualified name of the called function, such as sync.Mutex.Lock, or the plain name of a builtin or variable.
func (f *finder) callee(call *ast.CallExpr) string {
	name, _ := call.Fun.(*ast.Ident)
	if selector, ok := call.Fun.(*ast.SelectorExpr); ok {
		name = selector.Sel
	}

	switch object := f.info.Uses[name].(type) {
	case *types.Func:
		return withoutReceiverSyntax.Replace(object.FullName())
	case *types.Builtin, *types.Var:
		return object.Name()
	}
	return ""
}

// pure reports whether the expressions in a node have no side effects, and types.ExprString prints them in full.
func (f *finder) pure(root ast.Node) bool {
	for n := range ast.Preorder(root) {
		switch n := n.(type) {
		case *ast.FuncLit, *ast.CompositeLit:
			return false
		case *ast.UnaryExpr:
			if n.Op == token.ARROW {
				return false
			}
		case *ast.CallExpr:
			if !f.info.Types[n.Fun].IsType() && !slices.Contains([]string{"len", "cap", "min", "max"}, f.callee(n)) {
				return false
			}
		}
	}
	return true
}

// inferable reports whether one of the operands has a type of its own. Constants, and shifts of them, may take it from their context,
// which the call of a generic function would hide.
func (f *finder) inferable(operands ...ast.Expr) bool {
	return slices.ContainsFunc(operands, func(e ast.Expr) bool {
		if b, ok := ast.Unparen(e).(*ast.BinaryExpr); ok {
			return f.inferable(b.X) || (b.Op != token.SHL && b.Op != token.SHR && f.inferable(b.Y))
		}
		return !f.constant(e)
	})
}

func (f *finder) constant(e ast.Expr) bool { return f.info.Types[e].Value != nil }

func (f *finder) equals(e ast.Expr, value string) bool {
	return f.constant(e) && f.info.Types[e].Value.String() == value
}

// is reports whether e has a basic underlying type of one of these kinds.
func (f *finder) is(e ast.Expr, kinds types.BasicInfo) bool {
	if !f.info.Types[e].IsValue() {
		return false
	}
	basic, ok := f.info.TypeOf(e).Underlying().(*types.Basic)
	return ok && basic.Info()&kinds != 0
}

// boolean excludes named types, which the switches do not return.
func (f *finder) boolean(e ast.Expr) bool {
	_, unnamed := f.info.TypeOf(e).(*types.Basic)
	return unnamed && f.is(e, types.IsBoolean)
}

func (f *finder) unsigned(e ast.Expr) bool {
	call, ok := e.(*ast.CallExpr)
	return (ok && f.callee(call) == "len") || f.is(e, types.IsUnsigned)
}
