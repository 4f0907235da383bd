package lint

import (
	"slices"
	"strings"
	"testing"
)

func TestImportablePackagesAreListed(t *testing.T) {
	const file = "testdata/importable.txt"
	listed, packages := strings.Fields(read(t, file)), list(t, "./...")
	for path, p := range packages {
		isImportable := p.Name != "main" && len(p.GoFiles) > 0 && !slices.Contains(strings.Split(path, "/"), "internal")
		if isImportable && !slices.Contains(listed, path) && !strings.Contains(p.Doc, "(unstable)") {
			t.Errorf(`other modules can import %s: move it below an internal directory or, if several top-level directories need it, `+
				`start its comment with "Package %s (unstable)"`, path, p.Name)
		}
	}
	for _, path := range listed {
		if packages[path] == nil {
			t.Errorf("the released package %s is missing", path)
		}
	}
}
