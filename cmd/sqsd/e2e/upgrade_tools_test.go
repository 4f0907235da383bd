package e2e

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sqsd/jepsen/harness"
)

// TestUpgradeKeepsToolInterfaces checks the interfaces of sqssim and sqsbench that CI scripts rely on.
func TestUpgradeKeepsToolInterfaces(t *testing.T) {
	skipIfShort(t)
	now := t.TempDir()
	must(t, harness.Build(now, "sqssim", "sqsbench"))
	eachRelease(t, func(t *testing.T, r *release) {
		for _, name := range []string{"sqssim", "sqsbench"} {
			r.provide(t, name)
			t.Run("commands and flags of "+name, func(t *testing.T) {
				wantToolFlags(t, r, toolCommands(t, r, name), filepath.Join(r.dir, name), filepath.Join(now, name))
			})
		}
		t.Run("saved plans", func(t *testing.T) {
			skipUnlessAllReleases(t)
			wantPlansReplay(t, r, now)
		})
		t.Run("sweep summary", func(t *testing.T) { r.wantKept(t, summaryKeys(t, r.dir), summaryKeys(t, now)) })
		t.Run("load report", func(t *testing.T) { r.wantKept(t, reportKeys(t, r.dir), reportKeys(t, now)) })
	})
}

// toolCommands returns the commands that a release's tool lists in its package comment or usage. The tool itself is the empty command.
func toolCommands(t *testing.T, r *release, name string) (all []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(r.source, "cmd", name, "main.go"))
	must(t, err)
	command := regexp.MustCompile(`(?m)^(?://\t|  )` + name + ` ([a-z]*)[^A-Z]|^  ([a-z]+)  +[a-z]`)
	for _, m := range command.FindAllStringSubmatch(string(text), -1) {
		all = append(all, m[1]+m[2])
	}
	if len(all) < 2 {
		t.Fatalf("found only the commands %q of %s", all, name)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// toolHelp returns what a command prints for -h after the given flags, whatever its exit code.
func toolHelp(program, command string, flags ...string) string {
	out, _ := exec.Command(program, append(append(strings.Fields(command), flags...), "-h")...).CombinedOutput()
	return string(out)
}

func wantToolFlags(t *testing.T, r *release, commands []string, before, now string) {
	t.Helper()
	for _, command := range commands {
		name := strings.TrimSpace(filepath.Base(now) + " " + command)
		had, has := flagsInHelp(name, toolHelp(before, command)), flagsInHelp(name, toolHelp(now, command))
		if len(has) == 0 {
			t.Errorf("%s is gone: %s", name, toolHelp(now, command))
			continue
		}
		for _, entry := range had { // the help hides older names
			flag := strings.TrimPrefix(entry, name+" ")
			if !strings.Contains(flag, "=") && !strings.Contains(toolHelp(now, command, flag+"=0"), "not defined") {
				has = append(has, entry)
			}
		}
		r.wantKept(t, had, has)
	}
}

// wantPlansReplay replays a plan that the release writes for each of its profiles, and parses the plans in its source tree.
func wantPlansReplay(t *testing.T, r *release, now string) {
	t.Helper()
	before, now := filepath.Join(r.dir, "sqssim"), filepath.Join(now, "sqssim")
	profiles := regexp.MustCompile(`Profiles(?: of runs are|:) ([^;.]+)`).FindStringSubmatch(toolHelp(before, ""))
	for _, profile := range regexp.MustCompile(`, | and `).Split(profiles[1], -1) {
		plan, err := harness.Output(before, "plan", "--seed", "7", "--profile", profile)
		must(t, err)
		file := filepath.Join(t.TempDir(), profile+".plan")
		must(t, os.WriteFile(file, plan, 0o600))
		if out, err := harness.Output(now, "replay", "--plan", file, "--out", t.TempDir()); err != nil {
			t.Errorf("profile %s: %v\n%s", profile, err, out)
		}
		_, err = harness.Output(now, "plan", "--seed", "7", "--profile", profile)
		must(t, err)
	}
	must(t, filepath.WalkDir(filepath.Join(r.source, "sim"), func(path string, _ fs.DirEntry, err error) error {
		if err == nil && filepath.Ext(path) == ".plan" {
			_, err = harness.Output(now, "plan", "--plan", path)
		}
		return err
	}))
}

// summaryKeys lists the structure of the summaries of a sweep that passes and of one that fails.
func summaryKeys(t *testing.T, dir string) (all []string) {
	t.Helper()
	for limit, passes := range map[string]bool{"5m": true, "1ns": false} {
		file := filepath.Join(t.TempDir(), "summary.json")
		_, err := harness.Output(filepath.Join(dir, "sqssim"), "sweep", "--count", "2", "--run-limit", limit, "--summary", file)
		if (err == nil) != passes {
			t.Fatalf("a sweep with --run-limit %s: %v", limit, err)
		}
		text, err := os.ReadFile(file)
		must(t, err)
		all = append(all, jsonKeys(t, text)...)
	}
	return all
}

// reportKeys lists the structure of the report of a short load on this version's server.
func reportKeys(t *testing.T, dir string) []string {
	t.Helper()
	p := start(t, "--test")
	report, err := harness.Output(filepath.Join(dir, "sqsbench"), "-endpoint", p.endpoint, "-clients", "1", "-count", "20", "-quiet", "-json")
	must(t, err)
	return jsonKeys(t, report)
}

func jsonKeys(t *testing.T, text []byte) []string {
	t.Helper()
	var value any
	must(t, json.Unmarshal(text, &value))
	return members("", value)
}

func TestUpgradeKeepsTheSqsdtestAPI(t *testing.T) {
	const path = "cmd/sqsd/sqsdtest"
	eachRelease(t, func(t *testing.T, r *release) {
		if r.Version == "0.1.0" {
			t.Skip("the package is newer")
		}
		r.wantKept(t, exportedAPI(t, filepath.Join(r.source, path)), exportedAPI(t, filepath.Join("../../..", path)))
	})
}

// exportedAPI lists a package's exported functions and methods with their signatures, types with their fields, and constants with their
// values.
func exportedAPI(t *testing.T, dir string) (all []string) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, "*.go"))
	must(t, err)
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		must(t, err)
		ast.FileExports(file)
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				all = append(all, fmt.Sprint("func ", typesOf(n.Recv), n.Name, typesOf(n.Type.Params), typesOf(n.Type.Results)))
				return false
			case *ast.TypeSpec:
				all = append(all, "type "+n.Name.Name)
				if s, ok := n.Type.(*ast.StructType); ok {
					for _, field := range s.Fields.List {
						for _, name := range field.Names {
							all = append(all, fmt.Sprintf("%s.%s %s", n.Name, name, types.ExprString(field.Type)))
						}
					}
				}
			case *ast.ValueSpec:
				for i, value := range n.Values {
					all = append(all, fmt.Sprintf("%s = %s", n.Names[i], types.ExprString(value)))
				}
			}
			return true
		})
	}
	return all
}

// typesOf omits parameter names, which callers do not depend on.
func typesOf(fields *ast.FieldList) (all []string) {
	if fields == nil {
		return nil
	}
	for _, field := range fields.List {
		for range max(1, len(field.Names)) {
			all = append(all, types.ExprString(field.Type))
		}
	}
	return all
}
