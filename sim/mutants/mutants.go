// Package mutants is the simulator's mutation test: a catalog of realistic bugs in node/... that the simulator must catch. No
// mutant is ever part of a released binary. "sqssim mutants" builds one binary that contains them all, runs it under the name of
// each mutant, and tries seeds until one fails: first the one in [SeedsFile], then those that reach its code (see [Counter]).
// A mutant with a [PlanFile] must be caught by that plan instead. The mutants of the class "oracle" restore a false alarm in sim or model.
//
// Mutants are defined in the text files of this directory, one file per feature, separated by empty lines:
//
//	02-stale-handle-deletes
//	The receipt handle of an earlier delivery also deletes the message.
//	! G4
//	@ node/queue Machine.resolve
//	- h.isCurrentFor(s)
//	+ true
//
// The name up to its first hyphen is the class: a number for a kind of bug that similar systems have really had, or an area of the
// code. If only one profile catches the mutant, its name follows the mutant's. The line with an exclamation mark lists the
// guarantees that may head the failure report.
//
// An edit names a package and one of its functions or methods. The code after the minus signs must occur there exactly once,
// ignoring white space and comments, and is replaced by the code after the plus signs. Quote as little code as possible, so that
// the edit still applies when the surrounding code changes.
//
// A bare true or false counts as reached only where the original condition has the other value. If the bug is the loss of the condition's
// side effect, add a /* comment */ to the constant, or the search skips the seeds that would catch it.
package mutants

import (
	"cmp"
	"embed"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

//go:embed *.txt
var files embed.FS

// Mutant is one deliberate bug.
type Mutant struct {
	Name string
	// Class is a number or an area of the code.
	Class string
	// Profile is the profile that must catch the mutant; empty for the default.
	Profile string
	// Description explains the bug.
	Description string
	Edits       []Edit
	// Headlines are the guarantees that may head the failure report, such as G4.
	Headlines []string
}

// Edit replaces a piece of code that occurs exactly once in a function.
type Edit struct {
	Package  string // its directory
	Function string // with its receiver's type if it is a method: Machine.resolve
	Old, New string
}

// All returns every mutant: the numbered classes in order, then the areas, each in order of name.
func All() ([]Mutant, error) {
	entries, err := files.ReadDir(".")
	if err != nil {
		return nil, err
	}

	var all []Mutant
	for _, e := range entries {
		text, err := files.ReadFile(e.Name())
		if err != nil {
			return nil, err
		}
		list, err := parse(string(text))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", e.Name(), err)
		}
		all = append(all, list...)
	}

	slices.SortFunc(all, func(a, b Mutant) int { return cmp.Compare(a.Name, b.Name) }) // digits come before letters
	return all, nil
}

// Numbered reports whether the class is a number.
func (m *Mutant) Numbered() bool {
	_, err := strconv.Atoi(m.Class)
	return err == nil
}

// parse parses one file of mutants.
func parse(text string) (all []Mutant, err error) {
	for part := range strings.SplitSeq(strings.TrimSpace(text), "\n\n") {
		head, rest, _ := strings.Cut(strings.TrimSpace(part), "\n")
		m := Mutant{}
		m.Name, m.Profile, _ = strings.Cut(head, " ")
		class, _, ok := strings.Cut(m.Name, "-")
		if !ok {
			return nil, fmt.Errorf("invalid mutant name %q: want CLASS-NAME", head)
		}
		m.Class = strings.TrimLeft(class, "0")

		for line := range strings.SplitSeq(rest, "\n") {
			if err := m.add(line); err != nil {
				return nil, fmt.Errorf("%s: %w", m.Name, err)
			}
		}

		if m.Description == "" || len(m.Headlines) == 0 || len(m.Edits) == 0 {
			return nil, fmt.Errorf("mutant %s needs a description, headlines such as ! G1 G7, and at least one edit", m.Name)
		}
		all = append(all, m)
	}
	return all, nil
}

var guaranteeList = regexp.MustCompile(`^G\d+( G\d+)*$`)

// add parses a line that follows the mutant's name.
func (m *Mutant) add(line string) error {
	sign, text, _ := strings.Cut(line, " ")
	if sign == "!" {
		if !guaranteeList.MatchString(text) {
			return fmt.Errorf("invalid headlines %q: want guarantees, such as ! G1 G7", line)
		}
		m.Headlines = append(m.Headlines, strings.Fields(text)...)
		return nil
	}

	if sign == "@" {
		dir, function, ok := strings.Cut(text, " ")
		if !ok {
			return fmt.Errorf("invalid edit %q: want @ PACKAGE FUNCTION", line)
		}
		m.Edits = append(m.Edits, Edit{Package: dir, Function: function})
		return nil
	}

	if len(m.Edits) == 0 {
		m.Description = strings.TrimSpace(m.Description + " " + line)
		return nil
	}

	e := &m.Edits[len(m.Edits)-1]
	switch sign {
	case "-":
		e.Old += text + "\n"
	case "+":
		e.New += text + "\n"
	default:
		return fmt.Errorf("invalid edit line %q: want - or + at its start", line)
	}
	return nil
}
