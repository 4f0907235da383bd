package mutants

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
)

// SourceRoot returns the module root at or above the working directory.
func SourceRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}

	for ; ; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
		if dir == filepath.Dir(dir) {
			return "", errors.New("no go.mod in this directory or its parents: run this command in the sqsd source tree")
		}
	}
}

// Build compiles a command of the module in root, with changed overlaid on the source: file contents by path. On Windows the
// file gets the extension .exe, which package exec adds when it starts output.
func Build(root, program, output string, changed map[string]string) error {
	return compile(root, program, output, changed, nil, "build")
}

// BuildOverlay is like [Build], but replaces files with other files. An empty path hides a file.
func BuildOverlay(root, program, output string, replaced map[string]string) error {
	return compile(root, program, output, nil, replaced, "build", "-buildvcs=false") // the repository describes another tree
}

// BuildTests is like [Build] for the test binary of a package. It writes no file if the package has no tests.
func BuildTests(root, pkg, output string, changed map[string]string) error {
	return compile(root, pkg, output, changed, nil, "test", "-c", "-vet=off")
}

func compile(root, program, output string, changed, replaced map[string]string, command ...string) error {
	if runtime.GOOS == "windows" && filepath.Ext(output) != ".exe" {
		output += ".exe"
	}

	dir, err := os.MkdirTemp("", "mutants-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	overlay := struct{ Replace map[string]string }{map[string]string{}}
	maps.Copy(overlay.Replace, replaced)
	for file, text := range changed {
		mutated := filepath.Join(dir, fmt.Sprintf("%d.go", len(overlay.Replace)))
		if err := os.WriteFile(mutated, []byte(text), 0o644); err != nil {
			return err
		}
		overlay.Replace[file] = mutated
	}

	list, err := json.Marshal(overlay)
	if err != nil {
		return err
	}
	overlayFile := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(overlayFile, list, 0o644); err != nil {
		return err
	}

	build := exec.Command("go", append(command, "-overlay", overlayFile, "-ldflags=-s -w", "-o", output, program)...)
	build.Dir = root
	build.Env = append(build.Environ(), "GOTMPDIR="+dir) // an interrupted go command leaves its work directory
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("go %s: %w\n%s", command[0], err, out)
	}
	return nil
}
