package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"strings"
	"testing"
	"unicode/utf8"
)

// Size limits. Longer code usually has more than one subject. Blank lines do not count, so that nobody saves on them.
const (
	maxFileLines     = 500
	maxFunctionLines = 70
	maxColumns       = 140 // a tab counts as one
)

func TestFilesAndFunctionsAreShort(t *testing.T) {
	checked := 0
	for _, path := range files(t, ".go") {
		if !strings.HasSuffix(path, "_test.go") {
			checked++
			checkSize(t, path)
		}
	}
	if checked < 20 {
		t.Errorf("only %d files were found to check", checked)
	}
}

func TestLineLength(t *testing.T) {
	for _, path := range files(t, ".go") {
		for i, line := range strings.Split(read(t, path), "\n") {
			if columns := utf8.RuneCountInString(line); columns > maxColumns {
				t.Errorf("%s:%d has %d columns, at most %d are allowed", path, i+1, columns, maxColumns)
			}
		}
	}
}

func checkSize(t *testing.T, path string) {
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, path, nil, 0)
	if err != nil {
		t.Error(err)
		return
	}

	lines := strings.Split(read(t, path), "\n")
	if n := countNonBlank(lines); n > maxFileLines {
		t.Errorf("%s has %d lines, at most %d are allowed", path, n, maxFileLines)
	}

	for _, d := range file.Decls {
		if f, ok := d.(*ast.FuncDecl); ok {
			first, last := fset.Position(f.Pos()).Line, fset.Position(f.End()).Line
			if n := countNonBlank(lines[first-1 : last]); n > maxFunctionLines {
				t.Errorf("%s:%d: %s has %d lines, at most %d are allowed", path, first, f.Name.Name, n, maxFunctionLines)
			}
		}
	}
}

func countNonBlank(lines []string) (n int) {
	for _, line := range lines {
		if line != "" {
			n++
		}
	}
	return n
}
