package console

import (
	"fmt"
	"html/template"
	"maps"
	"net/url"
	"strconv"
	"strings"
)

const rowsPerPage = 50

// pager searches a list by name and divides the matches into pages.
type pager struct {
	Find         string
	All, Matches int
	First, Last  int        // the page is matches[First:Last]
	query        url.Values // the parameters that links keep
}

// search returns the items whose name contains the request's search text, and the pager for them.
func search[T any](v *visit, all []T, name func(*T) string) (matches []*T, p pager) {
	p = pager{Find: strings.TrimSpace(v.FormValue("find")), All: len(all)}
	p.query = url.Values{"name": {v.FormValue("name")}, "find": {p.Find}, "sort": {v.FormValue("sort")}}

	find := strings.ToLower(p.Find)
	for i := range all {
		if strings.Contains(strings.ToLower(name(&all[i])), find) {
			matches = append(matches, &all[i])
		}
	}

	p.Matches = len(matches)
	number, _ := strconv.Atoi(v.FormValue("page"))
	p.First = min(max(1, number)-1, max(0, p.Matches-1)/rowsPerPage) * rowsPerPage
	p.Last = min(p.First+rowsPerPage, p.Matches)
	return matches, p
}

// With returns the list's address with one parameter changed. Any parameter but "page" returns to the first page.
func (p *pager) With(name string, value any) template.URL {
	q := maps.Clone(p.query)
	q.Set(name, fmt.Sprint(value))
	maps.DeleteFunc(q, func(_ string, values []string) bool { return values[0] == "" })
	return template.URL("?" + q.Encode())
}

// From returns the number of the page's first row, counting from 1.
func (p *pager) From() int { return p.First + 1 }

// Page returns the number of the page at an offset from this one, or 0 if there is none.
func (p *pager) Page(offset int) int {
	first := p.First + offset*rowsPerPage
	if first < 0 || first >= p.Matches {
		return 0
	}
	return first/rowsPerPage + 1
}
