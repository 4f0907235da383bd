package main

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"sqsd/jepsen/harness"
)

const apidiff = "golang.org/x/exp/cmd/apidiff@v0.0.0-20261211212107-2c960c75c82f"

// public is the only package for other modules.
const public = "sqsd/cmd/sqsd/sqsdtest"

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
	_, err = harness.Output("go", "run", "-C", source, apidiff, "-w", released, public)
	must(t, err)
	report, err := harness.Output("go", "run", "-C", root, apidiff, "-incompatible", released, public)
	must(t, err)
	if len(report) > 0 {
		t.Errorf("incompatible with release %s:\n%s", latest.Version, report)
	}
}
