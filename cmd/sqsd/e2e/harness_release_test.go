package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"testing"

	"github.com/gofrs/flock"

	"sqsd/jepsen/harness"
)

// release is a built release. The tests whose names contain "Upgrade" check that each one can be upgraded to this version.
type release struct {
	harness.Release
	source string // a directory with its source tree
	dir    string // a directory with its binaries, which later runs reuse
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
			if released != harness.Releases[len(harness.Releases)-1] {
				skipUnlessAllReleases(t)
			}
			unlock := lockBuild(t, "source") // a shallow clone allows one fetch at a time
			source, err := released.Source()
			unlock()
			if errors.Is(err, harness.ErrNoHistory) && os.Getenv("CI") != "true" {
				t.Skip(err)
			}
			must(t, err)
			r := &release{released, source, source + "-" + runtime.GOOS + "-" + runtime.GOARCH}
			r.provide(t, "sqsd")
			test(t, r)
		})
	}
}

// skipUnlessAllReleases leaves a compatibility test that computes for minutes to "make test-all" and "make release-check".
func skipUnlessAllReleases(t *testing.T) {
	t.Helper()
	if os.Getenv("TEST_ALL_RELEASES") == "" {
		t.Skip("needs TEST_ALL_RELEASES=1")
	}
}

// provide builds one of the release's commands, unless it is cached.
func (r *release) provide(t *testing.T, command string) {
	t.Helper()
	defer lockBuild(t, r.Commit+"-"+command)()
	cached, partial := filepath.Join(r.dir, command), filepath.Join(r.dir, "partial")
	if _, err := os.Stat(cached); err != nil {
		must(t, r.Build(partial, command))
		must(t, os.Rename(filepath.Join(partial, command), cached))
	}
}

// changedDefault matches the defaults that the changelog has changed, and the empty list that the help no longer prints.
var changedDefault = regexp.MustCompile(`--(max-receives=5|success-status=200|[a-z]+=\[\])$`)

// lockBuild keeps test processes that run side by side from compiling the same binary at once.
func lockBuild(t *testing.T, name string) (unlock func()) {
	t.Helper()
	cache, err := os.UserCacheDir()
	must(t, err)
	locks := filepath.Join(cache, "sqsd-releases", "locks")
	must(t, os.MkdirAll(locks, 0o777))
	lock := flock.New(filepath.Join(locks, name))
	must(t, lock.Lock())
	return func() { lock.Close() }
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
		isNewestFormat := what == fmt.Sprint("sqsd --max-format=", r.Format)
		if !slices.Contains(now, what) && !isNewestFormat && !changedDefault.MatchString(what) {
			t.Errorf("release %s has %q, and this version has not", r.Version, what)
		}
	}
}
