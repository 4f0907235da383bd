// Package toggle is the run-time half of package auto: instrumented code calls it in place of the original operations. The name under
// which the binary runs selects the active mutant. Every site counts its hits: the executions that its mutant would change.
package toggle

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
)

// HitMarker names an environment variable. If it is set, a site prints this name and its ID at its first hit. Test binaries report
// their hits in this way because nothing in them calls [Count].
const HitMarker = "SQSSIM_PRINT_HITS"

// SoftMemoryLimit bounds the garbage of an instrumented process, so that a much larger process must be holding live data.
const SoftMemoryLimit = 2 << 30

// Switch is the state of one site.
type Switch struct {
	Active   bool
	id       string
	hits     int
	panicked bool // see [Switch.Operand]
}

var all []*Switch

// Register returns the switches of a package.
func Register(ids ...string) (switches []*Switch) {
	debug.SetMemoryLimit(SoftMemoryLimit)
	for _, id := range ids {
		switches = append(switches, &Switch{id: id, Active: id == filepath.Base(os.Args[0])})
	}
	all = append(all, switches...)
	return switches
}

// Count starts counting, and returns a function that ends it and returns the hits by ID. The hits of package initialization are part
// of every count.
func Count() (end func() map[string]int) {
	initial := make([]Switch, len(all))
	for i, s := range all {
		initial[i] = *s
	}

	return func() map[string]int {
		hits := map[string]int{}
		for i, s := range all {
			if s.hits > 0 {
				hits[s.id] = s.hits
			}
			*s = initial[i]
		}
		return hits
	}
}

// Hit counts a hit if the mutant differs from the original here, and reports whether that difference must take effect.
func (s *Switch) Hit(differs bool) bool {
	if !differs {
		return false
	}
	s.hits++
	if s.hits == 1 && os.Getenv(HitMarker) != "" {
		fmt.Fprintf(os.Stderr, "\n%s %s\n", HitMarker, s.id)
	}
	return s.Active
}

// Force returns value, or forced in the mutant.
func (s *Switch) Force(value, forced bool) bool { return value != s.Hit(value != forced) }

// Negate returns value, or its opposite in the mutant.
func (s *Switch) Negate(value bool) bool { return value != s.Hit(true) }

// Operand is [Switch.Force] for an operand of && or ||. It counts no hit if the later operands would give the same result anyway.
// They have no side effects, but may panic without this operand's protection. Panics are slow, so the first one ends the lookahead.
func (s *Switch) Operand(value, forced bool, later func() bool) (result bool) {
	if s.Active || s.panicked || value == forced {
		return s.Force(value, forced)
	}

	defer func() {
		if recover() != nil {
			s.panicked = true
			result = s.Force(value, forced)
		}
	}()
	s.Hit(later() == forced)
	return value
}

// Bound returns a op b. The mutant returns the opposite for equal operands.
func Bound[T cmp.Ordered](s *Switch, op string, a, b T) bool {
	switch {
	case a == b:
		return s.Negate(op == "<=" || op == ">=")
	case op[0] == '<':
		return a < b
	}
	return a > b
}

// Number is an operand of [Arithmetic].
type Number interface {
	~int | ~int8 | ~int16 | ~int32 | ~int64 | ~uint | ~uint8 | ~uint16 | ~uint32 | ~uint64 | ~uintptr | ~float32 | ~float64
}

// Arithmetic applies op to a and b, or mutated in the mutant. The operations "left" and "right" return that operand.
func Arithmetic[T Number](s *Switch, op, mutated string, a, b T) T {
	value := apply(op, a, b)
	other := apply(mutated, a, b)
	if s.Hit(value != other) {
		return other
	}
	return value
}

func apply[T Number](op string, a, b T) T {
	switch op {
	case "+":
		return a + b
	case "-":
		return a - b
	case "*":
		return a * b
	case "/":
		return a / b
	case "min":
		return min(a, b)
	case "max":
		return max(a, b)
	case "left":
		return a
	}
	return b
}
