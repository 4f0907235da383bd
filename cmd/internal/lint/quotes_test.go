package lint

import (
	"regexp"
	"strings"
	"testing"
)

var (
	// symptom matches the first cell of a row, and said a quoted message in it: several words in backquotes.
	symptom = regexp.MustCompile(`(?m)^\| ([^|]+) \|`)
	said    = regexp.MustCompile("`([^` ]+ [^`]+)`")
	// joint matches the point at which a string continues on the next source line.
	joint = regexp.MustCompile(`" ?\+\n\s*"`)
)

func TestTroubleshootingQuotesMatchSource(t *testing.T) {
	var source strings.Builder
	for _, path := range files(t, ".go", ".html") {
		if !strings.HasSuffix(path, "_test.go") {
			source.WriteString(joint.ReplaceAllString(read(t, path), ""))
		}
	}
	checked := 0
	for _, row := range symptom.FindAllStringSubmatch(read(t, root+"/docs/troubleshoot/symptoms.md"), -1) {
		for _, quoted := range said.FindAllStringSubmatch(row[1], -1) {
			for part := range strings.SplitSeq(quoted[1], "…") {
				checked++
				if !strings.Contains(source.String(), strings.TrimSpace(part)) && !strings.HasPrefix(part, "sqsd ") {
					t.Errorf("docs/troubleshoot/symptoms.md quotes %q, which sqsd does not say", quoted[1])
				}
			}
		}
	}
	if checked < 40 {
		t.Errorf("only %d texts were found to check", checked)
	}
}
