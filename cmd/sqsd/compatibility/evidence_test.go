package compatibility

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const root = "../../.."

// evidence lists the tests that passed, by package and in order of completion.
type evidence map[string][]string

// collect runs the named test functions in some packages. If they have run already, as in CI, TEST_LOG names the output of "go test -v".
func collect(t *testing.T, packages, functions []string) evidence {
	t.Helper()
	if file := os.Getenv("TEST_LOG"); file != "" {
		out, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return parseLog(string(out))
	}
	args := []string{"test", "-v", "-vet=off", "-run", "^(" + strings.Join(functions, "|") + ")$"}
	for _, p := range packages {
		dependOn(t, p)
		args = append(args, "./"+p)
	}
	command := exec.Command("go", args...)
	command.Dir = root
	command.Stderr = os.Stderr
	out, err := command.Output()
	if err != nil {
		t.Fatalf("go test: %v\n%s", err, regexp.MustCompile(`(?m)^ *(=== |--- PASS).*\n`).ReplaceAll(out, nil))
	}
	return parseLog(string(out))
}

// parseLog reads the output of "go test -v", in which a package's result follows those of its tests.
func parseLog(out string) evidence {
	found := evidence{}
	var passed []string
	for _, m := range regexp.MustCompile(`(?m)^ *--- PASS: (\S+)|^(?:ok  |FAIL)\tsqsd/(\S+)`).FindAllStringSubmatch(out, -1) {
		if test, path := m[1], m[2]; test != "" {
			passed = append(passed, test)
		} else {
			found[path], passed = append(found[path], passed...), nil
		}
	}
	return found
}

// dependOn accesses the files of a package's tests, so that go test invalidates this test's cached result when they change.
func dependOn(t *testing.T, path string) {
	t.Helper()
	for _, pattern := range []string{"*.go", "testdata/script/*"} {
		files, err := filepath.Glob(filepath.Join(root, path, pattern))
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range files {
			if _, err := os.Stat(f); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// ref names tests: a package, a space, and a test's name or a prefix of it that ends at a slash.
type ref string

func (r ref) split() (path, name string) {
	path, name, _ = strings.Cut(string(r), " ")
	return path, name
}

// function returns the ref's top-level test function.
func (r ref) function() string {
	_, name := r.split()
	function, _, _ := strings.Cut(name, "/")
	return function
}

// cases returns the names of a test function's passed subtests.
func (e evidence) cases(r ref) (names []string) {
	path, function := r.split()
	for _, name := range e[path] {
		if strings.HasPrefix(name, function+"/") {
			names = append(names, name)
		}
	}
	return names
}

// has reports whether the test, or subtests with that prefix, passed.
func (e evidence) has(r ref) bool {
	path, name := r.split()
	return slices.ContainsFunc(e[path], func(passed string) bool {
		return passed == name || strings.HasPrefix(passed, name+"/")
	})
}

// need reports the refs that match no passed test. A script must also cite the row in a comment.
func (e evidence) need(t *testing.T, row string, refs ...ref) {
	t.Helper()
	if len(refs) == 0 {
		t.Errorf("%s: no test", row)
	}
	for _, r := range refs {
		if !e.has(r) {
			t.Errorf("%s: there is no test %s that passes", row, r)
		}
		if path, name := r.split(); r.function() == "TestScripts" {
			script := filepath.Join(root, path, "testdata/script", strings.TrimPrefix(name, "TestScripts/")+".txt")
			if about := regexp.MustCompile(`\b` + regexp.QuoteMeta(row) + `\b`); !about.MatchString(comments(t, script)) {
				t.Errorf("no comment of %s says that it is about %q", r, row)
			}
		}
	}
}

// comments returns a script's comments, one per line.
func comments(t *testing.T, script string) string {
	t.Helper()
	text, err := os.ReadFile(script)
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	for line := range strings.Lines(string(text)) {
		if comment, found := strings.CutPrefix(line, "# "); found {
			b.WriteString(strings.TrimSuffix(comment, "\n") + " ")
		} else {
			b.WriteString("\n")
		}
	}
	return b.String()
}
