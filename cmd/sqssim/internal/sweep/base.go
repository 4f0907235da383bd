package sweep

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/sim/mutants"
)

// base runs jobs on another commit. It only reads the repository.
type base struct {
	root, commit string
	workers      int
	dir          string                 // temporary
	program      func() (string, error) // builds the commit's sqssim at the first call
}

// openBase resolves a revision. The caller must call close.
func openBase(revision string, workers int) (b *base, err error) {
	b = &base{workers: workers}
	b.program = sync.OnceValues(b.build)
	if b.root, err = mutants.SourceRoot(); err != nil {
		return nil, err
	}

	shallow, err := b.output("git", "rev-parse", "--is-shallow-repository")
	if err != nil {
		return nil, fmt.Errorf("--base needs git and a clone of the repository: %w", err)
	}
	if b.commit, err = b.output("git", "rev-parse", "--verify", "--end-of-options", revision+"^{commit}"); err != nil {
		if shallow == "true" {
			return nil, fmt.Errorf("--base %q is not in this shallow clone: run git fetch --unshallow, or check out with fetch-depth: 0", revision)
		}
		return nil, fmt.Errorf("--base %q is not a commit of this repository: fetch it, or name one such as origin/main or HEAD", revision)
	}
	if _, err := b.output("git", "cat-file", "-e", b.commit+":./cmd/sqssim"); err != nil {
		return nil, fmt.Errorf("--base %q has no cmd/sqssim: name the commit on which the change is based", revision)
	}

	b.dir, err = os.MkdirTemp("", "sqssim-base-")
	return b, err
}

func (b *base) close() { _ = os.RemoveAll(b.dir) }

// output runs a program in the source tree.
func (b *base) output(program string, args ...string) (string, error) {
	var stderr bytes.Buffer
	command := exec.Command(program, args...)
	command.Dir = b.root
	command.Stderr = &stderr
	out, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", program, err, bytes.TrimSpace(stderr.Bytes()))
	}
	return strings.TrimSpace(string(out)), nil
}

// build compiles the commit as an overlay on the working tree. The build cache's keys include a package's directory, so a build elsewhere
// would reuse none of the packages that the change has left alone.
func (b *base) build() (string, error) {
	fmt.Fprintf(os.Stderr, "building the base, commit %.8s\n", b.commit)
	archive := filepath.Join(b.dir, "source.tar")
	program := filepath.Join(b.dir, "sqssim")
	if _, err := b.output("git", "archive", "--prefix=source/", "--output", archive, b.commit); err != nil {
		return "", err
	}
	if _, err := b.output("tar", "-xf", archive, "-C", b.dir); err != nil {
		return "", err
	}

	overlay, err := b.overlay(filepath.Join(b.dir, "source"))
	if err != nil {
		return "", err
	}
	return program, mutants.BuildOverlay(b.root, "./cmd/sqssim", program, overlay)
}

// overlay replaces the working tree's files with those in source, and hides the others.
func (b *base) overlay(source string) (map[string]string, error) {
	present, err := b.output("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}

	overlay := map[string]string{}
	for name := range strings.FieldsFuncSeq(present, func(r rune) bool { return r == 0 }) {
		overlay[filepath.Join(b.root, name)] = ""
	}
	return overlay, fs.WalkDir(os.DirFS(source), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			overlay[filepath.Join(b.root, name)] = filepath.Join(source, name)
		}
		return err
	})
}

// run returns the outcomes of jobs, in any order. It omits the jobs whose profile the base lacks.
func (b *base) run(ctx context.Context, jobs []runner.Job) (outcomes []runner.Outcome, err error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}

	program, err := b.program()
	if err != nil {
		return nil, err
	}

	queue := make(chan runner.Job, len(jobs))
	for _, j := range jobs {
		// A worker accepts any name as a profile. A sweep checks it, and runs nothing without workers.
		_, err := b.output(program, "sweep", "--profiles", string(j.Profile), "--workers", "0")
		if err == nil || !strings.Contains(err.Error(), "unknown profile") {
			queue <- j
		}
	}
	close(queue)

	for o := range runner.RunJobs(program, b.workers, queue, ctx.Done()) {
		outcomes = append(outcomes, o)
		if !errors.Is(o.Err, runner.ErrHung) && !errors.Is(o.Err, runner.ErrDied) {
			err = errors.Join(err, o.Err)
		}
	}
	return outcomes, errors.Join(err, context.Cause(ctx))
}
