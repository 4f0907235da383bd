//go:build unix

package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"sqsd/jepsen/harness/manual"
)

// tutorialBuild is the only command of the tutorial that the test skips: the test binary stands in for its result.
const tutorialBuild = "go build -o bin/ ./cmd/sqsd\n"

// TestTutorialWorks runs the sh blocks of docs/start/tutorial.md in one shell, and expects the output that its text blocks show.
func TestTutorialWorks(t *testing.T) {
	page := withFreePorts(t, readDoc(t, "start/tutorial.md"))
	script, found := strings.CutPrefix(fencedBlocks(page, "sh"), tutorialBuild)
	if !found {
		t.Fatalf("the tutorial does not start with %q", tutorialBuild)
	}
	dir := shortDir(t)
	self, err := os.Executable()
	must(t, err)
	must(t, os.Mkdir(filepath.Join(dir, "bin"), 0o700))
	must(t, os.Symlink(self, filepath.Join(dir, "bin", "sqsd")))

	ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
	defer cancel()
	shell, out := exec.CommandContext(ctx, "sh", "-ec", script), newOutput()
	shell.Dir, shell.Stdout, shell.Stderr = dir, out, out
	shell.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "TMPDIR=" + dir, asServer + "=" + thisVersion}
	// The shell gets its own process group, so that a failed or hung script leaves no node running.
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	shell.Cancel = func() error { return syscall.Kill(-shell.Process.Pid, syscall.SIGKILL) }
	if err := shell.Run(); err != nil {
		if shell.Process != nil {
			_ = shell.Cancel()
		}
		logs, _ := filepath.Glob(filepath.Join(dir, "*", "*.log"))
		for _, name := range logs {
			text, _ := os.ReadFile(name)
			t.Logf("%s:\n%s", filepath.Base(name), text)
		}
		t.Fatalf("the tutorial failed: %v\n%s", err, out)
	}
	wantLinesLike(t, out.String(), fencedBlocks(page, "text"))
}

// fencedBlocks concatenates a page's code blocks in one language.
func fencedBlocks(page, language string) string {
	var all strings.Builder
	for _, section := range manual.Parse(page) {
		for _, b := range section.Blocks {
			if b.Language == language {
				all.WriteString(b.Text)
			}
		}
	}
	return all.String()
}

// withFreePorts replaces each distinct loopback address in a page with a free one.
func withFreePorts(t *testing.T, page string) string {
	t.Helper()
	address := regexp.MustCompile(`127\.0\.0\.1:\d+`)
	used := slices.Compact(slices.Sorted(slices.Values(address.FindAllString(page, -1))))
	free := freeAddresses(t, len(used))
	return address.ReplaceAllStringFunc(page, func(a string) string { return free[slices.Index(used, a)] })
}

// variable matches what differs between runs: a word with a digit, and the unit after it.
var variable = regexp.MustCompile(`\S*\d\S*( (s|[KMGT]i?B)\b)?`)

// wantLinesLike checks that the lines of sample occur in got, in order, apart from spacing and variable words.
func wantLinesLike(t *testing.T, got, sample string) {
	t.Helper()
	words := func(line string) string {
		return strings.Join(strings.Fields(variable.ReplaceAllString(line, "")), " ")
	}
	if sample == "" {
		t.Fatal("the page shows no output")
	}
	rest := strings.Split(got, "\n")
	for want := range strings.Lines(sample) {
		if words(want) == "" {
			continue
		}
		i := slices.IndexFunc(rest, func(line string) bool { return words(line) == words(want) })
		if i < 0 {
			t.Fatalf("the page shows %q, but the output is:\n%s", want, got)
		}
		rest = rest[i+1:]
	}
}
