package wiretest

import (
	"os"
	"strings"
	"testing"
)

// GoldenLines returns the lines of a file in testdata. It fails the test unless there are exactly want lines.
func GoldenLines(t *testing.T, name string, want int) []string {
	t.Helper()
	content, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSuffix(string(content), "\n"), "\n")
	if len(lines) != want {
		t.Fatalf("%s has %d lines, want %d", name, len(lines), want)
	}
	return lines
}
