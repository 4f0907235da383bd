package lint

import (
	"os"
	"regexp"
	"testing"
)

// citation is a form of reference to docs/reference/sqs-semantics.md, with its valid targets.
type citation struct{ cited, places *regexp.Regexp }

var citations = []citation{
	// sqs-semantics 4.2 is a section.
	{regexp.MustCompile(`sqs-semantics(?: part| section)?((?:(?:,| and| to)? \d+(?:\.\d+)?)+)`),
		regexp.MustCompile(`(?m)^##+ (\d+(?:\.\d+)?)`)},
	// row 21 is a row of the table in section 9.
	{regexp.MustCompile(`\brows?((?:(?:,| and| to)? \d+)+)`), regexp.MustCompile(`(?m)^\| (\d+) \|`)},
}

var (
	number = regexp.MustCompile(`\d+(\.\d+)?`)
	// lineBreak matches a line break inside a citation in a comment.
	lineBreak = regexp.MustCompile(`\s*\n\s*(//|#)?\s*`)
)

func TestCitedSQSRulesExist(t *testing.T) {
	texts := map[string]string{} // by path
	for _, path := range files(t, ".go", ".md", ".txt") {
		texts[path] = lineBreak.ReplaceAllString(read(t, path), " ")
	}
	page, checked := read(t, root+"/docs/reference/sqs-semantics.md"), 0
	for _, c := range citations {
		places := map[string]bool{}
		for _, place := range c.places.FindAllStringSubmatch(page, -1) {
			places[place[1]] = true
		}
		for path, text := range texts {
			for _, found := range c.cited.FindAllStringSubmatch(text, -1) {
				for _, n := range number.FindAllString(found[1], -1) {
					checked++
					if !places[n] {
						t.Errorf("%s cites %q, and docs/reference/sqs-semantics.md has no %s", path, found[0], n)
					}
				}
			}
		}
	}
	if checked < 50 {
		t.Errorf("only %d citations were found to check", checked)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
