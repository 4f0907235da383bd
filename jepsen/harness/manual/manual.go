// Package manual splits a page of the manual into its sections and code blocks, for the tests that run them.
package manual

import (
	"regexp"
	"strings"
)

// Section is the text from one heading to the next, of any level.
type Section struct {
	Heading string
	Prose   string // the text outside the blocks
	Blocks  []Block
}

// Block is a fenced code block, without the indentation of its fence.
type Block struct{ Language, Text string }

var (
	headingLine = regexp.MustCompile(`^#+ (.+)`)
	fenceLine   = regexp.MustCompile("^( *)```(.*)")
)

// Parse returns the sections of a page in order. The first has no heading.
func Parse(page string) []Section {
	sections := []Section{{}}
	var open *Block
	var indent string
	for line := range strings.Lines(page) {
		section := &sections[len(sections)-1]
		fence := fenceLine.FindStringSubmatch(line)
		switch {
		case open != nil && fence != nil:
			section.Blocks = append(section.Blocks, *open)
			open = nil
		case open != nil:
			open.Text += strings.TrimPrefix(line, indent)
		case fence != nil:
			open = &Block{Language: fence[2]}
			indent = fence[1]
		case headingLine.MatchString(line):
			sections = append(sections, Section{Heading: headingLine.FindStringSubmatch(line)[1]})
		default:
			section.Prose += line
		}
	}
	return sections
}
