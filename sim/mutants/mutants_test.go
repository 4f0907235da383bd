package mutants

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

const sample = `07-wrong moves
Something is
wrong.
! G1
@ code Machine.do
- if a {
- 	return b
+ return c

queue-wrong
Another thing is wrong.
! G2
@ code f
- b()
`

func TestParse(t *testing.T) {
	got, err := parse(sample)
	want := []Mutant{
		{"07-wrong", "7", "moves", "Something is wrong.", []Edit{{"code", "Machine.do", "if a {\n\treturn b\n", "return c\n"}}, []string{"G1"}},
		{"queue-wrong", "queue", "", "Another thing is wrong.", []Edit{{"code", "f", "b()\n", ""}}, []string{"G2"}},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
	for name, text := range map[string]string{
		"no class":       strings.Replace(sample, "07-wrong", "wrong", 1),
		"no description": strings.Replace(sample, "Another thing is wrong.\n", "", 1),
		"no edit":        "queue-wrong\nSomething is wrong.\n! G1",
		"no headline":    strings.Replace(sample, "! G2\n", "", 1),
		"no function":    strings.Replace(sample, "code f", "code", 1),
		"no sign":        strings.Replace(sample, "- b()", "b()", 1),
	} {
		if _, err := parse(text); err == nil {
			t.Errorf("%s: parsed, want an error", name)
		}
	}
}

func TestApply(t *testing.T) {
	root := t.TempDir()
	const code = `package code

func (m *Machine[T]) do() {
	g(1, // one
		2)
	g(3, 4)
}

func do() { g(1, 2); g(3, 4); g(3, 4) }

func nested() { if a { b() } else if c { switch { case d: e(); f(x) } } }
`
	path := filepath.Join(root, "code", "machine.go")
	if err := os.Mkdir(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(code), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name  string
		edits []Edit
		want  string // expected in the method, or in the error
	}{
		{"white space and comments are ignored", []Edit{{"code", "Machine.do", "g(1, 2)", "h()"}},
			"{\n\tmutantReached(); h()\n\tg(3, 4)\n\nreturn\n}"},
		{"several edits", []Edit{{"code", "Machine.do", "1", "5"}, {"code", "Machine.do", "(3, 4)", "()"}}, "g(5, // one\n\t\t2)\n\tg()\n"},
		{"probe in a branch", []Edit{{"code", "nested", "x", "y"}}, "e(); mutantReached(); f(y)"},
		{"probe for a case", []Edit{{"code", "nested", "d", "y"}}, "mutantReached(); switch { case y:"},
		{"probe for an else-if", []Edit{{"code", "nested", "c", "y"}}, "mutantReached(); if a { b() } else if y"},
		{"probe at the earliest edit", []Edit{{"code", "nested", "x", "y"}, {"code", "nested", "b", "long"}}, "mutantReached(); long()"},
		{"visit to a statement", []Edit{{"code", "nested", "x", "y"}}, "e(); mutantVisits_nested_0.Visit(); f(x)"},
		{"visit to a condition", []Edit{{"code", "nested", "c", "false"}}, "else if mutantVisits_nested_0.VisitUnless(false, c) {"},
		{"missing code", []Edit{{"code", "Machine.do", "g(5)", ""}},
			"Machine.do in code must contain this code once, but contains it 0 times"},
		{"ambiguous code", []Edit{{"code", "do", "g(3, 4)", ""}}, "contains it 2 times"},
		{"missing function", []Edit{{"code", "done", "g(1, 2)", ""}}, "no function done; the code occurs in [Machine.do do]"},
	} {
		changed, err := Apply(root, []Mutant{{Name: "wrong", Edits: c.edits}})
		text := regexp.MustCompile(` /\*line .*?\*/`).ReplaceAllString(changed[path], "")
		if (err == nil && !strings.Contains(text, c.want)) || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: got %q, %v", c.name, changed[path], err)
		}
	}
}

func TestMutantHeadlinesMustBeGuaranteeIDs(t *testing.T) {
	const head, edit = "a-b\nWrong.\n", "\n@ node f\n- x\n+ y"
	if all, err := parse(head + "! G1 G13" + edit); err != nil || !reflect.DeepEqual(all[0].Headlines, []string{"G1", "G13"}) {
		t.Errorf("got %+v, %v", all, err)
	}
	if _, err := parse(head + "! durability" + edit); err == nil {
		t.Error("a headline that is no guarantee was accepted")
	}
}

func TestApplyKeepsLineNumbers(t *testing.T) {
	root := t.TempDir()
	path := filepath.Join(root, "code.go")
	if err := os.WriteFile(path, []byte("package code\nfunc f() {\nline3()\nold()\nline5()\n}\nfunc line7() {}\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	changed, err := Apply(root, []Mutant{{Name: "longer", Edits: []Edit{{".", "f", "old()", "line4()\nmore()"}}}})
	if err != nil {
		t.Fatal(err)
	}
	positions := token.NewFileSet()
	tree, err := parser.ParseFile(positions, path, changed[path], 0)
	if err != nil {
		t.Fatal(err)
	}
	var lines []int
	for n := range ast.Preorder(tree) {
		if name, ok := n.(*ast.Ident); ok && strings.HasPrefix(name.Name, "line") {
			lines = append(lines, positions.Position(n.Pos()).Line)
		}
	}
	if want := []int{3, 4, 5, 3, 5, 7}; !reflect.DeepEqual(lines, want) {
		t.Errorf("got lines %v, want %v in\n%s", lines, want, changed[path])
	}
}
