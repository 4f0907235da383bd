package lint

import (
	"slices"
	"strings"
	"testing"
)

// mayImport lists the directories that a package may import. The longest prefix of the package's path selects the entry.
var mayImport = map[string][]string{
	"wire":                  {"wire/filter", "wire/internal", "wire/units"},
	"wire/cache":            {},
	"wire/diff":             {},
	"wire/filter":           {"wire/cache"},
	"wire/httpapi":          {"wire"},
	"wire/units":            {},
	"wire/sigv4":            {"wire"},
	"node/access/iam":       {"wire", "node/codec"},
	"model":                 {"wire", "model"},
	"node":                  {"wire", "node"},
	"node/codec":            {"wire", "node/codec"},
	"node/topology/cluster": {"node/topology"},
	"node/topology":         {"wire", "node/codec"},
	"node/replica/fitness":  {"node/codec", "node/task", "node/topology"},
	"node/admission/flow":   {"wire", "node/task", "node/topology"},
	"node/queue/internal":   {"wire", "node/codec", "node/queue/internal/keys"},
	"node/store":            {"wire", "node/codec", "node/disk", "node/queue", "node/topology"},
	"node/identity":         {"node/codec", "node/disk", "node/store", "node/topology"},
	"node/disk":             {},
	"node/disk/disktest":    {"node/disk"},
	"node/disk/steplog":     {"node/disk"},
	"node/disk/memdisk":     {"node/disk"},
	"node/disk/pebbledisk":  {"node/disk"},
	"node/disk/internal":    {"node/codec", "node/disk"},
	"sim":                   {"wire", "model", "node", "sim"},
	"jepsen":                {"wire", "model", "node/topology", "sim/mutants", "jepsen"},
	"jepsen/harness":        {"jepsen/harness"},
	"docs/example":          {},
	"cmd/internal":          {"cmd/internal"},
	"cmd/sqsd":              {"wire", "node", "cmd/sqsd", "cmd/internal"},
	"cmd/sqssim":            {"wire", "model", "node", "sim", "cmd/sqssim", "cmd/internal"},
	"cmd/sqsbench":          {"wire", "cmd/sqsbench", "cmd/internal", "jepsen/harness"},
}

func TestPackagesImportOnlyLowerLayers(t *testing.T) {
	all := list(t, "./...")
	checked := 0
	for _, p := range all { // order: affects only the order of failures
		if !p.own() {
			continue
		}
		checked++
		allowed, known := rule(p)
		if !known {
			t.Errorf("%s has no import rule: add it to mayImport", p.ImportPath)
			continue
		}
		for _, path := range p.Imports {
			if i := all[path]; i != nil && i.own() && !i.inside(allowed...) {
				t.Errorf("%s imports %s, but may only import %v", p.ImportPath, path, allowed)
			}
			if (path == "sqsd/wire/httpapi" || path == "sqsd/wire/sigv4") && !p.inside("cmd", "wire/httpapi") {
				t.Errorf("%s imports %s: only commands serve HTTP", p.ImportPath, path)
			}
			if path == "sqsd/node/task/goroutine" && p.inside("node", "sim") {
				t.Errorf("%s imports the production runtime: take a task.Runtime instead", p.ImportPath)
			}
		}
	}
	if checked < 5 {
		t.Errorf("only %d packages were found to check", checked)
	}
}

// rule is the entry of mayImport that applies to a package.
func rule(p *goPackage) (allowed []string, known bool) {
	for dir := strings.TrimPrefix(p.ImportPath, "sqsd/"); ; {
		if allowed, known = mayImport[dir]; known {
			return allowed, true
		}
		i := strings.LastIndexByte(dir, '/')
		if i < 0 {
			return nil, false
		}
		dir = dir[:i]
	}
}

// Every user of sqsdtest compiles these modules.
func TestSqsdtestDependsOnlyOnAllowedModules(t *testing.T) {
	few := []string{
		"github.com/aws/aws-sdk-go-v2", "github.com/aws/smithy-go", "github.com/go-json-experiment/json", "github.com/tidwall/btree",
		"go.etcd.io/raft/v3", "google.golang.org/protobuf", "github.com/aws/aws-lambda-go", "github.com/dustin/go-humanize",
		"github.com/agnivade/levenshtein",
	}
	for _, p := range list(t, "-deps", "./cmd/sqsd/sqsdtest") { // order: affects only the order of failures
		if p.Module != nil && !p.own() && !slices.Contains(few, p.Module.Path) {
			t.Errorf("sqsdtest needs %s, and may only need %v", p.ImportPath, few)
		}
	}
}
