package lint

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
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
	checked := 0
	pages := manual(t)
	others := []string{"README", "CONTRIBUTING", "SECURITY", "CHANGELOG", "wire/README", "node/README", "sim/README", "cmd/README"}
	for _, name := range others {
		pages = append(pages, root+"/"+name+".md")
	}

	for _, page := range pages {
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

func TestSectionsNamedInSourceExist(t *testing.T) {
	// A message or comment names a page, and optionally a section in quotes before it.
	reference, checked := regexp.MustCompile(`(?:"([A-Z][\w -]*)\\?" (?:in|of) (?:sqsd's )?)?\b(docs/[\w/-]+\.md)`), 0
	for _, path := range files(t, ".go", ".yaml", ".yml", ".cfg", ".sh") {
		for _, found := range reference.FindAllStringSubmatch(lineBreak.ReplaceAllString(read(t, path), " "), -1) {
			checked++
			page, err := os.ReadFile(root + "/" + found[2])
			// A section has a heading, or starts with its name in bold.
			hasSection := strings.Contains(string(page), "# "+found[1]+"\n") || strings.Contains(string(page), "**"+found[1])
			if err != nil || (found[1] != "" && !hasSection) {
				t.Errorf("%s refers to %s, which does not exist", path, found[0])
			}
		}
	}
	if checked < 50 {
		t.Errorf("only %d references were found to check", checked)
	}
}

func TestIndexListsEveryPage(t *testing.T) {
	index := read(t, root+"/docs/README.md")
	for _, page := range manual(t) {
		name := strings.TrimPrefix(filepath.ToSlash(page), root+"/docs/")
		if name != "README.md" && !strings.Contains(index, "]("+name) {
			t.Errorf("docs/README.md does not list %s", name)
		}
	}
}

// manual returns the paths of the pages below docs.
func manual(t *testing.T) []string {
	t.Helper()
	return slices.DeleteFunc(files(t, ".md"), func(path string) bool { return !strings.HasPrefix(filepath.ToSlash(path), root+"/docs/") })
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
