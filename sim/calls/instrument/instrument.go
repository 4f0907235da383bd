// Package instrument makes the functions of the product report to package calls. It changes no file and no line number.
package instrument

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
)

var (
	// skipped matches the packages that only encode, schedule or store, of which pebbledisk has goroutines.
	skipped = regexp.MustCompile(`^node/(codec|task|disk/(mem|pebble)disk)/|_test\.go$`)
	muted   = regexp.MustCompile(`^(trace[A-Zf]|(String|Error|probe|reached)$)`)
	// field matches the targets of assignments that can be read again without a side effect.
	field = regexp.MustCompile(`^\w+(\.\w+)+$`)
	// qualified matches what may be a type of another package, which cannot be read.
	qualified = regexp.MustCompile(`^\w+\.[A-Z]\w*$`)
)

// Overlay adds the instrumented files of the module in root to changed, which has file contents by path. It starts from the contents that
// changed already has.
func Overlay(root string, changed map[string]string) error {
	changed[filepath.Join(root, "sim/calls/instrumented.go")] = "package calls\n\nfunc init() { Instrumented = true }\n"

	return fs.WalkDir(os.DirFS(root), "node", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") || skipped.MatchString(name) {
			return err
		}
		path := filepath.Join(root, name)
		text, err := os.ReadFile(path)
		if err == nil {
			changed[path], err = File(name, cmp.Or(changed[path], string(text)))
		}
		return err
	})
}

// file collects the insertions into a source file.
type file struct {
	name       string
	positions  *token.FileSet
	insertions []insertion
	table      string // the declarations of its functions
}

type insertion struct {
	at      token.Pos
	text    string
	replace int // bytes
}

func (f *file) insert(at token.Pos, format string, args ...any) {
	f.insertions = append(f.insertions, insertion{at: at, text: fmt.Sprintf(format, args...)})
}

// File instruments the text of a source file.
func File(name, text string) (string, error) {
	f := &file{name: name, positions: token.NewFileSet()}
	tree, err := parser.ParseFile(f.positions, name, text, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return "", err
	}

	for _, d := range tree.Decls {
		if d, ok := d.(*ast.FuncDecl); ok && d.Body != nil {
			f.function(d)
		}
	}
	if f.table == "" {
		return text, nil
	}

	f.insert(tree.Name.End(), `; import _calls "sqsd/sim/calls"`)
	slices.SortStableFunc(f.insertions, func(a, b insertion) int { return cmp.Compare(a.at, b.at) })

	var out strings.Builder
	done := 0
	for _, i := range f.insertions {
		at := int(i.at - tree.FileStart)
		out.WriteString(text[done:at] + i.text)
		done = at + i.replace
	}
	return out.String() + text[done:] + f.table, nil
}

func (f *file) function(d *ast.FuncDecl) {
	name := d.Name.Name
	receiver := "nil"
	params := []string{}
	for _, list := range []*ast.FieldList{d.Recv, d.Type.Params} {
		for _, p := range cmp.Or(list, &ast.FieldList{}).List {
			for _, n := range p.Names {
				if n.Name != "_" {
					params = append(params, n.Name)
				}
			}
		}
	}

	if d.Recv != nil {
		r := d.Recv.List[0]
		kind, _, _ := strings.Cut(types.ExprString(r.Type), "[")
		name = strings.TrimPrefix(kind, "*") + "." + name
		if kind[0] == '*' && len(r.Names) == 1 && r.Names[0].Name != "_" {
			receiver = params[0]
			params = append(params[1:], params[0])
		}
	}

	doc := strings.Join(strings.Fields(d.Doc.Text()), " ")
	hash := xxhash.Sum64String(f.name + name)
	variable := fmt.Sprintf("_function%x_%d", hash, len(f.insertions))
	f.table += fmt.Sprintf("\nvar %s = _calls.Function{Name: %q, File: %q, Doc: %q, Params: %#v, Hash: %d, Muted: %t}\n",
		variable, name, f.name, doc, params, hash, muted.MatchString(d.Name.Name))

	results, ends := f.nameResults(d.Type.Results)
	f.insert(d.Body.Lbrace+1, "_c := _calls.Enter(&%s, %s); if _c != nil { if _c.Captures() { _c.Args(%s) }; "+
		"defer func() { if _c.Captures() { _c.Results(%s) }; _c.Exit(%s) }() }; ",
		variable, receiver, strings.Join(params, ", "), strings.Join(results, ", "), strings.Join(ends, ", "))

	// A return statement is evaluated into copies of the results, because their names and those of their types may be shadowed there.
	var copies []string
	for i, result := range results {
		copies = append(copies, fmt.Sprintf("_returned%d", i))
		f.insert(d.Body.Lbrace+1, "%s := %s; _ = %[1]s; ", copies[i], result)
	}
	f.statements(d.Body, strings.Join(copies, ", "))

	if len(results) == 0 {
		f.insert(d.Body.Rbrace, "; _c.Return(%d)", f.positions.Position(d.Body.Rbrace).Line)
	}
}

