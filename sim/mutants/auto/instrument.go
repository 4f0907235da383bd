package auto

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

const (
	// self stands for a site's switch in a rewrite. Go source cannot contain it.
	self = "\x00"
	// switchFile sorts first in its package, so that the switches exist when other variables are initialized.
	switchFile   = "0_auto_mutants.go"
	importToggle = `; import autoToggle "sqsd/sim/mutants/auto/toggle"`
)

// span is a range of offsets in a file.
type span struct{ begin, end int }

// rewrite wraps a span in code, and may replace its operator. Rewrites therefore nest. They add no lines, so stack traces stay valid.
type rewrite struct {
	span
	before, after string
	replace       span
	with          string
	order         int // lower for the outer of two nested rewrites
}

// edit replaces a span. Insertions at one offset apply in the order of their ranks.
type edit struct {
	span
	text string
	rank int
}

// Instrument returns the overlay, for mutants.Build, of a binary that activates the site whose ID it is started under. The sites must
// come from one call of [Find].
func Instrument(root string, sites []Site) (changed map[string]string) {
	changed = map[string]string{}
	ids := map[string][]string{}
	edits := map[string][]edit{}
	for _, s := range sites {
		r := s.rewrite
		name := fmt.Sprintf("autoSwitches[%d]", len(ids[s.Package()]))
		ids[s.Package()] = append(ids[s.Package()], s.ID)
		edits[s.File] = append(edits[s.File],
			edit{span{r.begin, r.begin}, strings.ReplaceAll(r.before, self, name), r.order},
			edit{r.replace, r.with, 0},
			edit{span{r.end, r.end}, strings.ReplaceAll(r.after, self, name), -1 - r.order})
	}

	for _, s := range sites {
		if file := filepath.Join(root, s.File); changed[file] == "" {
			changed[file] = s.source.apply(edits[s.File])
			changed[filepath.Join(root, s.Package(), switchFile)] = fmt.Sprintf("package %s%s\nvar autoSwitches = autoToggle.Register(%#v...)\n",
				s.source.packageName, importToggle, ids[s.Package()])
		}
	}
	return changed
}

func (s *source) apply(edits []edit) string {
	edits = append(edits, edit{span: span{s.afterName, s.afterName}, text: importToggle})
	slices.SortFunc(edits, func(a, b edit) int { return cmp.Or(a.begin-b.begin, a.end-b.end, a.rank-b.rank) })

	var out strings.Builder
	done := 0
	for _, e := range edits {
		out.WriteString(s.text[done:e.begin] + e.text)
		done = e.end
	}
	return out.String() + s.text[done:] + "\nvar _ autoToggle.Switch\n" // Not every rewrite uses the import.
}
