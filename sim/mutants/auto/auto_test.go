package auto

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sqsd/sim/mutants"
	"sqsd/sim/mutants/auto/toggle"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestMutantsChangeTheOutputExactlyIfTheyAreHit(t *testing.T) {
	const dir, correct = "sim/mutants/auto/testdata/example", "2 6 false false true true 4 7"
	want := map[string]string{
		"next.arithmetic.1":  "1 6 false false true true 4 7",
		"clamp.arithmetic.1": "2 3 false false true true 4 7",
		"clamp.arithmetic.2": "2 8 false false true true 4 7",
		"small.drop.1":       "exit status 2",
		"small.drop.2":       "2 6 false true true true 4 7",
		"small.bound.1":      "2 6 false true true true 4 7",
		"either.drop.1":      correct,
		"either.drop.2":      correct,
		"same.negate.1":      "2 6 false false true false 4 7",
		"store.delete.1":     correct,
		"store.delete.2":     "2 6 false false true true 0 7",
		"store.never.1":      correct,
		"store.always.1":     "2 6 false false true true 9 7",
		"store.bound.1":      correct,
		"main.delete.1":      "",
	}
	root, program := must(mutants.SourceRoot()), filepath.Join(t.TempDir(), "example")
	sites := must(Find(root, []string{dir}))
	Shuffle(sites, 1)
	if err := mutants.Build(root, "./"+dir, program, Instrument(root, sites)); err != nil {
		t.Fatal(err)
	}
	run := func(id string) (output, hits string) {
		var stdout, stderr strings.Builder
		command := exec.Cmd{Path: program, Args: []string{id}, Env: []string{toggle.HitMarker + "=1"}, Stdout: &stdout, Stderr: &stderr}
		if err := command.Run(); err != nil {
			return err.Error(), ""
		}
		return stdout.String(), stderr.String()
	}
	got, hits := run("unmutated")
	if got != correct || len(sites) != len(want) {
		t.Fatalf("got %q and the sites %v, want %q and %d sites", got, sites, correct, len(want))
	}
	for _, s := range sites {
		_, name, _ := strings.Cut(s.ID, ".")
		got, _ := run(s.ID)
		if hit := strings.Contains(hits, s.ID); got != want[name] || hit != (got != correct) {
			t.Errorf("%v: got %q and hit %t, want %q", s, got, hit, want[name])
		}
	}
}

func TestAllSitesCompile(t *testing.T) {
	if testing.Short() {
		t.Skip("type-checks the product twice")
	}
	root := must(mutants.SourceRoot())
	dirs := must(Packages(root))
	l := must(newLoader(root, append(dirs, "sim/mutants/auto/toggle")))
	for _, dir := range dirs {
		changed, positions := Instrument(root, must(l.sites(dir, (*finder).visit))), token.NewFileSet()
		for _, name := range l.files["sqsd/"+dir] {
			file := filepath.Join(root, dir, name)
			changed[file] = cmp.Or(changed[file], string(must(os.ReadFile(file))))
		}
		var trees []*ast.File
		for file, text := range changed {
			trees = append(trees, must(parser.ParseFile(positions, file, text, parser.SkipObjectResolution)))
		}
		config := types.Config{Importer: l.compiled, Error: func(err error) { t.Error(err) }}
		_, _ = config.Check(dir, positions, trees, nil)
	}
}

func TestChangedLinesSelectSitesAndKeepOtherIDs(t *testing.T) {
	root := t.TempDir()
	write := func(name, text string) { must(0, os.WriteFile(filepath.Join(root, name), []byte(text), 0o644)) }
	function := func(name string) string { return "func " + name + "(n int) int { return n + 1 }\n" }
	must(0, os.Mkdir(filepath.Join(root, "node"), 0o755))
	write("go.mod", "module sqsd\ngo 1.26\n")
	write("node/a.go", "package node\n"+function("kept"))
	must(output(root, "git", "init"))
	must(output(root, "git", "add", "."))
	base := strings.TrimSpace(must(output(root, "git", "write-tree")))
	write("node/a.go", "package node\n"+function("added")+function("kept"))
	write("node/b.go", "package node\n"+function("untracked"))
	sites := must(Find(root, []string{"node"}))
	if want := "node/a.go:3: replace `n + 1` with `n` [node.kept.arithmetic.1]"; sites[1].String() != want {
		t.Errorf("got %v, want %s", sites[1], want)
	}
	if want := []Site{sites[0], sites[2]}; !slices.Equal(must(ChangedSince(root, base, sites)), want) {
		t.Errorf("got %v, want %v", sites, want)
	}
	if _, err := ChangedSince(root, "missing", nil); err == nil {
		t.Error("an unknown commit was accepted")
	}
}

func TestSampleDependsOnlyOnSeedAndIDs(t *testing.T) {
	var sites []Site
	for i := range 50 {
		sites = append(sites, Site{ID: strconv.Itoa(i)})
	}
	Shuffle(sites, 1)
	fewer := slices.Clone(sites[1:])
	if Shuffle(fewer, 2); slices.Equal(fewer, sites[1:]) {
		t.Error("another seed gave the same order")
	}
	if Shuffle(fewer, 1); !slices.Equal(fewer, sites[1:]) {
		t.Error("removing a site reordered the others")
	}
}
