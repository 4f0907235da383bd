package instrument

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// notChecks matches the files that cannot report a violation.
var notChecks = regexp.MustCompile(`^sim/(calls|explain|mutants|shrink)/|_test\.go$`)

// checkTable returns a file for package explain that describes the functions of the simulator and the model that have messages.
func checkTable(root string) (string, error) {
	var table strings.Builder
	visit := func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") || notChecks.MatchString(name) {
			return err
		}

		tree, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, name), nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, d := range tree.Decls {
			if d, ok := d.(*ast.FuncDecl); ok {
				if messages, uses := wordsOf(d); messages != nil {
					fmt.Fprintf(&table, "{%q, %q, %q, %#v},\n", name, docOf(d), uses, messages)
				}
			}
		}
		return nil
	}

	for _, dir := range []string{"sim", "model"} {
		if err := fs.WalkDir(os.DirFS(root), dir, visit); err != nil {
			return "", err
		}
	}

	return "package explain\n\nfunc init() { checks = table }\n\nvar table = []checkSource{\n" + table.String() + "}\n", nil
}

// wordsOf returns a function's strings of several words, and the exported fields and methods that it uses.
func wordsOf(d *ast.FuncDecl) (messages []string, uses string) {
	for n := range ast.Preorder(d) {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			if n.Sel.IsExported() {
				uses += n.Sel.Name + " "
			}
		case *ast.BasicLit:
			if text, err := strconv.Unquote(n.Value); err == nil && strings.Count(text, " ") > 2 {
				messages = append(messages, text)
			}
		}
	}
	return messages, uses
}

func docOf(d *ast.FuncDecl) string { return strings.Join(strings.Fields(d.Doc.Text()), " ") }
