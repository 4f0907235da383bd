package compatibility

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"sqsd/wire"
	"sqsd/wire/wiretest"
)

func TestDocumentedClaimsAreTested(t *testing.T) {
	if testing.Short() {
		t.Skip("runs the tests of other packages again")
	}
	refs := slices.Concat(errorTests, unsentTests, slices.Concat(slices.Collect(maps.Values(quotas))...),
		slices.Concat(slices.Collect(maps.Values(choices))...))
	var packages, functions []string
	for _, r := range refs {
		path, _ := r.split()
		packages, functions = append(packages, path), append(functions, r.function())
	}
	found := collect(t, unique(packages), unique(functions))
	checkActions(t, found)
	checkErrors(t, found)
	checkQuotas(t, found)
	checkRows(t, found, "row ", choices, table(t, "reference/sqs-semantics.md", "| row | point | sqsd | why |"))
}

// TestErrorPageListsEveryCode compares the table with the codes of package wire, which define the errors' names and statuses.
func TestErrorPageListsEveryCode(t *testing.T) {
	var want, got []string
	for code := wire.Code(1); code.Known(); code++ {
		_, shape, _ := strings.Cut(code.Shape(), "#")
		name := "`" + code.Query() + "`"
		if shape != code.Query() {
			name += ", `" + shape + "`"
		}
		want = append(want, fmt.Sprint(name, " ", code.Status()))
	}
	for _, row := range table(t, "reference/errors.md", "| code | status | meaning |") {
		got = append(got, row[0]+" "+row[1])
	}
	slices.Sort(want)
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("docs/reference/errors.md has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// works calls actions on a running server.
const works ref = "cmd/sqsd/e2e TestActions"

func checkActions(t *testing.T, found evidence) {
	t.Helper()
	page := read(t, "reference/compatibility.md")
	for action := range wiretest.Calls {
		found.need(t, action, works+ref("/JSON/"+action), works+ref("/Query/"+action))
		if !strings.Contains(page, "`"+action+"`") {
			t.Errorf("docs/reference/compatibility.md does not name %s", action)
		}
	}
}

// checkRows looks for the tests of each row of a table. Scripts name rows by prefix and first cell.
func checkRows(t *testing.T, found evidence, prefix string, tests map[string][]ref, rows [][]string) {
	t.Helper()
	for _, row := range rows {
		found.need(t, prefix+row[0], tests[row[0]]...)
	}
	if len(rows) != len(tests) {
		t.Errorf("%d rows, and tests of %d", len(rows), len(tests))
	}
}

// table returns the cells of the table in docs that has the header line head, without the header.
func table(t *testing.T, page, head string) (rows [][]string) {
	t.Helper()
	_, rest, found := strings.Cut(read(t, page), "\n"+head+"\n")
	for line := range strings.Lines(rest) {
		if !strings.HasPrefix(line, "| ") {
			if strings.HasPrefix(line, "|---") {
				continue
			}
			break
		}
		cells := strings.Split(strings.Trim(line, "| \n"), " | ")
		if len(cells) != strings.Count(head, " | ")+1 {
			t.Errorf("docs/%s: %q has %d cells", page, line, len(cells))
		}
		rows = append(rows, cells)
	}
	if !found || len(rows) == 0 {
		t.Fatalf("docs/%s has no table %q", page, head)
	}
	return rows
}

func read(t *testing.T, page string) string {
	t.Helper()
	text, err := os.ReadFile(root + "/docs/" + page)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func unique(list []string) []string {
	slices.Sort(list)
	return slices.Compact(list)
}
