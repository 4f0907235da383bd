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
	// What looks like a link or a heading in code is none.
	block = regexp.MustCompile("(?s)\n```.*?\n```")
	code  = regexp.MustCompile("`[^`\n]*`")
	// unspoken is what GitHub leaves out of a heading when it makes the anchor.
	unspoken = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
)

func TestLinksLeadToFilesAndHeadingsThatExist(t *testing.T) {
	pages, err := filepath.Glob(root + "/docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	checked := 0
	for _, page := range append(pages, root+"/README.md", root+"/CONTRIBUTING.md") {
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

// anchors are those that GitHub gives to the headings of a page.
func anchors(t *testing.T, page string) map[string]bool {
	t.Helper()
	all := map[string]bool{}
	for _, h := range heading.FindAllStringSubmatch(prose(t, page), -1) {
		all[strings.ReplaceAll(unspoken.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-")] = true
	}
	return all
}

// prose is a page without its blocks of code.
func prose(t *testing.T, page string) string {
	t.Helper()
	return block.ReplaceAllString(read(t, page), "")
}
