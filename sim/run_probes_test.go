package sim

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var probeCall = regexp.MustCompile(`\.Probe\("([^"]*)"\)`)

func TestTheProbeListMatchesNode(t *testing.T) {
	var reported []string
	err := filepath.WalkDir("../node", func(path string, _ os.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		for _, m := range probeCall.FindAllStringSubmatch(string(text), -1) {
			reported = append(reported, m[1])
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(reported) == 0 {
		t.Fatal("node reports no probes: is the pattern still right?")
	}
	for _, name := range reported {
		if !slices.Contains(Probes, name) {
			t.Errorf("node reports %q, which is not listed", name)
		}
	}
	for _, name := range Probes {
		if !strings.Contains(name, ": ") && !slices.Contains(reported, name) {
			t.Errorf("%q is listed, but node does not report it", name)
		}
	}
}

func TestRareProbesAreListed(t *testing.T) {
	for name, runs := range rareProbes { // order: only that of messages
		if !slices.Contains(Probes, name) {
			t.Errorf("%q is declared to be rare, but is not listed", name)
		}
		if len(runs) == 0 {
			t.Errorf("%q is reached by no profile: why is it listed?", name)
		}
		for profile, within := range runs {
			if within <= defaultRarity && profile == Default {
				t.Errorf("%q is reached by one of %d default runs: that is not rare", name, within)
			}
		}
	}
}
