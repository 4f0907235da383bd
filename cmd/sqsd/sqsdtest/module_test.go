package sqsdtest_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestAnotherModuleFetchesPackageFromGitServer follows the instructions in docs/use/testing.md.
func TestAnotherModuleFetchesPackageFromGitServer(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the package and its dependencies anew")
	}
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	server, module := filepath.Join(dir, "server"), filepath.Join(dir, "module")
	m := &elsewhere{T: t, dir: module, env: append(os.Environ(),
		// Redirect the URLs of a fictitious Git server to the directory.
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://"+server+"/.insteadOf", "GIT_CONFIG_VALUE_0=https://git.invalid/",
		"GOPRIVATE=git.invalid", "GOSUMDB=off", "GOFLAGS=-modcacherw -trimpath", "GOWORK=off",
	)}
	if err := os.CopyFS(module, os.DirFS("testdata/module")); err != nil {
		t.Fatal(err)
	}
	repository := []string{
		"--git-dir", filepath.Join(server, "tools/sqsd.git"), "--work-tree", root, "-c", "user.name=test", "-c", "user.email=",
	}
	m.run("git", "init", "-q", "--bare", "--initial-branch=main", repository[1])
	m.run("git", append(repository, "-C", root, "add", "-A")...)
	m.run("git", append(repository, "commit", "-q", "-m", "as it is here")...)

	// Cached dependencies need no network access. The package itself is fetched each time.
	cache := strings.TrimSpace(m.run("go", "env", "GOMODCACHE"))
	proxy := strings.TrimSpace(m.run("go", "env", "GOPROXY"))
	m.env = append(m.env, "GOMODCACHE="+filepath.Join(dir, "cache"), "GOPROXY=file://"+cache+"/cache/download,"+proxy)
	m.run("go", "mod", "init", "example.org/module")
	m.run("go", "mod", "edit", "-require=sqsd@v0.0.0", "-replace=sqsd=git.invalid/tools/sqsd.git@main")
	m.run("go", "mod", "tidy")
	t.Log(m.run("go", "test", "-v", "."))
}

// elsewhere is a directory in which commands run.
type elsewhere struct {
	*testing.T
	dir string
	env []string
}

func (e *elsewhere) run(name string, args ...string) string {
	e.Helper()
	command := exec.CommandContext(e.Context(), name, args...)
	command.Dir, command.Env = e.dir, e.env
	out, err := command.CombinedOutput()
	if err != nil {
		e.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
	return string(out)
}
