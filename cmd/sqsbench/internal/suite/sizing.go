package suite

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// These comments delimit the generated table in a page.
const begin, end = "<!-- written by sqsbench suite -->\n", "<!-- until here -->\n"

// Update replaces the generated table in a Markdown page. With keep set, it retains the page's rows that r lacks.
func (r Results) Update(page string, keep bool) error {
	text, err := os.ReadFile(page)
	if err != nil {
		return err
	}

	before, rest, found := strings.Cut(string(text), begin)
	table, after, ended := strings.Cut(rest, end)
	if !found || !ended {
		return fmt.Errorf("%s has no generated table: add the lines %q and %q", page, begin, end)
	}

	r.Rows = slices.DeleteFunc(slices.Clone(r.Rows), func(row Result) bool { return !isPublished(row) })
	lines := r.Lines()
	if keep {
		lines = merged(tableLine.FindAllString(table, -1), lines, lineKey)
	}

	return os.WriteFile(page, []byte(before+begin+r.table(lines)+end+after), 0o644)
}

var tableLine = regexp.MustCompile(`(?m)^\| \d+ \| .* \| .*\n`)

// lineKey identifies a line of the table by its nodes, its workload and the name of its baseline.
func lineKey(line string) string {
	cells := strings.Split(line, " | ")
	baseline, _, _ := strings.Cut(cells[len(cells)-2], ", ")
	return cells[0] + ": " + cells[1] + ": " + baseline
}