// nameResults names all results, so that a deferred function can read them. It also returns the arguments of Frame.Exit.
func (f *file) nameResults(list *ast.FieldList) (names, ends []string) {
	ends = []string{"nil"}
	for _, result := range cmp.Or(list, &ast.FieldList{}).List {
		for i := range max(1, len(result.Names)) {
			name := fmt.Sprintf("_result%d", len(names))
			switch {
			case !list.Opening.IsValid():
				f.insert(result.Pos(), "(%s ", name)
				f.insert(result.End(), ")")
			case result.Names == nil:
				f.insert(result.Pos(), "%s ", name)
			case result.Names[i].Name == "_":
				f.insertions = append(f.insertions, insertion{result.Names[i].Pos(), name, 1})
			default:
				name = result.Names[i].Name
			}

			names = append(names, name)
			switch types.ExprString(result.Type) {
			case "error":
				ends[0] = name
			case "bool":
				ends = append(ends, name)
			}
		}
	}
	return names, ends
}

// statements instruments the returns and the assignments of fields. It skips function literals, which may outlive the call.
func (f *file) statements(body *ast.BlockStmt, copies string) {
	ast.Inspect(body, func(n ast.Node) bool {
		var list []ast.Stmt
		switch n := n.(type) {
		case *ast.FuncLit:
			return false
		case *ast.ReturnStmt:
			if line := f.positions.Position(n.Pos()).Line; n.Results == nil {
				f.insert(n.Pos(), "_c.Return(%d); ", line)
			} else { // the call has not returned if an expression panics, which is also how a task is killed
				f.insertions = append(f.insertions, insertion{n.Pos(), "{ " + copies + " =", len("return")})
				f.insert(n.End(), "; _c.Return(%d); return %s }", line, copies)
			}
		case *ast.BlockStmt:
			list = n.List
		case *ast.CaseClause:
			list = n.Body
		}

		for _, s := range list {
			f.assignments(s)
		}
		return true
	})
}

func (f *file) assignments(s ast.Stmt) {
	var targets []ast.Expr
	switch s := s.(type) {
	case *ast.AssignStmt:
		targets = s.Lhs
	case *ast.ExprStmt:
		if call, ok := s.X.(*ast.CallExpr); ok && len(call.Args) == 1 {
			method, ok := call.Fun.(*ast.SelectorExpr)
			if ok && method.Sel.Name == "Store" && !qualified.MatchString(types.ExprString(method.X)) { // usually of an atomic
				targets = []ast.Expr{method.X}
			}
		}
	}

	// In "a.b, a.b.c = nil, 0", the second target cannot be read afterwards.
	for _, target := range targets {
		name := types.ExprString(target)
		isMoved := slices.ContainsFunc(targets, func(other ast.Expr) bool { return strings.HasPrefix(name, types.ExprString(other)+".") })
		if field.MatchString(name) && !isMoved {
			// A variable may be named "any".
			f.insert(s.End(), "; if _c.Assigns(%d) { _c.Value(%q, func() interface{} { return %[2]s }) }",
				xxhash.Sum64String(name)%64, name)
		}
	}
}
