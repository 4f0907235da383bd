// Command longtests prints the arguments with which "go test" runs the tests that -short may skip or reduce in the named packages. A run
// with -short and a run with these arguments together cover every test in full.
//
// No list needs maintenance: a test is long if it refers, through any chain of declarations, to testing.Short or to a package that calls
// it, such as rapid. The analysis matches names without types, so it errs towards running a test again.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"log"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// goPackage is a package in the output of "go list".
type goPackage struct {
	ImportPath, Name, Dir, ForTest              string
	Standard, DepOnly                           bool
	GoFiles, TestGoFiles, XTestGoFiles, Imports []string
}

func main() {
	packages, tests, err := find(".", os.Args[1:]...)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("-run ^(%s)$ %s\n", strings.Join(tests, "|"), strings.Join(packages, " "))
}

// find returns the long tests among some packages of the module in dir, and the packages that have them.
func find(dir string, patterns ...string) (packages, tests []string, err error) {
	all, err := list(dir, patterns)
	if err != nil {
		return nil, nil, err
	}

	libraries := map[string]string{} // the names of the packages whose non-test code depends on -short, by import path
	for _, p := range all {
		if !slices.ContainsFunc(p.Imports, func(path string) bool { return path == "testing" || libraries[path] != "" }) {
			continue
		}
		names, err := dependents(p.Dir, p.GoFiles, libraries)
		if err != nil {
			return nil, nil, err
		}
		if len(names) > 0 {
			libraries[p.ImportPath] = p.Name
		}
	}

	for _, p := range all {
		if p.DepOnly {
			continue
		}
		files := slices.Concat(p.TestGoFiles, p.XTestGoFiles)
		if libraries[p.ImportPath] != "" { // otherwise its own code could only add false matches
			files = append(files, p.GoFiles...)
		}

		names, err := dependents(p.Dir, files, libraries)
		if err != nil {
			return nil, nil, err
		}
		names = slices.DeleteFunc(names, func(name string) bool { return !testName.MatchString(name) })
		if len(names) > 0 {
			packages = append(packages, p.ImportPath)
			tests = append(tests, names...)
		}
	}
	return packages, tests, nil
}

var testName = regexp.MustCompile(`^(Test|Fuzz|Example)`)

// list returns the packages and what their tests import, dependencies first, without the standard library.
func list(dir string, patterns []string) (all []goPackage, err error) {
	const fields = "ImportPath,Name,Dir,ForTest,Standard,DepOnly,GoFiles,TestGoFiles,XTestGoFiles,Imports"
	cmd := exec.Command("go", append([]string{"list", "-C", dir, "-deps", "-test", "-json=" + fields}, patterns...)...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()

	for d := json.NewDecoder(bytes.NewReader(out)); err == nil && d.More(); {
		var p goPackage
		if err = d.Decode(&p); !p.Standard && p.ForTest == "" && !strings.HasSuffix(p.ImportPath, ".test") {
			all = append(all, p)
		}
	}
	return all, err
}

// dependents returns the names of the top-level declarations in some files that may depend on -short.
func dependents(dir string, files []string, libraries map[string]string) ([]string, error) {
	users := map[string][]string{} // the declarations that mention each name
	declared := map[string]bool{}
	var pending []string
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}

		roots := rootNames(file, libraries)
		for _, d := range file.Decls {
			for _, owner := range owners(d) {
				declared[owner] = true
				for n := range ast.Preorder(d) {
					if id, ok := n.(*ast.Ident); ok {
						users[id.Name] = append(users[id.Name], owner)
						if roots[id.Name] || roots["."] {
							pending = append(pending, owner)
						}
					}
				}
			}
		}
	}

	found := map[string]bool{}
	for i := 0; i < len(pending); i++ {
		if name := pending[i]; !found[name] {
			found[name] = true
			pending = append(pending, users[name]...)
		}
	}

	if found["TestMain"] || found["init"] { // they can affect any test
		found = declared
	}
	return slices.Sorted(maps.Keys(found)), nil
}

// rootNames returns the identifiers by which a file can depend on -short directly. "." stands for a dot import, and so for any identifier.
func rootNames(file *ast.File, libraries map[string]string) map[string]bool {
	roots := map[string]bool{}
	for _, spec := range file.Imports {
		switch path := strings.Trim(spec.Path.Value, `"`); {
		case path == "testing":
			roots["Short"] = true
		case libraries[path] == "":
		case spec.Name != nil:
			roots[spec.Name.Name] = true
		default:
			roots[libraries[path]] = true
		}
	}
	return roots
}

// owners returns the names that a declaration defines. A method counts as part of its type, since an interface can hide its callers.
func owners(d ast.Decl) (names []string) {
	switch d := d.(type) {
	case *ast.FuncDecl:
		if d.Recv == nil {
			return []string{d.Name.Name}
		}
		receiver, _, _ := strings.Cut(types.ExprString(d.Recv.List[0].Type), "[")
		return []string{strings.TrimPrefix(receiver, "*")}
	case *ast.GenDecl:
		for _, spec := range d.Specs {
			switch spec := spec.(type) {
			case *ast.TypeSpec:
				names = append(names, spec.Name.Name)
			case *ast.ValueSpec:
				for _, name := range spec.Names {
					names = append(names, name.Name)
				}
			}
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "_" })
}
