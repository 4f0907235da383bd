package lint

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	link    = regexp.MustCompile(`\]\(([^)\s#]*)(?:#([^)\s]*))?\)`)
	heading = regexp.MustCompile(`(?m)^#+ +(.*)$`)
	// Code can contain text that only looks like a link or a heading.
	block = regexp.MustCompile("(?s)\n```.*?\n```")
	code  = regexp.MustCompile("`[^`\n]*`")
	// punctuation matches the characters that GitHub omits from a heading's anchor.
	punctuation = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
)

func TestLinkTargetsExist(t *testing.T) {
	pages, err := filepath.Glob(root + "/docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	checked := 0
	for _, page := range append(pages, root+"/README.md", root+"/CONTRIBUTING.md", root+"/SECURITY.md", root+"/CHANGELOG.md") {
		for _, found := range link.FindAllStringSubmatch(code.ReplaceAllString(prose(t, page), ""), -1) {
			if strings.Contains(found[1], "://") {
				continue
			}
			checked++
			target := page
			if found[1] != "" {
				target = filepath.Join(filepath.Dir(page), found[1])
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s has a link to %s, which does not exist", page, target)
			} else if found[2] != "" && !anchors(t, target)[found[2]] {
				t.Errorf("%s has a link to #%s of %s, which has no such heading", page, found[2], target)
			}
		}
	}
	if checked < 50 {
		t.Errorf("only %d links were found to check", checked)
	}
}

// anchors returns the anchors that GitHub generates for the headings of a page.
func anchors(t *testing.T, page string) map[string]bool {
	t.Helper()
	all := map[string]bool{}
	for _, h := range heading.FindAllStringSubmatch(prose(t, page), -1) {
		all[strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-")] = true
	}
	return all
}

// prose returns a page without its code blocks.
func prose(t *testing.T, page string) string {
	t.Helper()
	return block.ReplaceAllString(read(t, page), "")
}
