package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sqsd/node/codec"
)

// knowOldFormats are the only directories and files that may name a format up to codec.ServedFormat, or one of its gates. All other code
// runs only in served formats, so a release that raises codec.ServedFormat makes its branches for the older one dead.
var knowOldFormats = []string{
	// The state machine, and the part of a replica that applies entries.
	"node/queue/", "node/replica/replica_apply.go",
	// The stores.
	"node/store/", "node/disk/",
	// Layouts of records and frames.
	"node/codec/", "node/replica/frame.go", "node/identity/record.go", "node/settings/record.go", "node/topology/members.go",
	// These read old replicas that have no quorum for their upgrade, to recover them.
	"node/control/controller/registry.go", "node/control/recovery/recover.go",
}

func TestOnlyStoredDataHasOldFormats(t *testing.T) {
	old := oldFormatNames(t)
	used := map[string]bool{}
	for _, path := range files(t, ".go") {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		name := strings.TrimPrefix(filepath.ToSlash(path), root+"/")
		exception := slices.IndexFunc(knowOldFormats, func(prefix string) bool { return strings.HasPrefix(name, prefix) })

		for n := range ast.Preorder(parseGo(t, path)) {
			switch s, _ := n.(*ast.SelectorExpr); {
			case s == nil || !slices.Contains(old, types.ExprString(s)):
			case exception < 0:
				t.Errorf("%s: every serving shard has %s, so delete the code for older formats", name, types.ExprString(s))
			default:
				used[knowOldFormats[exception]] = true
			}
		}
	}

	for _, prefix := range knowOldFormats {
		if !used[prefix] {
			t.Errorf("%s no longer needs its exception", prefix)
		}
	}
}

// The specification must not import the product, so it has gates of its own.
func TestSpecificationKnowsOnlyServedFormats(t *testing.T) {
	for name, value := range constants(t, "model/spec/format.go") {
		if f, err := strconv.Atoi(value); err != nil || codec.Format(f) <= codec.ServedFormat {
			t.Errorf("%s is %s, which every serving shard has, so delete the rules of older formats", name, value)
		}
	}
}

// oldFormatNames returns the qualified names of the formats up to codec.ServedFormat, and of their gates.
func oldFormatNames(t *testing.T) (names []string) {
	for name, value := range constants(t, "node/codec/format.go") {
		f, err := strconv.Atoi(strings.TrimPrefix(value, "Format"))
		if err == nil && codec.Format(f) <= codec.ServedFormat && strings.HasPrefix(name, "Format") {
			names = append(names, "codec."+name)
		}
	}
	return names
}

// constants returns the source text of each value that a file declares as a constant.
func constants(t *testing.T, path string) map[string]string {
	values := map[string]string{}
	for _, d := range parseGo(t, filepath.Join(root, path)).Decls {
		if d, ok := d.(*ast.GenDecl); ok && d.Tok == token.CONST {
			for _, s := range d.Specs {
				s := s.(*ast.ValueSpec)
				values[s.Names[0].Name] = types.ExprString(s.Values[0])
			}
		}
	}
	return values
}

func parseGo(t *testing.T, path string) *ast.File {
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return file
}
