//go:build interop

package interop

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sqsd/cmd/sqsd/interop/install"
)

// TestJUnitExtension runs the JUnit section of docs/use/testing.md, and tests of the clock that use its extension. "make packages" runs the
// sections for Python and JavaScript.
func TestJUnitExtension(t *testing.T) {
	t.Parallel()
	binary := ok(build())(t)
	began := time.Now()
	dir := ready(t, install.Maven("java"), "java")
	installed := time.Since(began)
	defer func() { ran(t, installed, time.Since(began)-installed, "") }()
	blocks := fenced(section(t, string(ok(os.ReadFile("../../../docs/use/testing.md"))(t)), "JUnit"))
	for i, file := range []string{"Sqsd.java", "JobsTest.java"} {
		must(t, os.WriteFile(filepath.Join(dir, file), []byte(blocks[i]), 0o644))
	}
	must(t, install.Copy(dir, "java/TimeTest.java"))
	ctx, cancel := context.WithTimeout(t.Context(), exampleTime)
	defer cancel()
	for _, words := range [][]string{
		{"javac", "-cp", "target/dependency/*", "-d", "target/tests", "Sqsd.java", "JobsTest.java", "TimeTest.java"},
		{"java", "-cp", "target/tests:target/dependency/*", "org.junit.platform.console.ConsoleLauncher", "execute",
			"--scan-classpath=target/tests", "--fail-if-no-tests"},
	} {
		cmd := install.Command(ctx, dir, words)
		cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(binary)+string(os.PathListSeparator)+os.Getenv("PATH"))
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
}

// section is the text below a heading, up to the next one.
func section(t *testing.T, page, heading string) string {
	t.Helper()
	_, text, found := strings.Cut(page, "\n## "+heading+"\n")
	if !found {
		t.Fatalf("the page has no section %q", heading)
	}
	text, _, _ = strings.Cut(text, "\n## ")
	return text
}
