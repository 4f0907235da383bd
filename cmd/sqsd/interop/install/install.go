//go:build interop

// Package install installs the packages that the tests' clients in other languages need.
package install

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"time"
)

// source has a directory of pinned versions for each client. Packages are installed in Cache, which git ignores.
var source, Cache = func() (string, string) {
	top := "."
	for range 5 { // from the directory of any package that has tests
		if _, err := os.Stat(filepath.Join(top, "go.mod")); err == nil {
			break
		}
		top = filepath.Join("..", top)
	}
	return filepath.Join(top, "cmd/sqsd/interop"), filepath.Join(top, "out/interop")
}()

// installTime bounds the installation of one client's packages.
const installTime = 3 * time.Minute

// unavailable matches an installer's output if its registry is unreachable, Python lacks ensurepip or PHP lacks the library. Other errors,
// such as a pinned version that does not exist, fail the test.
var unavailable = regexp.MustCompile(`(?i)ensurepip is not|name resolution|getaddrinfo|no such host|unknown ?host|` +
	`connection (was )?(refused|reset|broken)|connection error|connect timed out|read timed out|network is unreachable|` +
	`failed opening required|ECONNREFUSED|ECONNRESET|ENOTFOUND|EAI_AGAIN|ETIMEDOUT|i/o timeout|TLS handshake timeout|` +
	`(429 too many|500 internal|502 bad|503 service|504 gateway)[^\n]*|code E(429|50\d)`)

// Packages are the pinned packages of one client.
type Packages struct {
	needs   []string // programs that must be on the machine
	pins    []string // the files that pin the versions
	install [][]string
}

// Python installs the requirements into a virtual environment of its own.
func Python(dir string) Packages {
	return Packages{
		needs: []string{"python3"}, pins: []string{dir + "/requirements.txt"},
		install: [][]string{
			{"python3", "-m", "venv", "."},
			{"bin/pip", "install", "--quiet", "--no-deps", "-r", "requirements.txt"},
		},
	}
}

// Node installs the locked packages of a package.json.
func Node(dir string) Packages {
	return Packages{
		needs: []string{"node", "npm"}, pins: []string{dir + "/package.json", dir + "/package-lock.json"},
		install: [][]string{{"npm", "ci", "--no-audit", "--no-fund"}},
	}
}

// copyDependencies is the fully qualified Maven goal. With the short name, Maven does not report why the plugin is unavailable.
const copyDependencies = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies"

// Maven copies the dependencies of a pom.xml to target/dependency.
func Maven(dir string) Packages {
	return Packages{
		needs: []string{"java", "javac", "mvn"}, pins: []string{dir + "/pom.xml"},
		install: [][]string{{"mvn", "-q", "-B", "-U", "-Dmaven.repo.local=repository", copyDependencies}},
	}
}

// PHP uses the system's libraries, as Debian packages them. It only checks that they are installed.
func PHP(libraries ...string) Packages {
	p := Packages{needs: []string{"php"}}
	for _, library := range libraries {
		p.install = append(p.install, []string{"php", "-r", "require '" + library + "/autoload.php';"})
	}
	return p
}

// Module fetches the modules of a go.mod.
func Module(dir string) Packages {
	return Packages{
		needs: []string{"go"}, pins: []string{dir + "/go.mod", dir + "/go.sum"},
		install: [][]string{{"go", "mod", "download"}},
	}
}

// Ready installs the packages, unless an earlier run has with the same pins, and returns their directory. It returns [ErrUnavailable] if
// they are unavailable.
func (p Packages) Ready(name string) (dir string, err error) {
	for _, program := range p.needs {
		if _, err := exec.LookPath(program); err != nil {
			return "", fmt.Errorf("%w: %s is not on this machine", ErrUnavailable, program)
		}
	}

	print, err := p.fingerprint()
	if err != nil {
		return "", err
	}
	if dir, err = filepath.Abs(filepath.Join(Cache, name+"-"+print)); err != nil {
		return "", err
	}

	once, _ := installs.LoadOrStore(dir, sync.OnceValue(func() error { return p.installIn(dir) }))
	return dir, once.(func() error)()
}

// installs maps each directory to its installation function.
var installs sync.Map

// ErrUnavailable means that the machine lacks a language, or cannot reach its package registry.
var ErrUnavailable = errors.New("cannot be had here")

func (p Packages) installIn(dir string) error {
	done := filepath.Join(dir, "installed")
	if _, err := os.Stat(done); err == nil {
		return nil
	}

	if err := Copy(dir, p.pins...); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(context.Background(), installTime)
	defer cancel()
	for _, words := range p.install {
		out, err := Command(ctx, dir, words).CombinedOutput()
		switch {
		case err == nil:
		case ctx.Err() != nil:
			return fmt.Errorf("%w: %v was not done within %v", ErrUnavailable, words, installTime)
		case unavailable.Match(out):
			return fmt.Errorf("%w: %v says %s", ErrUnavailable, words, unavailable.Find(out))
		default:
			return fmt.Errorf("%v: %w: %s", words, err, out)
		}
	}

	return os.WriteFile(done, nil, 0o644)
}

// fingerprint changes with the contents of the pins.
func (p Packages) fingerprint() (string, error) {
	hash := sha256.New()
	for _, pin := range p.pins {
		text, err := os.ReadFile(filepath.Join(source, pin))
		if err != nil {
			return "", err
		}
		hash.Write(text)
	}
	return hex.EncodeToString(hash.Sum(nil)[:6]), nil
}

// Copy copies files from the clients' directories into dir.
func Copy(dir string, files ...string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}

	for _, name := range files {
		text, err := os.ReadFile(filepath.Join(source, name))
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, filepath.Base(name)), text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// Command returns a command that runs in dir. A program name with a slash is relative to dir. Cancellation also kills its children.
func Command(ctx context.Context, dir string, words []string) *exec.Cmd {
	name := words[0]
	if strings.Contains(name, "/") {
		name = filepath.Join(dir, name)
	}

	cmd := exec.CommandContext(ctx, name, words[1:]...)
	cmd.Dir = dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd
}
