package version

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestOnlyAnUnmodifiedReleaseHasAPlainVersion(t *testing.T) {
	const commit, at, details = "f2029a6b11", "2026-11-25T08:00:00Z", ", commit f2029a6b11 of 2026-11-25T08:00:00Z"
	for want, b := range map[string]Build{
		"1.2.0":           {Number: "1.2.0"},
		"1.2.0" + details: {"1.2.0", commit, at, false},
		"1.2.0+f2029a6b.dirty (development build)" + details: {"1.2.0", commit, at, true},
		"1.3.0-dev (development build), commit unknown":      {Number: "1.3.0-dev"},
		"1.3.0-dev+f2029a6b (development build)" + details:   {"1.3.0-dev", commit, at, false},
	} {
		if got := b.String(); got != want {
			t.Errorf("%#v is %q, want %q", b, got, want)
		}
	}
}

func TestChangelogAndTheChartAgreeWithTheVersion(t *testing.T) {
	heading := number
	if strings.HasSuffix(number, "-dev") {
		heading = "Unreleased"
	}
	for _, c := range []struct{ file, pattern, want string }{
		{"CHANGELOG.md", `(?m)^## (\S+)`, heading},
		{"docs/deploy/chart/Chart.yaml", `(?m)^version: (.+)`, number},
		{"docs/deploy/chart/Chart.yaml", `(?m)^appVersion: (.+)`, number},
	} {
		text, err := os.ReadFile("../../../" + c.file)
		if err != nil {
			t.Fatal(err)
		}
		if m := regexp.MustCompile(c.pattern).FindSubmatch(text); m == nil || string(m[1]) != c.want {
			t.Errorf("%s has %q, want %s", c.file, m, c.want)
		}
	}
}
