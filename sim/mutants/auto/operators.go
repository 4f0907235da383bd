package auto

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"path"
	"slices"
	"strings"

	"sqsd/sim/mutants"
)

// finder applies the mutation operators to one package.
type finder struct {
	positions *token.FileSet
	info      *types.Info
	source    *source // the current file
	function  string  // the current function, named as in an ID
	ordinals  map[string]int
	covered   map[ast.Node]bool // nodes whose own mutants would repeat those of an enclosing node
	visitBody func(ast.Node) bool
	sites     []Site
}

// declaration visits functions. A function literal at package level takes the name of its variable.
func (f *finder) declaration(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.ValueSpec:
		f.function = n.Names[0].Name
	case *ast.FuncLit:
		ast.Inspect(n.Body, f.visitBody)
		return false
	case *ast.FuncDecl:
		f.function = mutants.FunctionName(n)
		if n.Body != nil && !diagnosticFunction(f.function, n.Type.Results != nil) {
			ast.Inspect(n.Body, f.visitBody)
		}
		return false
	}
	return true
}

func (f *finder) visit(n ast.Node) bool {
	if e, ok := n.(ast.Expr); (ok && f.constant(e)) || f.diagnostic(n) {
		return false
	}

	switch n := n.(type) {
	case *ast.BlockStmt:
		f.statements(n.List)
		return false
	case *ast.CaseClause:
		for _, e := range n.List {
			f.guard(e)
			ast.Inspect(e, f.visit)
		}
		f.statements(n.Body)
		return false
	case *ast.IfStmt:
		f.guard(n.Cond)
		if n.Else == nil && len(n.Body.List) == 1 {
			f.covered[n.Body.List[0]] = true
		}
	case *ast.ReturnStmt:
		for _, e := range n.Results {
			f.negate(e)
		}
	case *ast.BinaryExpr:
		f.binary(n)
	case *ast.CallExpr:
		f.extreme(n)
		return f.callee(n) != "make" || len(n.Args) < 3 // A capacity changes no behavior.
	}
	return true
}

func (f *finder) statements(list []ast.Stmt) {
	for _, s := range list {
		if deletable(s) && !f.covered[s] && !f.diagnostic(s) {
			f.delete(s)
		}
		ast.Inspect(s, f.visit)
	}
}

// deletable reports whether the function still compiles without a statement. A bare return is left to the mutants of its guard.
func deletable(s ast.Stmt) bool {
	switch s := s.(type) {
	case *ast.ExprStmt, *ast.IncDecStmt, *ast.DeferStmt:
		return true
	case *ast.AssignStmt:
		return s.Tok != token.DEFINE
	case *ast.BranchStmt:
		return s.Tok == token.BREAK || s.Tok == token.CONTINUE
	}
	return false
}

func (f *finder) delete(s ast.Stmt) {
	r := rewrite{before: "if !" + self + ".Hit(true) { ", after: " }"}
	if a, ok := s.(*ast.AssignStmt); ok && len(a.Lhs) == 1 && f.pure(a) && f.is(a.Lhs[0], types.IsConstType) {
		// An assignment of the value that a variable already has is no hit, unless it may add a key to a map.
		if _, indexed := a.Lhs[0].(*ast.IndexExpr); !indexed {
			target := types.ExprString(a.Lhs[0])
			r.before = fmt.Sprintf("if !%s.Active { autoOld := %s; ", self, target)
			r.after = fmt.Sprintf("; %s.Hit(autoOld != %s) }", self, target)
		}
	}
	f.add(s, "delete", "delete "+f.quote(s), r)
}

func (f *finder) guard(e ast.Expr) {
	if !f.boolean(e) || f.constant(e) || f.diagnostic(e) {
		return
	}

	f.covered[e] = !logical(e)
	f.add(e, "never", "treat "+f.quote(e)+" as false", rewrite{before: self + ".Force(", after: ", false)"})
	if logical(e) || !strings.HasSuffix(types.ExprString(e), "err != nil") { // Failing every call is not a plausible bug.
		f.add(e, "always", "treat "+f.quote(e)+" as true", rewrite{before: self + ".Force(", after: ", true)"})
	}
}

func (f *finder) negate(e ast.Expr) {
	if f.boolean(e) && !f.covered[e] && !logical(e) {
		f.covered[e] = true
		f.add(e, "negate", "negate "+f.quote(e), rewrite{before: self + ".Negate(", after: ")"})
	}
}

func logical(e ast.Expr) bool {
	b, ok := e.(*ast.BinaryExpr)
	return ok && (b.Op == token.LAND || b.Op == token.LOR)
}

