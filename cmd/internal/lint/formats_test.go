package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// These patterns match an operand, with or without a conversion.
var (
	numberedFormat = regexp.MustCompile(`^([\w.]+\()?(codec\.)?Format\d+\b`)
	featureGate    = regexp.MustCompile(`^([\w.]+\()?(codec\.F|f)ormat[A-Z]\w*\)?$`)
	formatValue    = regexp.MustCompile(`([fF]ormat|\blayout)[()]*$`)
	formatLiteral  = regexp.MustCompile(`^([2-9]|\d\d+)$`) // 0 and 1 also occur in checks for a missing format
)

func TestFormatGatesAreNamed(t *testing.T) {
	production := regexp.MustCompile(`^` + regexp.QuoteMeta(root) + `/(node|cmd|model|sim)/`)
	checked := 0
	for _, path := range files(t, ".go") {
		if strings.HasSuffix(path, "_test.go") || !production.MatchString(filepath.ToSlash(path)) {
			continue
		}
		checked++
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, path, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, pos := range badFormatGates(file) {
			t.Errorf("%s: write f >= FormatX or f < FormatX, with a feature gate from node/codec/format.go", fset.Position(pos))
		}
	}
	if checked < 20 {
		t.Errorf("found only %d files to check", checked)
	}
}

func TestFormatGateRule(t *testing.T) {
	for source, want := range map[string]int{
		"f >= codec.FormatTopics":                     0,
		"f < byte(codec.FormatTopics)":                0,
		"s.format < formatBoundedSteps":               0,
		"h.Format != 0":                               0,
		"c.Format(byte(codec.Format1))":               0,
		"f >= codec.Format4":                          1,
		"byte(codec.Format2) < f":                     1,
		"s.shardFormat() >= 3":                        1,
		"f > codec.FormatTopics":                      1,
		"f == codec.FormatTopics":                     1,
		"codec.FormatTopics < f":                      1,
		"max(f, codec.Format3)":                       1,
		"func() { switch f { case codec.Format2: } }": 1,
	} {
		expr, err := parser.ParseExpr(source)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(badFormatGates(expr)); got != want {
			t.Errorf("%s: got %d findings, want %d", source, got, want)
		}
	}
}

// badFormatGates returns the comparisons that use a numbered format, or use a feature gate other than on the right of >= or <.
func badFormatGates(tree ast.Node) (found []token.Pos) {
	matches := func(pattern *regexp.Regexp, operands ...ast.Expr) bool {
		return slices.ContainsFunc(operands, func(e ast.Expr) bool { return pattern.MatchString(types.ExprString(e)) })
	}
	for n := range ast.Preorder(tree) {
		bad := false
		switch n := n.(type) {
		case *ast.BinaryExpr:
			if n.Op.Precedence() == token.EQL.Precedence() { // any comparison
				bad = matches(numberedFormat, n.X, n.Y) || (matches(formatValue, n.X, n.Y) && matches(formatLiteral, n.X, n.Y)) ||
					matches(featureGate, n.X) || (matches(featureGate, n.Y) && n.Op != token.GEQ && n.Op != token.LSS)
			}
		case *ast.CallExpr:
			name := types.ExprString(n.Fun)
			bad = (name == "min" || name == "max") && matches(numberedFormat, n.Args...)
		case *ast.CaseClause:
			bad = matches(numberedFormat, n.List...)
		}
		if bad {
			found = append(found, n.Pos())
		}
	}
	return found
}
