package main

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sqsd/jepsen/harness"
)

const apidiff = "golang.org/x/exp/cmd/apidiff@v0.0.0-20261211212107-2c960c75c82f"

// movingConstant matches the report of a constant that is meant to change: the newest format, the sentence that lists the implemented
// services, or the number of coverage probes.
var movingConstant = regexp.MustCompile(
	`\.(NextFormat|NewestFormat|ImplementedServices): value changed|(queue|node)\.Probes: changed from \[\d+\]\w+ to \[\d+\]\w+`)

func TestGoAPIIsCompatibleWithTheLatestRelease(t *testing.T) {
	if testing.Short() {
		t.Skip("it compiles a release")
	}
	latest := harness.Releases[len(harness.Releases)-1]
	source, err := latest.Source()
	if errors.Is(err, harness.ErrNoHistory) && os.Getenv("CI") != "true" {
		t.Skip(err)
	}
	must(t, err)
	released := filepath.Join(t.TempDir(), "api")
	_, err = harness.Output("go", "run", "-C", source, apidiff, "-m", "-w", released, "sqsd")
	must(t, err)
	report, err := harness.Output("go", "run", "-C", root, apidiff, "-m", "-incompatible", released, "sqsd")
	must(t, err)
	for line := range strings.Lines(string(report)) {
		if !movingConstant.MatchString(line) {
			t.Errorf("incompatible with release %s: %s", latest.Version, line)
		}
	}
}