// replacements maps an operation to its mutant.
var replacements = map[string]string{"<": "<=", "<=": "<", ">": ">=", ">=": ">", "+": "-", "-": "+", "min": "max", "max": "min"}

func (f *finder) binary(e *ast.BinaryExpr) {
	op := e.Op.String()
	asCall := rewrite{replace: span{f.offset(e.OpPos), f.offset(e.OpPos) + len(op)}, with: ",", after: ")"}

	switch op {
	case "&&", "||":
		if !f.covered[e] && f.boolean(e) {
			f.dropOperands(e)
		}
	case "==", "!=":
		f.negate(e)
	case "<", "<=", ">", ">=":
		if f.boolean(e) && f.inferable(e.X, e.Y) && !(f.unsigned(e.X) && f.equals(e.Y, "0")) { // That mutant is a forced guard.
			asCall.before = fmt.Sprintf("autoToggle.Bound(%s, %q, ", self, op)
			f.add(e, "bound", f.replacement(e, op), asCall)
		}
	case "+", "-", "*", "/":
		if !f.is(e, types.IsInteger|types.IsFloat) || !f.inferable(e.X, e.Y) {
			return
		}

		mutated := replacements[op]
		change := f.replacement(e, op)
		if op == "*" && f.constant(e.X) {
			mutated = "right"
			change = "replace " + f.quote(e) + " with " + f.quote(e.Y)
		} else if mutated == "" || f.equals(e.Y, "1") {
			mutated = "left"
			change = "replace " + f.quote(e) + " with " + f.quote(e.X)
		}
		asCall.before = fmt.Sprintf("autoToggle.Arithmetic(%s, %q, %q, ", self, op, mutated)
		f.add(e, "arithmetic", change, asCall)
	}
}

// extreme swaps min and max.
func (f *finder) extreme(e *ast.CallExpr) {
	op := f.callee(e)
	if replacements[op] != "" && len(e.Args) == 2 && f.is(e, types.IsInteger|types.IsFloat) && f.inferable(e.Args...) {
		f.add(e, "arithmetic", f.replacement(e, op), rewrite{
			before:  fmt.Sprintf("autoToggle.Arithmetic(%s, %q, %q, ", self, op, replacements[op]),
			replace: span{f.offset(e.Pos()), f.offset(e.Lparen) + 1},
		})
	}
}

// dropOperands neutralizes each operand of a chain such as a && b && c.
func (f *finder) dropOperands(chain *ast.BinaryExpr) {
	operands := []ast.Expr{chain}
	for b, ok := chain, true; ok && b.Op == chain.Op; b, ok = b.X.(*ast.BinaryExpr) {
		f.covered[b] = true
		operands = slices.Replace(operands, 0, 1, b.X, b.Y)
	}

	neutral := chain.Op == token.LAND
	for i, e := range operands {
		f.covered[e] = !logical(e)
		if f.diagnostic(e) {
			continue
		}

		var later []string
		for j := i + 1; j < len(operands) && f.pure(operands[j]); j++ {
			later = append(later, types.ExprString(operands[j]))
		}

		r := rewrite{before: self + ".Force(", after: fmt.Sprintf(", %t)", neutral)}
		if later != nil {
			r.before = self + ".Operand("
			r.after = fmt.Sprintf(", %t, func() bool { return %s })", neutral, strings.Join(later, " "+chain.Op.String()+" "))
		}
		f.add(e, "drop", "drop "+f.quote(e)+" from "+f.quote(chain), r)
	}
}

func (f *finder) add(n ast.Node, operator, change string, r rewrite) {
	begin, end := f.positions.Position(n.Pos()), f.positions.Position(n.End())
	kind := strings.ReplaceAll(path.Dir(begin.Filename), "/", "-") + "." + f.function + "." + operator
	f.ordinals[kind]++

	r.span = span{begin.Offset, end.Offset}
	r.order = len(f.sites)
	f.sites = append(f.sites, Site{
		ID: fmt.Sprintf("%s.%d", kind, f.ordinals[kind]), File: begin.Filename, Line: begin.Line, Change: change,
		lastLine: end.Line, source: f.source, rewrite: r,
	})
}

func (f *finder) offset(p token.Pos) int { return f.positions.Position(p).Offset }

func (f *finder) replacement(e ast.Expr, op string) string {
	return fmt.Sprintf("replace %s with %s in %s", op, replacements[op], f.quote(e))
}

// quote returns the beginning of a node's code on one line.
func (f *finder) quote(n ast.Node) string {
	code := strings.Join(strings.Fields(f.source.text[f.offset(n.Pos()):f.offset(n.End())]), " ")
	if len(code) > 100 {
		code = fmt.Sprintf("%.97s...", code)
	}
	return "`" + code + "`"
}
