package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCoverComparesStatementCoverageWithTheThreshold(t *testing.T) {
	// Six of eight statements are covered. Blocks that are listed more than once count once.
	const profile = "mode: count\na.go:1.1,2.2 4 0\na.go:3.1,4.2 2 5\na.go:1.1,2.2 4 1\nb.go:1.1,2.2 2 0\na.go:3.1,4.2 2 0\na.go:3.1,4.2 2 1\n"
	for _, c := range []struct {
		profile, flags string
		ok, invalid    bool
	}{
		{profile, "--least 75", true, false},
		{profile, "--least 75.1", false, false},
		{profile, "", false, false},
		{"mode: set\n", "", true, false},
		{profile + "not a block\n", "--least 0", false, true},
	} {
		file := filepath.Join(t.TempDir(), "profile")
		if err := os.WriteFile(file, []byte(c.profile), 0o600); err != nil {
			t.Fatal(err)
		}
		if ok, err := cover(append(strings.Fields(c.flags), "--profile", file)); ok != c.ok || (err != nil) != c.invalid {
			t.Errorf("cover %s of %q = %v, %v; want %v", c.flags, c.profile, ok, err, c.ok)
		}
	}
}
