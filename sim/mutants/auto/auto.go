// Package auto derives mutants from the source of the simulated product code. [Find] lists the sites at which an ordinary mutation
// operator applies, and [Instrument] rewrites any number of them for one build, each behind a switch of package toggle.
//
// The ID node-queue.Machine.resolve.bound.2 names a package, a function, an operator, and the ordinal among that function's sites of
// that operator. Only an edit of the function itself can change it.
package auto

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// Site is one mutant: a place in the code and its change.
type Site struct {
	ID string `json:"id"`
	// File is relative to the module root, with slashes.
	File string `json:"file"`
	Line int    `json:"line"`
	// Change describes the mutation.
	Change string `json:"change"`

	lastLine int
	source   *source
	rewrite  rewrite
}

// source is a Go file.
type source struct {
	text, packageName string
	afterName         int // offset of the end of the package clause
}

// Package returns the directory of the site's package, relative to the module root.
func (s Site) Package() string { return path.Dir(s.File) }

func (s Site) String() string { return fmt.Sprintf("%s:%d: %s [%s]", s.File, s.Line, s.Change, s.ID) }

// IsID distinguishes the ID of a site from the name of a catalog mutant.
func IsID(name string) bool { return strings.Contains(name, ".") }

// Packages returns the directories of the product packages that the simulator links, except skippedPackage.
func Packages(root string) (dirs []string, err error) {
	out, err := output(root, "go", "list", "-deps", "./sim/world")
	for name := range strings.FieldsSeq(out) {
		dir := strings.TrimPrefix(name, "sqsd/")
		if strings.HasPrefix(name+"/", "sqsd/node/") && !skippedPackage.MatchString(dir) {
			dirs = append(dirs, dir)
		}
	}
	slices.Sort(dirs)
	return dirs, err
}

// Find returns the sites of the packages in dirs, in source order.
func Find(root string, dirs []string) ([]Site, error) {
	return find(root, dirs, (*finder).visit)
}

// find returns the sites that visit adds for the nodes of the functions in dirs.
func find(root string, dirs []string, visit func(*finder, ast.Node) bool) (sites []Site, err error) {
	l, err := newLoader(root, dirs)
	if err != nil {
		return nil, err
	}
	for _, dir := range dirs {
		found, err := l.sites(dir, visit)
		if err != nil {
			return nil, err
		}
		sites = append(sites, found...)
	}
	return sites, nil
}

// loader type-checks packages from source, against their compiled dependencies.
type loader struct {
	root     string
	files    map[string][]string // by import path
	compiled types.Importer
}

func newLoader(root string, dirs []string) (*loader, error) {
	args := []string{"list", "-export", "-deps", "-json=ImportPath,Export,GoFiles"}
	for _, dir := range dirs {
		args = append(args, "./"+dir)
	}

	out, err := output(root, "go", args...)
	if err != nil {
		return nil, err
	}

	files := map[string][]string{}
	exports := map[string]string{}
	for list := json.NewDecoder(strings.NewReader(out)); list.More(); {
		var p struct {
			ImportPath, Export string
			GoFiles            []string
		}
		if err := list.Decode(&p); err != nil {
			return nil, err
		}
		files[p.ImportPath] = p.GoFiles
		exports[p.ImportPath] = p.Export
	}

	open := func(name string) (io.ReadCloser, error) { return os.Open(exports[name]) }
	return &loader{root, files, importer.ForCompiler(token.NewFileSet(), "gc", open)}, nil
}

func (l *loader) sites(dir string, visit func(*finder, ast.Node) bool) ([]Site, error) {
	f := &finder{
		positions: token.NewFileSet(), ordinals: map[string]int{}, covered: map[ast.Node]bool{},
		info: &types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Uses: map[*ast.Ident]types.Object{}},
	}
	f.visitBody = func(n ast.Node) bool { return visit(f, n) }

	var trees []*ast.File
	var sources []*source
	for _, name := range l.files["sqsd/"+dir] {
		text, err := os.ReadFile(filepath.Join(l.root, dir, name))
		if err != nil {
			return nil, err
		}
		tree, err := parser.ParseFile(f.positions, path.Join(dir, name), text, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		trees = append(trees, tree)
		sources = append(sources, &source{string(text), tree.Name.Name, f.offset(tree.Name.End())})
	}

	if _, err := (&types.Config{Importer: l.compiled}).Check("sqsd/"+dir, f.positions, trees, f.info); err != nil {
		return nil, err
	}

	for i, tree := range trees {
		f.source = sources[i]
		if !skippedFile.MatchString(f.positions.File(tree.Pos()).Name()) {
			ast.Inspect(tree, f.declaration)
		}
	}
	return f.sites, nil
}

// output runs a program in dir and returns its standard output.
func output(dir, program string, args ...string) (string, error) {
	var stderr bytes.Buffer
	command := exec.Command(program, args...)
	command.Dir = dir
	command.Stderr = &stderr
	out, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w: %s", program, args[0], err, bytes.TrimSpace(stderr.Bytes()))
	}
	return string(out), nil
}
