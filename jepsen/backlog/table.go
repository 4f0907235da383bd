//go:build linux

package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
)

// target is the requirement on a figure.
type target struct {
	relation string
	limit    float64
}

var noTarget target

func atMost(limit float64) target  { return target{"≤", limit} }
func atLeast(limit float64) target { return target{"≥", limit} }

func (t target) met(value float64) bool {
	return t == noTarget || (t == atMost(t.limit) && value <= t.limit) || (t == atLeast(t.limit) && value >= t.limit)
}

// table has a row for each figure and a column for each size.
type table struct {
	sizes []int64
	rows  []row
}

type row struct {
	name, format string
	want         target
	values       map[int64]float64 // by size
}

func (r row) requirement() string {
	if r.want == noTarget {
		return ""
	}
	return r.want.relation + " " + fmt.Sprintf(r.format, r.want.limit)
}

// values returns a figure by size, or nil if it has not been measured.
func (t *table) values(name string) map[int64]float64 {
	if i := slices.IndexFunc(t.rows, func(r row) bool { return r.name == name }); i >= 0 {
		return t.rows[i].values
	}
	return nil
}

func (t *table) add(name, format string, want target, size int64, value float64) {
	if t.values(name) == nil {
		t.rows = append(t.rows, row{name, format, want, map[int64]float64{}})
	}
	t.values(name)[size] = value
}

// String returns the table in Markdown.
func (t *table) String() string {
	var out strings.Builder
	out.WriteString("| backlog |")
	for _, size := range t.sizes {
		fmt.Fprintf(&out, " %s |", humanize.Bytes(uint64(size)))
	}
	fmt.Fprintf(&out, " target |\n|---|%s---|\n", strings.Repeat("---:|", len(t.sizes)))

	for _, r := range t.rows {
		fmt.Fprintf(&out, "| %s |", r.name)
		for _, size := range t.sizes {
			if value, measured := r.values[size]; measured {
				fmt.Fprintf(&out, " "+r.format, value)
			}
			out.WriteString(" |")
		}
		fmt.Fprintf(&out, " %s |\n", r.requirement())
	}
	return out.String()
}

// check reports the figures that miss their targets.
func (t *table) check() error {
	var missed []error
	for _, r := range t.rows {
		for _, size := range t.sizes {
			if value, measured := r.values[size]; measured && !r.want.met(value) {
				missed = append(missed, fmt.Errorf("%s: %s: got %.4g, want %s", humanize.Bytes(uint64(size)), r.name, value, r.requirement()))
			}
		}
	}
	return errors.Join(missed...)
}
