package e2e

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"sqsd/cmd/sqsd/internal/cli"
)

// release is a version that users run. The tests whose names contain "Upgrade" check that each one can be upgraded to this version.
type release struct {
	version, commit string
	// changed lists the deliberate differences to this version, as wantKept reports them.
	changed []string

	once   sync.Once
	err    error
	source string // a directory with the release's source tree
	dir    string // a directory with its binaries
}

// releases lists every release. A new one needs nothing but an entry here.
var releases = []*release{
	{
		version: "0.1.0", commit: "bcac61470bb6c61497a66d88e69b745b1cfb12d3",
		changed: []string{"sqsd --max-format=1"}, // the default is the newest format
	},
	{version: "0.2.0", commit: "7eef093c449f9fcb7c8db7da885921d7a7a27139", changed: []string{"sqsd --max-format=3"}},
}

// eachRelease runs a test against each release. The first test that needs a release builds it.
func eachRelease(t *testing.T, test func(t *testing.T, r *release)) {
	skipIfShort(t)
	for _, r := range releases {
		t.Run(r.version, func(t *testing.T) {
			if err := historyMissing(); err != nil {
				if os.Getenv("CI") != "true" {
					t.Skip(err)
				}
				t.Fatal(err)
			}
			r.once.Do(func() { r.err = r.build() })
			must(t, r.err)
			test(t, r)
		})
	}
}

// historyMissing says why older versions cannot be had here, as in an archive of the source.
func historyMissing() error {
	_, noGit := exec.LookPath("git")
	_, noHistory := os.Stat("../../../.git")
	if err := errors.Join(noGit, noHistory); err != nil {
		return fmt.Errorf("releases are built from the history of the repository, which needs git and a clone: %w", err)
	}
	return nil
}

func (r *release) build() error {
	if err := r.fetch(); err != nil {
		return err
	}
	r.dir = filepath.Join(buildDir, r.version)
	return buildCommands(r.source, r.dir, "sqsd", "sqssim", "sqsbench")
}

// buildCommands builds commands of a source tree into a directory.
func buildCommands(source, dir string, names ...string) error {
	args := []string{"build", "-C", source, "-buildvcs=false", "-ldflags=-s -w", "-o", dir + string(filepath.Separator)}
	for _, name := range names {
		args = append(args, "./cmd/"+name)
	}
	_, err := execute("go", args...)
	return err
}

// fetch extracts the source into the user's cache directory. A stable path lets later runs reuse the build cache.
func (r *release) fetch() error {
	cache, err := os.UserCacheDir()
	if err != nil {
		return err
	}
	r.source = filepath.Join(cache, "sqsd-releases", r.commit)
	if _, err := os.Stat(r.source); err == nil {
		return nil
	}
	if _, err := git("cat-file", "-e", r.commit+"^{commit}"); err != nil { // a shallow clone lacks it
		if _, err := git("fetch", "--no-tags", "--depth=1", "origin", r.commit); err != nil {
			return err
		}
	}
	archive, err := git("archive", "--format=zip", r.commit)
	if err != nil {
		return err
	}
	files, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(r.source), 0o755); err != nil {
		return err
	}
	part, err := os.MkdirTemp(filepath.Dir(r.source), "part-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(part)
	if err := os.CopyFS(part, files); err != nil {
		return err
	}
	if err := os.Rename(part, r.source); err != nil && !errors.Is(err, fs.ErrExist) { // another test was faster
		return err
	}
	return nil
}

func git(words ...string) ([]byte, error) {
	return execute("git", append([]string{"-C", "../../.."}, words...)...)
}

func execute(program string, words ...string) ([]byte, error) {
	out, err := exec.Command(program, words...).Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%s %s: %w\n%s", program, strings.Join(words, " "), err, failed.Stderr)
	}
	return out, err
}

func (r *release) program() string { return filepath.Join(r.dir, "sqsd") }

// doer carries out a command, which must succeed, and returns what it prints.
type doer func(t *testing.T, words ...string) string

// doNow is the doer of this version.
func doNow(t *testing.T, words ...string) string {
	t.Helper()
	var out strings.Builder
	if code := cli.Run(t.Context(), words, &out, &out); code != exitOK {
		t.Fatalf("sqsd %s: exit code %d: %s", strings.Join(words, " "), code, &out)
	}
	return out.String()
}

// do is the doer of the release.
func (r *release) do(t *testing.T, words ...string) string {
	t.Helper()
	out, err := execute(r.program(), words...)
	must(t, err)
	return string(out)
}

// wantKept wants everything that the release has to be there now.
func (r *release) wantKept(t *testing.T, before, now []string) {
	t.Helper()
	if len(before) == 0 {
		t.Error("nothing was found in the release")
	}
	slices.Sort(before)
	for _, what := range slices.Compact(before) {
		if !slices.Contains(now, what) && !slices.Contains(r.changed, what) {
			t.Errorf("release %s has %q, and this version has not", r.version, what)
		}
	}
}
