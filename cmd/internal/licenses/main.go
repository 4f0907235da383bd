// Licenses writes the licence texts and notices of all third-party code in a binary. Every package of sqsd ships its output.
//
// Run it in the module from which the binary was built:
//
//	go run ./cmd/internal/licenses BINARY >THIRD_PARTY_LICENSES
package main

import (
	"bytes"
	"debug/buildinfo"
	"fmt"
	"io"
	"log"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: licenses BINARY")
	}

	build, err := buildinfo.ReadFile(os.Args[1])
	if err == nil {
		err = write(os.Stdout, build)
	}
	if err != nil {
		log.Fatal("licenses: ", err)
	}
}

// write prints each distinct text once, below the names of all files that contain it.
func write(w io.Writer, build *buildinfo.BuildInfo) error {
	packages, err := linkedPackages(build)
	if err != nil {
		return err
	}

	files := map[string]string{}
	for _, p := range packages {
		if err := p.addLicenses(files); err != nil {
			return err
		}
	}

	var texts []string
	names := map[string][]string{} // by text
	for _, name := range slices.Sorted(maps.Keys(files)) {
		content, err := os.ReadFile(files[name])
		if err != nil {
			return err
		}
		text := string(content)
		if names[text] == nil {
			texts = append(texts, text)
		}
		names[text] = append(names[text], name)
	}

	out := bytes.NewBufferString("sqsd contains the following third-party software.\n")
	rule := strings.Repeat("=", 80)
	for _, text := range texts {
		fmt.Fprintf(out, "\n%s\n%s\n%s\n\n%s\n", rule, strings.Join(names[text], "\n"), rule, text)
	}
	_, err = out.WriteTo(w)
	return err
}

// linkedPackage is a package of a dependency or of the standard library.
type linkedPackage struct {
	module string // PATH@VERSION, or Go's version
	root   string // the module's directory
	dir    string // relative to root
}

// linkedPackages lists the third-party packages of a binary, which depend on its platform.
func linkedPackages(build *buildinfo.BuildInfo) (packages []linkedPackage, _ error) {
	// Root is unreliable: for a package that Go vendors, it can be the directory of a module with the same code.
	format := "{{if .Standard}}" + build.GoVersion + "\t{{context.GOROOT}}\t{{.Dir}}" +
		"{{else if not .Module.Main}}{{.Module.Path}}@{{.Module.Version}}\t{{.Module.Dir}}\t{{.Dir}}{{end}}"
	list := exec.Command("go", "list", "-deps", "-buildvcs=false", "-f", format, build.Path)
	list.Env = os.Environ()
	list.Stderr = os.Stderr
	for _, s := range build.Settings {
		if s.Key == "GOOS" || s.Key == "GOARCH" || s.Key == "CGO_ENABLED" {
			list.Env = append(list.Env, s.Key+"="+s.Value)
		}
	}

	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}

	for line := range strings.Lines(string(out)) {
		field := strings.Split(strings.TrimSpace(line), "\t")
		p := linkedPackage{module: field[0], root: field[1]}
		if p.dir, err = filepath.Rel(p.root, field[2]); err != nil {
			return nil, err
		}
		packages = append(packages, p)
	}

	for _, dep := range build.Deps {
		if !slices.ContainsFunc(packages, func(p linkedPackage) bool { return p.module == dep.Path+"@"+dep.Version }) {
			return nil, fmt.Errorf("the binary links %s@%s, but this source tree does not", dep.Path, dep.Version)
		}
	}

	substituteGoLicense(packages, build.GoVersion)
	return packages, nil
}

// substituteGoLicense handles distributions of Go that move its licence out of GOROOT. The golang.org/x modules have the same text.
func substituteGoLicense(packages []linkedPackage, goVersion string) {
	x := slices.IndexFunc(packages, func(p linkedPackage) bool { return strings.HasPrefix(p.module, "golang.org/x/") })
	for i, p := range packages {
		if p.module != goVersion || x < 0 {
			continue
		}
		if _, err := os.Stat(filepath.Join(p.root, "LICENSE")); err != nil {
			packages[i] = linkedPackage{goVersion, packages[x].root, "."}
		}
	}
}

var (
	licenseFile = regexp.MustCompile(`(?i)^((un)?licen[cs]e|copying)\b`)
	noticeFile  = regexp.MustCompile(`(?i)^(notices?|patents|copyright)\b`)
)

// addLicenses adds the paths of the package's licences and notices to files, by display name. It searches every directory up to the
// module's root, because code that a module has copied from elsewhere keeps its own licence.
func (p linkedPackage) addLicenses(files map[string]string) error {
	licensed := false
	for dir := p.dir; ; dir = filepath.Dir(dir) {
		entries, err := os.ReadDir(filepath.Join(p.root, dir))
		if err != nil {
			return err
		}

		for _, entry := range entries {
			name := entry.Name()
			isLicense := licenseFile.MatchString(name)
			if (isLicense || noticeFile.MatchString(name)) && !entry.IsDir() && filepath.Ext(name) != ".go" {
				files[path.Join(p.module, filepath.ToSlash(dir), name)] = filepath.Join(p.root, dir, name)
				licensed = licensed || isLicense
			}
		}
		if dir == "." {
			break
		}
	}

	if !licensed {
		return fmt.Errorf("%s has no licence file in %s", p.module, p.root)
	}
	return nil
}
