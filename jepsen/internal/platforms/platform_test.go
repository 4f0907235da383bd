package platforms

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"sqsd/jepsen/harness"
)

var selected = flag.String("platforms", "", "comma-separated platforms to test: native, linux/arm64 and windows/amd64")

// emulators has the command that starts a binary of each platform. qemu's default CPU has pointer authentication, which is slow to emulate.
var emulators = map[string][]string{
	"native":        nil,
	"linux/arm64":   {"qemu-aarch64", "-cpu", "cortex-a72"},
	"windows/amd64": {"wine"},
}

// platform has the binaries of this tree for one key of emulators.
type platform struct{ name, dir string }

func TestPlatforms(t *testing.T) {
	if *selected == "" {
		t.Skip(`takes -platforms: run "make test-platforms"`)
	}
	for _, variable := range os.Environ() { // they could select the user's own server or account
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") || strings.HasPrefix(name, "SQSD_") {
			os.Unsetenv(name)
		}
	}
	t.Setenv("AWS_ACCESS_KEY_ID", "x")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "x")
	t.Setenv("AWS_REGION", "us-east-1")
	var all []platform
	for name := range strings.SplitSeq(strings.Trim(*selected, ","), ",") {
		all = append(all, build(t, name))
	}
	for _, p := range all {
		t.Run("FirstSteps/"+p.name, func(t *testing.T) { testFirstSteps(t, p) })
	}
	t.Run("MixedCluster", func(t *testing.T) { testMixedCluster(t, all) })
	t.Run("TraceHashes", func(t *testing.T) { testTraceHashes(t, all) })
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// run returns the standard output of a command, which must succeed.
func run(t *testing.T, command ...string) string {
	t.Helper()
	out, err := harness.Output(command[0], command[1:]...)
	if err != nil {
		t.Fatalf("%v%s", err, out)
	}
	return string(out)
}

func build(t *testing.T, name string) platform {
	emulator, known := emulators[name]
	if !known {
		t.Fatalf("unknown platform %q: want native, linux/arm64 or windows/amd64", name)
	}
	system, architecture := runtime.GOOS, runtime.GOARCH
	if emulator != nil {
		if _, err := exec.LookPath(emulator[0]); err != nil {
			t.Fatalf("%v: install it as docs/reference/platforms.md shows, or omit %s from PLATFORMS", err, name)
		}
		system, architecture, _ = strings.Cut(name, "/")
	}
	p := platform{name, t.TempDir()}
	if p.needsWine() {
		setUpWine(t)
	}
	t.Setenv("GOOS", system)
	t.Setenv("GOARCH", architecture)
	must(t, harness.Build(p.dir, "sqsd", "sqssim"))
	return p
}

func (p platform) needsWine() bool { return strings.HasPrefix(p.name, "windows/") }

// command returns the command line that runs one of the binaries.
func (p platform) command(binary string, args ...string) []string {
	if p.needsWine() {
		binary += ".exe"
	}
	return slices.Concat(emulators[p.name], []string{filepath.Join(p.dir, binary)}, args)
}

// setUpWine creates a Windows installation that ends with the test.
func setUpWine(t *testing.T) {
	prefix := t.TempDir()
	t.Setenv("WINEPREFIX", prefix)
	t.Setenv("WINEDEBUG", "-all")
	t.Setenv("WINEDLLOVERRIDES", "mscoree=;mshtml=;winemenubuilder.exe=") // no downloads, and no entries in the user's menus
	t.Cleanup(func() { _ = exec.Command("wineserver", "--kill").Run() })  // fails if it has not started
	for _, command := range [][]string{{"wineserver", "--persistent"}, {"wine", "wineboot", "--init"}, {"wine", "winecfg", "-v", "win10"}} {
		if err := exec.Command(command[0], command[1:]...).Run(); err != nil { // Wine's services would keep a pipe for the output open
			t.Fatalf("%v: %v", command, err)
		}
	}
	// Go needs ProcessPrng, which Wine 8.0 lacks. This library forwards it to RtlGenRandom.
	library, definition := filepath.Join(prefix, "drive_c/windows/system32/bcryptprimitives.dll"), filepath.Join(prefix, "random.def")
	if _, err := os.Stat(library); err != nil {
		must(t, os.WriteFile(definition, []byte("LIBRARY bcryptprimitives.dll\nEXPORTS\nProcessPrng = advapi32.SystemFunction036\n"), 0o644))
		run(t, "ld", "-m", "i386pep", "--shared", "-e", "0", definition, "-o", library)
	}
}

// testTraceHashes uses replay, because a sweep starts its own binary, which qemu can do only with binfmt_misc.
func testTraceHashes(t *testing.T, all []platform) {
	if len(all) < 2 {
		t.Skip("needs two platforms")
	}
	t.Setenv("GOMAXPROCS", "1") // as in a sweep's workers
	t.Setenv("GOGC", "600")
	for i, name := range []string{"moves-mem", "corruption-mem", "placement-mem", "recovery-mem", "default-mem", "lite-pebble"} {
		t.Run(name, func(t *testing.T) {
			profile, store, _ := strings.Cut(name, "-")
			args := []string{"replay", "--seed", fmt.Sprint(i + 1), "--profile", profile, "--store", store, "--out", t.TempDir()}
			want := all[0].traceHash(t, args)
			for _, p := range all[1:] {
				if got := p.traceHash(t, args); got != want {
					t.Errorf("sqssim %s: the trace hash is %s on %s, but %s on %s", strings.Join(args, " "), got, p.name, want, all[0].name)
				}
			}
			t.Log(want)
		})
	}
}

// traceHash ignores the verdict: a failing seed must replay exactly too.
func (p platform) traceHash(t *testing.T, args []string) string {
	command := p.command("sqssim", args...)
	out, err := harness.Output(command[0], command[1:]...)
	for line := range strings.Lines(string(out)) {
		if hash, found := strings.CutPrefix(line, "trace "); found {
			return strings.TrimSpace(hash)
		}
	}
	t.Fatalf("no trace hash on %s: %v\n%s", p.name, err, out)
	return ""
}
