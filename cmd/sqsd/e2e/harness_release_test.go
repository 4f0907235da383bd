package e2e

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"github.com/gofrs/flock"

	"sqsd/jepsen/harness"
	"sqsd/node/codec"
)

var otherReleases = flag.Bool("other-releases", false, "also run the tests that build a release other than the previous one")

// release is a built release.
type release struct {
	harness.Release
	source  string // a directory with its source tree
	program string // its sqsd, which later runs reuse
}

// previousRelease returns the release from which a cluster can be upgraded node by node.
func previousRelease(t *testing.T) *release {
	t.Helper()
	skipIfShort(t)
	return buildRelease(t, harness.PreviousRelease())
}

// oldRelease returns a release whose nodes must all stop for the upgrade. "make test-upgrades" selects its tests by "OldRelease".
func oldRelease(t *testing.T, version string) *release {
	t.Helper()
	skipUnlessOtherReleases(t)
	i := slices.IndexFunc(harness.Releases, func(r harness.Release) bool { return r.Version == version })
	return buildRelease(t, harness.Releases[i])
}

// skipUnlessOtherReleases leaves a test that compiles for minutes to "make test-upgrades".
func skipUnlessOtherReleases(t *testing.T) {
	t.Helper()
	if !*otherReleases {
		t.Skip("needs -other-releases")
	}
}

// buildRelease builds a release, unless it is cached.
func buildRelease(t *testing.T, r harness.Release) *release {
	t.Helper()
	unlock := lockBuild(t, "source") // a shallow clone allows one fetch at a time
	source, err := r.Source()
	unlock()
	if errors.Is(err, harness.ErrNoHistory) && os.Getenv("CI") != "true" {
		t.Skip(err)
	}
	must(t, err)

	defer lockBuild(t, r.Commit)()
	dir := source + "-" + runtime.GOOS + "-" + runtime.GOARCH
	program, partial := filepath.Join(dir, "sqsd"), filepath.Join(dir, "partial")
	if _, err := os.Stat(program); err != nil {
		must(t, r.Build(partial, "sqsd"))
		must(t, os.Rename(filepath.Join(partial, "sqsd"), program))
	}
	return &release{r, source, program}
}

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

// commandRunner runs a command, which must succeed, and returns its output.
type commandRunner func(t *testing.T, words ...string) string

// do is the commandRunner for the release.
func (r *release) do(t *testing.T, words ...string) string {
	t.Helper()
	out, err := harness.Output(r.program, words...)
	must(t, err)
	return string(out)
}

// waitUpgraded waits until a node announces that its data has the newest format.
func (p *process) waitUpgraded(t *testing.T) {
	t.Helper()
	p.waitLog(t, fmt.Sprintf("to %d; binaries without", codec.NewestFormat))
}
