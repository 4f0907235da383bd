package mutants

import (
	"go/ast"
	"go/build"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestMutantsCompile(t *testing.T) {
	all, err := All()
	if err != nil {
		t.Fatal(err)
	}
	compiled := compiledPackages(t)
	if fits(all, compiled) == nil {
		return
	}
	for _, m := range all {
		t.Run(m.Name, func(t *testing.T) {
			if err := fits([]Mutant{m}, compiled); err != nil {
				t.Error(err)
			}
		})
	}
}

// fits applies mutants and type-checks the packages that they change.
func fits(all []Mutant, compiled types.Importer) error {
	changed, err := Apply("../..", all)
	if err != nil {
		return err
	}
	dirs := map[string]bool{}
	for path := range changed {
		dirs[filepath.Dir(path)] = true
	}
	for dir := range dirs {
		if err := checkTypes(dir, changed, compiled); err != nil {
			return err
		}
	}
	return nil
}

// compiledPackages returns an importer for the dependencies of mutated packages.
func compiledPackages(t *testing.T) types.Importer {
	list := exec.Command("go", "list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}",
		"sqsd/node/...", "sqsd/sim/world", "sqsd/sim/mutants")
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		files[path] = file
	}
	return importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(files[path]) })
}

// checkTypes type-checks a package with the changed files overlaid.
func checkTypes(dir string, changed map[string]string, compiled types.Importer) error {
	paths, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		return err
	}
	paths = append(paths, filepath.Join(dir, addedFile))
	positions := token.NewFileSet()
	var files []*ast.File
	for _, path := range paths {
		if builds, err := build.Default.MatchFile(filepath.Split(path)); (err == nil && !builds) || strings.HasSuffix(path, "_test.go") {
			continue
		}
		var text any // nil reads the file from disk
		if mutated, ok := changed[path]; ok {
			text = mutated
		}
		f, err := parser.ParseFile(positions, path, text, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		files = append(files, f)
	}
	config := types.Config{Importer: compiled}
	_, err = config.Check(dir, positions, files, nil)
	return err
}
