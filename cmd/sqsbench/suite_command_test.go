package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestResultsPagePrefersPerformanceToSizing(t *testing.T) {
	dir := t.TempDir()
	if got := resultsPage(dir); got != "" {
		t.Errorf("got %q for an empty directory, want no page", got)
	}
	for _, name := range []string{"sizing.md", "performance.md"} {
		want := filepath.Join(dir, name)
		if err := os.WriteFile(want, nil, 0o644); err != nil {
			t.Fatal(err)
		}
		if got := resultsPage(dir); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
