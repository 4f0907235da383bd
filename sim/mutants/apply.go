package mutants

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/scanner"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
)

// Reached is set whenever a binary built from [Apply] executes a statement that its active mutant has changed.
var Reached atomic.Bool

// addedFile is added to each package that mutants change. The name under which the binary runs selects the active mutant.
const addedFile = "active_mutant.go"

const addedText = `package %s

import (
	"os"
	"path/filepath"

	"sqsd/sim/mutants"
)

var activeMutant = filepath.Base(os.Args[0])

func mutantReached() { mutants.Reached.Store(true) }
`

// Apply applies mutants to the module in root, without writing files. It returns the new text of every changed or added file, by
// path. A binary built from these activates the mutant whose name it is started under, so one build serves all mutants.
func Apply(root string, all []Mutant) (changed map[string]string, err error) {
	packages := map[string][]*function{}
	var errs []error
	for _, m := range all {
		errs = append(errs, m.apply(root, packages))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}

	changed = map[string]string{}
	for dir, functions := range packages {
		changed[filepath.Join(root, dir, addedFile)] = fmt.Sprintf(addedText, functions[0].file.name)
		for _, f := range slices.Backward(functions) { // backwards, so that the remaining offsets stay valid
			if f.mutants == "" {
				continue
			}

			text, ok := changed[f.file.path]
			if !ok {
				text = f.file.text
			}
			changed[f.file.path] = text[:f.begin] + f.mutants + f.lineAt(0) + f.countingBody() + text[f.begin+len(f.body):]
			changed[filepath.Join(root, dir, addedFile)] += f.counters
		}
	}
	return changed, nil
}

// apply prepends a mutated copy of its body to each function that the mutant edits.
func (m *Mutant) apply(root string, packages map[string][]*function) error {
	bodies := map[*function]string{}
	firstEdit := map[*function]int{} // The mutated body equals the original up to this offset.
	for _, e := range m.Edits {
		if packages[e.Package] == nil {
			functions, err := functionsIn(filepath.Join(root, e.Package))
			if err != nil {
				return err
			}
			packages[e.Package] = functions
		}

		f, err := e.find(packages[e.Package])
		if err != nil {
			return fmt.Errorf("%s: %w", m.Name, err)
		}

		body, ok := bodies[f]
		if !ok {
			body = f.body
			firstEdit[f] = len(f.body)
		}
		found := places(body, e.Old)
		if len(found) != 1 {
			return fmt.Errorf("%s: function %s in %s must contain this code once, but contains it %d times:\n%s\n{%s}", m.Name, e.Function,
				e.Package, len(found), e.Old, body)
		}

		replacement := strings.TrimSpace(e.New)
		if original := places(f.body, e.Old); len(original) == 1 {
			replacement += f.lineAt(original[0].end)
		}
		bodies[f] = body[:found[0].begin] + replacement + body[found[0].end:]
		firstEdit[f] = min(firstEdit[f], found[0].begin)
		f.countVisits(m.Name, e)
	}

	for f, body := range bodies {
		end := ""
		if !f.hasResults {
			end = "\nreturn\n"
		}
		at := f.statementAt(firstEdit[f])
		f.mutants += fmt.Sprintf("\nif activeMutant == %q {%smutantReached(); %s%s}\n", m.Name, f.lineAt(0)+body[:at], body[at:], end)
	}
	return nil
}

// find returns the function of an edit. If it no longer exists, the error names the functions that contain the code.
func (e *Edit) find(functions []*function) (*function, error) {
	var others []string
	for _, f := range functions {
		if f.name == e.Function {
			return f, nil
		}
		if len(places(f.body, e.Old)) > 0 {
			others = append(others, f.name)
		}
	}
	return nil, fmt.Errorf("package %s has no function %s; the code occurs in %v:\n%s", e.Package, e.Function, others, e.Old)
}

// function is a function or method.
type function struct {
	name       string // as in [Edit]
	file       *file
	begin      int    // offset of the body in the file
	body       string // without the braces
	syntax     *ast.BlockStmt
	hasResults bool
	mutants    string // code to insert before the body
	insertions []insertion
	counters   string // declarations that the insertions need
}

// lineAt returns a line directive for an offset of the body, so that the stacks of a mutated binary match the source files.
func (f *function) lineAt(offset int) string {
	return fmt.Sprintf(" /*line %s:%d*/", f.file.path, 1+strings.Count(f.file.text[:f.begin+offset], "\n"))
}

// statementAt returns the start of the innermost statement that contains an offset of the body and that another statement can precede.
func (f *function) statementAt(offset int) (start int) {
	base := f.syntax.Lbrace + 1
	ast.Inspect(f.syntax, func(n ast.Node) bool {
		var list []ast.Stmt
		switch n := n.(type) {
		case *ast.BlockStmt:
			list = n.List
		case *ast.CaseClause:
			list = n.Body
		case *ast.SelectStmt:
			return false
		}
		for _, s := range list {
			if _, isCase := s.(*ast.CaseClause); !isCase && int(s.Pos()-base) <= offset && offset < int(s.End()-base) {
				start = int(s.Pos() - base)
			}
		}
		return true
	})
	return start
}

// file is a Go source file, with the name of its package.
type file struct{ path, text, name string }

// functionsIn returns the functions of a package in source order, excluding tests.
func functionsIn(dir string) (all []*function, err error) {
	paths, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		return nil, err
	}

	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}

		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		positions := token.NewFileSet()
		tree, err := parser.ParseFile(positions, path, text, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}

		file := &file{path, string(text), tree.Name.Name}
		for _, d := range tree.Decls {
			if d, ok := d.(*ast.FuncDecl); ok && d.Body != nil {
				begin, end := positions.Position(d.Body.Lbrace).Offset+1, positions.Position(d.Body.Rbrace).Offset
				all = append(all, &function{
					name: FunctionName(d), file: file, begin: begin, body: file.text[begin:end], syntax: d.Body, hasResults: d.Type.Results != nil,
				})
			}
		}
	}
	return all, nil
}

// FunctionName returns Name or Receiver.Name, without a star or type parameters.
func FunctionName(d *ast.FuncDecl) string {
	if d.Recv == nil {
		return d.Name.Name
	}
	receiver, _, _ := strings.Cut(types.ExprString(d.Recv.List[0].Type), "[")
	return strings.TrimPrefix(receiver, "*") + "." + d.Name.Name
}

// word is a Go token and its offsets.
type word struct {
	text       string
	begin, end int
}

// places returns the occurrences of code in text, ignoring white space and comments.
func places(text, code string) (found []word) {
	words, wanted := split(text), split(code)
	same := func(a, b word) bool { return a.text == b.text }
	for i := range words {
		if n := i + len(wanted); n <= len(words) && slices.EqualFunc(words[i:n], wanted, same) {
			found = append(found, word{code, words[i].begin, words[n-1].end})
		}
	}
	return found
}

// split tokenizes code. It keeps the semicolons that Go inserts at line ends, except a final one.
func split(code string) (words []word) {
	var s scanner.Scanner
	f := token.NewFileSet().AddFile("", 1, len(code))
	s.Init(f, []byte(code), nil, 0)

	for {
		pos, kind, text := s.Scan()
		if kind == token.EOF {
			break
		}
		if kind.IsOperator() {
			text = kind.String()
		}
		begin := f.Offset(pos)
		words = append(words, word{text, begin, begin + len(text)})
	}

	if last := len(words) - 1; last >= 0 && words[last].text == ";" {
		words = words[:last]
	}
	return words
}
