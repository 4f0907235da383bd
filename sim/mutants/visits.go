package mutants

import (
	"cmp"
	"fmt"
	"go/ast"
	"slices"
	"strings"
	"sync/atomic"
)

// counters holds the counter of each mutant in a binary built from [Apply]. Only package initialization adds to it.
var counters = map[string]*Counter{}

// Counter counts how often a run executes the original code that an inactive mutant would replace.
type Counter struct{ n atomic.Int64 }

// CounterOf returns the counter of a mutant. Only generated code calls it.
func CounterOf(name string) *Counter {
	counters[name] = cmp.Or(counters[name], &Counter{})
	return counters[name]
}

// Visit counts one execution.
func (c *Counter) Visit() { c.n.Add(1) }

// VisitUnless returns a condition, and counts it if the mutant's constant would change it.
func (c *Counter) VisitUnless(constant, condition bool) bool {
	if condition != constant {
		c.Visit()
	}
	return condition
}

// TakeVisits returns the nonzero counters by the mutant's name, and resets them.
func TakeVisits() map[string]int64 {
	visits := map[string]int64{}
	for name, c := range counters {
		if n := c.n.Swap(0); n > 0 {
			visits[name] = n
		}
	}
	return visits
}

// insertion is text for an offset of a function's original body. It opens a call that encloses the next width bytes, if any.
type insertion struct {
	at, width int
	text      string
}

// countVisits makes the original body count the visits to an edit.
func (f *function) countVisits(mutant string, e Edit) {
	for _, p := range places(f.body, e.Old) {
		counter := fmt.Sprintf("mutantVisits_%s_%d", strings.ReplaceAll(f.name, ".", "_"), len(f.insertions))
		f.counters += fmt.Sprintf("\nvar %s = mutants.CounterOf(%q)\n", counter, mutant)
		if constant := strings.TrimSpace(e.New); (constant == "true" || constant == "false") && f.isExpression(p) {
			call := fmt.Sprintf("%s.VisitUnless(%s, ", counter, constant)
			f.insertions = append(f.insertions, insertion{p.begin, p.end - p.begin, call}, insertion{p.end, 0, ")"})
		} else {
			f.insertions = append(f.insertions, insertion{f.statementAt(p.begin), 0, counter + ".Visit(); "})
		}
	}
}

// isExpression reports whether a part of the body is a whole expression, unlike "b || c" in "a && b || c".
func (f *function) isExpression(p word) bool {
	base := f.syntax.Lbrace + 1
	for n := range ast.Preorder(f.syntax) {
		if _, ok := n.(ast.Expr); ok && int(n.Pos()-base) == p.begin && int(n.End()-base) == p.end {
			return true
		}
	}
	return false
}

// countingBody returns the original body with its insertions.
func (f *function) countingBody() string {
	slices.SortStableFunc(f.insertions, func(a, b insertion) int { return cmp.Or(b.at-a.at, a.width-b.width) })
	body := f.body
	for _, i := range f.insertions {
		body = body[:i.at] + i.text + body[i.at:]
	}
	return body
}
