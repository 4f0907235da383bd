// Command release releases the commit that is checked out in the current directory, in two steps. It pushes nothing.
//
//	go run ./cmd/internal/release               # makes the release commit, with recorded logs of its format
//	go run ./cmd/internal/release NEXT-VERSION  # adds its golden set, and opens the next version and data format
//
// The release is tested and built between the steps. Its commit identifies it, because a clone or mirror may lack tags.
// The first step fails while an open finding of the simulator blocks a release. A step that fails resets the working tree.
package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsd/cmd/internal/findings"
)

const (
	versionFile  = "cmd/internal/version/version.go"
	formatFile   = "node/codec/format.go"
	statesFile   = "node/queue/testdata/states"
	releasesFile = "jepsen/harness/build.go"
	logsDir      = "node/queue/testdata/logs"
	setsDir      = "cmd/sqsd/internal/golden/testdata"
	changelog    = "CHANGELOG.md"
	reference    = "docs/reference/commands.md"
)

// versioned lists the files in which lines end with the version.
var versioned = []string{versionFile, "docs/deploy/chart/Chart.yaml", "docs/start/tutorial.md"}

const unreleased = "## Unreleased\n\nBuilds of this tree report version `%s-dev`, followed by their commit, and write data format %d.\n" + `
### Upgrade notes

- **The upgrade to data format %[2]d is automatic and irreversible.** It happens once all nodes run this version. To keep a rollback to %s
  possible, start at least one node with ` + "`--max-format %d`.\n\n"

