package auto

import (
	"errors"
	"flag"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"sqsd/sim/mutants"
)

var oldRules = flag.Bool("old-rules", false, "run TestEveryOldRuleIsPinned")

// TestEveryOldRuleIsPinned switches each format gate of the state machine to the rule of the newest format, one at a time. A test must
// then fail. Nothing else would notice such a change, because no shard serves in an old format, but every log is replayed by its rules.
func TestEveryOldRuleIsPinned(t *testing.T) {
	if !*oldRules {
		t.Skip(`takes two minutes; run "make old-rules"`)
	}

	root := must(mutants.SourceRoot())
	parts := must(fs.Glob(os.DirFS(root), "node/queue/internal/*"))
	sites := must(find(root, append(parts, "node/queue", "node/store", "wire"), (*finder).formatGate))
	if len(sites) < 80 {
		t.Fatalf("found only %d gates", len(sites))
	}

	overlay := Instrument(root, sites)
	suites := []suite{ // the quickest first
		newSuite(t, root, overlay, "node/queue/recorded"),
		newSuite(t, root, overlay, "node/store", "-test.short"),
		newSuite(t, root, overlay, "node/queue", "-test.short"),
		newSuite(t, root, overlay, "node/queue", "-test.run=^TestScripts$"), // in every format
	}

	for _, site := range sites {
		t.Run(site.ID, func(t *testing.T) {
			t.Parallel()
			if !slices.ContainsFunc(suites, func(s suite) bool { return s.catches(t, site) }) {
				t.Errorf("no test fails for %v; show the old result with do-in-format in node/queue/testdata/script", site)
			}
		})
	}
}

// formatGate adds a site for each comparison with the format that introduced something.
func (f *finder) formatGate(n ast.Node) bool {
	e, ok := n.(*ast.BinaryExpr)
	if ok && (e.Op == token.GEQ || e.Op == token.LSS) && strings.Contains(types.ExprString(e.Y), "Format") {
		today := e.Op == token.GEQ
		change := fmt.Sprintf("treat %s as %t", f.quote(e), today)
		f.add(e, "gate", change, rewrite{before: self + ".Force(", after: fmt.Sprintf(", %t)", today)})
	}
	return true
}

// suite is some tests of a package.
type suite struct {
	dir     string
	flags   []string
	program func() (path string, err error) // builds the instrumented tests when they are first needed, and checks that they pass
}

func newSuite(t *testing.T, root string, overlay map[string]string, dir string, flags ...string) suite {
	s := suite{dir: filepath.Join(root, dir), flags: append(flags, "-test.failfast", "-test.timeout=10m")}
	path := filepath.Join(t.TempDir(), "tests")
	s.program = sync.OnceValues(func() (string, error) {
		if err := mutants.BuildTests(root, "./"+dir, path, overlay); err != nil {
			return "", err
		}
		if output, err := s.run(path, "unchanged"); err != nil {
			return "", fmt.Errorf("%s fails without a mutant: %w\n%s", dir, err, output)
		}
		return path, nil
	})
	return s
}

func (s suite) run(program, mutant string) ([]byte, error) {
	command := exec.Command(program, s.flags...)
	command.Args[0] = mutant
	command.Dir = s.dir
	return command.CombinedOutput()
}

func (s suite) catches(t *testing.T, site Site) bool {
	program, err := s.program()
	if err != nil {
		t.Fatal(err)
	}

	_, err = s.run(program, site.ID)
	if _, hasFailed := errors.AsType[*exec.ExitError](err); hasFailed {
		t.Log("caught in", filepath.Base(s.dir))
	} else if err != nil {
		t.Fatal(err)
	}
	return err != nil
}
