package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/admin"
	"sqsd/node"
)

func TestVersionSaysWhatTheBuildKnows(t *testing.T) {
	end := fmt.Sprintf(", %s; writes data of format %d, reads formats 1 to %d",
		runtime.Version(), node.NewestFormat, node.NewestFormat)
	vcs := []debug.BuildSetting{{Key: "vcs.revision", Value: "f2029a6"}, {Key: "vcs.time", Value: "2026-11-25T08:00:00Z"}}
	changed := append(vcs, debug.BuildSetting{Key: "vcs.modified", Value: "true"})
	for want, info := range map[string]*debug.BuildInfo{
		"sqsd " + admin.Release: nil,
		"sqsd " + admin.Release + ", commit f2029a6 of 2026-11-25T08:00:00Z":              {Settings: vcs},
		"sqsd " + admin.Release + ", commit f2029a6 of 2026-11-25T08:00:00Z with changes": {Settings: changed},
	} {
		if got := version(info, info != nil); got != want+end {
			t.Errorf("version is %q, want %q", got, want+end)
		}
	}
}

func TestVersionIsThatOfTheChangelogAndTheChart(t *testing.T) {
	for file, pattern := range map[string]string{
		"CHANGELOG.md":                 `(?m)^## (\d\S*)`,
		"docs/deploy/chart/Chart.yaml": `(?m)^appVersion: (.+)`,
	} {
		text, err := os.ReadFile("../../../../" + file)
		if err != nil {
			t.Fatal(err)
		}
		if m := regexp.MustCompile(pattern).FindSubmatch(text); m == nil || string(m[1]) != admin.Release {
			t.Errorf("sqsd is version %s, and %s names %q", admin.Release, file, m)
		}
	}
}

func TestVersionIsPrintedAndNothingStarted(t *testing.T) {
	for _, flag := range []string{"--version", "-version"} {
		out := new(strings.Builder)
		ctx, cancel := context.WithCancel(t.Context())
		cancel() // a server would stop
		if code := Run(ctx, []string{flag}, out, io.Discard); code != exitOK ||
			!strings.HasPrefix(out.String(), "sqsd ") || strings.Contains(out.String(), "serves") {
			t.Errorf("%s ends with %d and prints %q", flag, code, out)
		}
	}
}
