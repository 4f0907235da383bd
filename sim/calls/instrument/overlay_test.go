package instrument

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Instrumentation changes no package's API, so each is checked against the export data of the ordinary build, which is usually cached.
// Compiling the instrumented source would take minutes.
func TestInstrumentedProductTypeChecks(t *testing.T) {
	if testing.Short() {
		t.Skip("needs a build of the product")
	}
	t.Chdir("../../..")
	root, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	changed := map[string]string{}
	if err := Overlay(root, changed); err != nil {
		t.Fatal(err)
	}
	list := exec.Command("go", "list", "-export", "-deps", "-json=ImportPath,Dir,Export,GoFiles", "./node/...", "./sim/calls")
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	positions, exports := token.NewFileSet(), map[string]string{}
	config := types.Config{
		Importer: importer.ForCompiler(positions, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) }),
		Error:    func(err error) { t.Error(err) },
	}
	sources := map[string][]*ast.File{}
	for packages := json.NewDecoder(bytes.NewReader(out)); packages.More(); {
		var p struct {
			ImportPath, Dir, Export string
			GoFiles                 []string
		}
		if err := packages.Decode(&p); err != nil {
			t.Fatal(err)
		}
		exports[p.ImportPath] = p.Export
		for _, name := range p.GoFiles {
			path := filepath.Join(p.Dir, name)
			if text, ok := changed[path]; ok {
				tree, err := parser.ParseFile(positions, path, text, parser.SkipObjectResolution)
				if err != nil {
					t.Fatal(err)
				}
				sources[p.ImportPath] = append(sources[p.ImportPath], tree)
			}
		}
	}
	if sources["sqsd/node/replica"] == nil {
		t.Fatal("package replica is not instrumented")
	}
	for path, files := range sources {
		_, _ = config.Check(path, positions, files, nil) // config.Error has reported each error
	}
}
