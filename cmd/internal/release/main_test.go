package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsd/cmd/internal/findings"
	"sqsd/cmd/internal/version"
	"sqsd/node/codec"
)

const root = "../../.."

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// recorder replaces the go command, whose tests need the whole source tree. It saves its arguments in the directory that they write to.
const recorder = `#!/bin/sh
case "$*" in
*TestRecordLogs*) dir=` + logsDir + ` ;;
*) dir=` + setsDir + ` ;;
esac
mkdir -p $dir && echo "$*" >$dir/arguments
[ -z "$RECORDER_FAILS" ]
`

// enterCopy changes to a new repository with the files that a release edits, at version 98.0.0-dev. It returns a function that runs git
// there.
func enterCopy(t *testing.T) (git func(...string) string) {
	if _, err := exec.LookPath("git"); err != nil || runtime.GOOS == "windows" {
		t.Skip("needs git and a shell")
	}
	programs := t.TempDir()
	must(t, os.WriteFile(filepath.Join(programs, "go"), []byte(recorder), 0o755))
	t.Setenv("PATH", programs+string(os.PathListSeparator)+os.Getenv("PATH"))

	dir := t.TempDir()
	for _, name := range slices.Concat(versioned, []string{formatFile, statesFile, releasesFile, changelog, reference}) {
		content, err := os.ReadFile(filepath.Join(root, name))
		must(t, err)
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		must(t, os.WriteFile(filepath.Join(dir, name), content, 0o644))
	}
	t.Chdir(dir)
	must(t, os.MkdirAll(filepath.Dir(findings.File), 0o755))
	must(t, findings.List{}.Write(findings.File))
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	t.Setenv("GIT_DIR", filepath.Join(dir, ".git"))
	git = func(args ...string) string {
		var repository tree
		out := repository.git(args...)
		must(t, repository.err)
		return out
	}
	git("init")
	git("config", "user.name", "Test")
	git("config", "user.email", "test@example.org")
	git("add", ".")
	git("commit", "--message", "Release "+version.Current().Number)
	if strings.HasSuffix(version.Current().Number, "-dev") {
		must(t, release("", time.Now()))
	}
	must(t, release("98.0.0", time.Now()))
	return git
}

func TestReleaseIsRecordedAndRepeatable(t *testing.T) {
	git, day, format := enterCopy(t), time.Date(2030, 1, 2, 0, 0, 0, 0, time.UTC), codec.NextFormat
	must(t, release("", day))
	released := git("rev-parse", "HEAD")
	git("commit", "--allow-empty", "--message", "A later change")
	must(t, release("99.0.0", day))
	if want := fmt.Sprintf("ServedFormat = Format%d\n", format); !strings.Contains(git("show", "HEAD:"+formatFile), want) {
		t.Errorf("%s lacks %q", formatFile, want)
	}
	for file, want := range map[string]string{
		released + ":" + logsDir + "/arguments": "-record-logs",
		"HEAD:" + setsDir + "/arguments":        "-write 98.0.0",

		released + ":" + versionFile:  `const number = "98.0.0"`,
		released + ":" + versioned[1]: "appVersion: 98.0.0\n",
		released + ":" + versioned[2]: " 98.0.0\n",
		released + ":" + changelog:    fmt.Sprintf("## 98.0.0 (2030-01-02)\n\nWrites data format %d.", format),
		"HEAD:" + versionFile:         `const number = "99.0.0-dev"`,
		"HEAD:" + changelog:           fmt.Sprintf("to 98.0.0\n  possible, start at least one node with `--max-format %d`.\n\n## 98.0.0", format),
		"HEAD:" + releasesFile:        fmt.Sprintf("{\"98.0.0\", %q, %d},\n}", released, format),
		"HEAD:" + formatFile:          fmt.Sprintf("%d // release 98.0.0\n\tFormat%d Format = %[2]d // unreleased", format, format+1),
		"HEAD:" + statesFile:          fmt.Sprintf("\n\nstates format %d\n----\n", format+1),
		"HEAD:" + reference:           fmt.Sprintf("allow a rollback (default %d)", format+1),
	} {
		if !strings.Contains(git("show", file)+"\n", want) {
			t.Errorf("%s lacks %q", file, want)
		}
	}
}

func TestReleaseWaitsForBlockingFindings(t *testing.T) {
	git := enterCopy(t)
	releaseWith := func(state, next string) error {
		must(t, findings.List{{State: state, Note: "Brief.", Cause: "hung", Seed: 7}}.Write(findings.File))
		git("commit", "--all", "--message", "Triage a finding")
		return release(next, time.Now())
	}
	for _, state := range []string{"untriaged", "data", "access", "outage", "misspelled"} {
		if err := releaseWith(state, ""); err == nil || !strings.Contains(err.Error(), "seed 7") || git("diff") != "" {
			t.Fatalf("%s: got %v, want an error that names the seed, and no change", state, err)
		}
	}
	must(t, releaseWith("minor", ""))
	must(t, releaseWith("data", "99.0.0")) // the fix needs the next version
}

func TestFailedReleaseChangesNothing(t *testing.T) {
	git := enterCopy(t)
	wantFailure := func(next, cause string) {
		state := func() string { return git("show-ref") + git("diff") + git("status", "--porcelain") }
		before := state()
		if err := release(next, time.Now()); err == nil || !strings.Contains(err.Error(), cause) || state() != before {
			t.Errorf("got %v, want an error with %q and no change", err, cause)
		}
	}
	wantFailure("99.0.0", "not released yet")
	must(t, release("", time.Now()))
	wantFailure("", "is released")
	wantFailure("0.1.0", "the version after")
	wantFailure("99.0", "MAJOR.MINOR.PATCH")
	t.Setenv("RECORDER_FAILS", "yes")
	wantFailure("99.0.0", "go test")
	t.Setenv("RECORDER_FAILS", "")
	must(t, os.WriteFile(reference, nil, 0o644))
	wantFailure("99.0.0", "commit or remove")
	git("commit", "--all", "--message", "Empty a file")
	wantFailure("99.0.0", "has no match")
	git("checkout", "--orphan", "shallow")
	git("commit", "--message", "Lose the history")
	wantFailure("99.0.0", "has no commit")
}
