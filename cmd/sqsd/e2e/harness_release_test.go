package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"sqsd/jepsen/harness"
)

// release is a built release. The tests whose names contain "Upgrade" check that each one can be upgraded to this version.
type release struct {
	harness.Release
	source string // a directory with its source tree
	dir    string // a directory with its binaries
}

// eachRelease runs a test against each release. The first test that needs a release builds it.
func eachRelease(t *testing.T, test func(t *testing.T, r *release)) { eachReleaseSince(t, 1, test) }

// The data formats that introduced features which older releases lack.
const topicsFormat, controlGroupFormat = 4, 4

// eachReleaseSince is eachRelease for the releases that write at least a format.
func eachReleaseSince(t *testing.T, format int, test func(t *testing.T, r *release)) {
	skipIfShort(t)
	for _, released := range harness.Releases {
		if released.Format < format {
			continue
		}
		t.Run(released.Version, func(t *testing.T) {
			source, err := released.Source()
			if errors.Is(err, harness.ErrNoHistory) && os.Getenv("CI") != "true" {
				t.Skip(err)
			}
			must(t, err)
			r := &release{released, source, filepath.Join(buildDir, released.Version)}
			if _, err := os.Stat(r.program()); err != nil {
				must(t, r.Build(r.dir, "sqsd"))
			}
			test(t, r)
		})
	}
}

func (r *release) program() string { return filepath.Join(r.dir, "sqsd") }

// commandRunner runs a command, which must succeed, and returns its output.
type commandRunner func(t *testing.T, words ...string) string

// do is the commandRunner for the release.
func (r *release) do(t *testing.T, words ...string) string {
	t.Helper()
	out, err := harness.Output(r.program(), words...)
	must(t, err)
	return string(out)
}

// wantKept checks that this version still has every item that the release had.
func (r *release) wantKept(t *testing.T, before, now []string) {
	t.Helper()
	if len(before) == 0 {
		t.Error("nothing was found in the release")
	}
	slices.Sort(before)
	for _, what := range slices.Compact(before) {
		if !slices.Contains(now, what) && what != fmt.Sprint("sqsd --max-format=", r.Format) { // that default is the newest format
			t.Errorf("release %s has %q, and this version has not", r.Version, what)
		}
	}
}