func main() {
	if err := release(strings.Join(os.Args[1:], " "), time.Now()); err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

func release(next string, now time.Time) error {
	t := &tree{}
	version, isDev := strings.CutSuffix(t.find(versionFile, `const number = "(.*)"`), "-dev")
	format, _ := strconv.Atoi(t.find(formatFile, `NextFormat = Format(\d+)`))
	switch status := t.git("status", "--porcelain"); {
	case t.err != nil:
		return t.err
	case status != "":
		return errors.New("commit or remove these changes first:\n" + status)
	case isDev && next != "":
		return fmt.Errorf("%s is not released yet; run this command without an argument first", version)
	case isDev:
		t.finish(version, format, now)
	case slices.Compare(parseVersion(next), parseVersion(version)) <= 0:
		return fmt.Errorf("%s is released; the argument must be the version after it, as MAJOR.MINOR.PATCH, not %q", version, next)
	default:
		t.open(version, next, format)
	}

	if t.err != nil { // the tree was clean, so this undoes only the command's own changes
		undo := &tree{}
		undo.git("reset", "--hard")
		undo.git("clean", "--force", "--", logsDir, setsDir)
		return errors.Join(t.err, undo.err)
	}
	return nil
}

// parseVersion returns nil if the text is not a version.
func parseVersion(text string) []int {
	var major, minor, patch int
	if _, err := fmt.Sscanf(text, "%d.%d.%d", &major, &minor, &patch); err != nil || text != fmt.Sprintf("%d.%d.%d", major, minor, patch) {
		return nil
	}
	return []int{major, minor, patch}
}

func checkFindings() error {
	list, err := findings.Read(findings.File)
	if blocking := list.Blocking(); len(blocking) > 0 {
		return fmt.Errorf("these findings in %s block a release:\n%vfix or triage them: see \"Open findings\" in docs/internals/ci.md",
			findings.File, blocking)
	}
	return err
}

// finish makes the release commit.
func (t *tree) finish(version string, format int, now time.Time) {
	t.err = cmp.Or(t.err, checkFindings())
	t.setVersion(version+"-dev", version)
	t.replace(formatFile, `// unreleased`, "// release "+version)
	t.replace(changelog, `## Unreleased\n\nBuilds .*`,
		fmt.Sprintf("## %s (%s)\n\nWrites data format %d.", version, now.UTC().Format(time.DateOnly), format))
	t.record(logsDir, "./sim/world", "TestRecordLogs", "-record-logs", "../../"+logsDir)
	t.commit("Release "+version, fmt.Sprintf("Data format %d is final.", format))
}

// open records the release, and starts the next version and format.
func (t *tree) open(version, next string, format int) {
	quoted := regexp.QuoteMeta(version)
	commit := t.git("log", "-1", "--format=%H", "--grep", "^Release "+quoted+"$", "--", versionFile)
	if commit == "" {
		t.err = cmp.Or(t.err, fmt.Errorf(`the history has no commit "Release %s": in a shallow clone, run git fetch --unshallow`, version))
		return
	}

	t.setVersion(version, next+"-dev")
	t.replace(releasesFile, `var Releases = .*\n(\t.*\n)+`, fmt.Sprintf("${0}\t{%q, %q, %d},\n", version, commit, format))
	t.record(setsDir, "./cmd/sqsd/internal/golden", "TestWriteSet", "-write", version)

	t.replace(formatFile, `ServedFormat = Format\d+`, fmt.Sprint("ServedFormat = Format", format))
	t.replace(formatFile, `// release `+quoted+`\n`, fmt.Sprintf("${0}\tFormat%d Format = %[1]d // unreleased\n", format+1))
	t.replace(formatFile, `NextFormat = Format\d+`, fmt.Sprint("NextFormat = Format", format+1))
	t.replace(statesFile, fmt.Sprintf(`(?s)states format %d(\n.*)`, format), fmt.Sprintf("${0}\nstates format %d${1}", format+1))
	t.replace(reference, `(allow a rollback \(default )[0-9]+`, fmt.Sprint("${1}", format+1))
	t.replace(changelog, `## `+quoted+` \(.*\n\n`, fmt.Sprintf(unreleased, next, format+1, version, format)+"${0}Commit `"+commit[:8]+"`. ")

	t.commit(fmt.Sprintf("Open version %s and format %d", next, format+1),
		"The tests now open the data of "+version+", and upgrade from it.")
}

func (t *tree) setVersion(from, to string) {
	for _, name := range versioned {
		t.replace(name, `(?m)([ "])`+regexp.QuoteMeta(from)+`("?)$`, "${1}"+to+"${2}")
	}
}

// tree edits the working tree. After an error, its methods change nothing.
type tree struct{ err error }

func (t *tree) read(name string) string {
	content, err := os.ReadFile(name)
	t.err = cmp.Or(t.err, err)
	return string(content)
}

// find returns the last group of a pattern that a file must contain.
func (t *tree) find(name, pattern string) string {
	match := regexp.MustCompile(pattern).FindStringSubmatch(t.read(name))
	if match == nil {
		t.err = cmp.Or(t.err, fmt.Errorf("%s has no match for %s", name, pattern))
		return ""
	}
	return match[len(match)-1]
}

func (t *tree) replace(name, pattern, template string) {
	t.find(name, pattern)
	content := regexp.MustCompile(pattern).ReplaceAllString(t.read(name), template)
	if t.err == nil {
		t.err = os.WriteFile(name, []byte(content), 0o644)
	}
}

// record runs a test that writes test data into dir, and adds the new files to the next commit.
func (t *tree) record(dir, pkg, test string, args ...string) {
	t.run("go", append([]string{"test", "-vet=off", "-count=1", "-run", "^" + test + "$", pkg, "-args"}, args...)...)
	t.git("add", dir)
}

func (t *tree) commit(subject, body string) {
	fmt.Println(t.git("commit", "--all", "--message", subject, "--message", body))
}

func (t *tree) git(args ...string) string { return t.run("git", args...) }

func (t *tree) run(program string, args ...string) string {
	if t.err != nil {
		return ""
	}
	out, err := exec.Command(program, args...).CombinedOutput()
	if err != nil {
		t.err = fmt.Errorf("%s %s: %w\n%s", program, args[0], err, out)
	}
	return strings.TrimSpace(string(out))
}
