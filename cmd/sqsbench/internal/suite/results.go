package suite

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"sqsd/cmd/sqsbench/internal/load"
)

// Results are the measurements of a run of the suite, as stored in benchmarks.json.
type Results struct {
	Date          string   `json:"date"`
	Machine       string   `json:"machine"`
	Rounds        int      `json:"rounds"`
	Seconds       float64  `json:"seconds"` // of each measurement
	WarmupSeconds float64  `json:"warmup_seconds"`
	Rows          []Result `json:"rows"`
}

// Result compares sqsd with one baseline under one workload.
type Result struct {
	Nodes int    `json:"nodes"`
	Load  string `json:"load"`
	load.Comparison
}

const resultsFile = "benchmarks.json"

// Read loads the results in a directory.
func Read(dir string) (r Results, err error) {
	file := filepath.Join(dir, resultsFile)
	text, err := os.ReadFile(file)
	if err != nil {
		return r, err
	}
	if err := json.Unmarshal(text, &r); err != nil {
		return r, fmt.Errorf("%s: %w", file, err)
	}

	for _, row := range r.Rows {
		if len(row.Ratios) == 0 || slices.Min(row.Ratios) <= 0 {
			return r, fmt.Errorf("%s: row %q has the ratios %v, want one or more positive numbers", file, row.Load, row.Ratios)
		}
	}
	return r, nil
}

// Write stores the results in a directory, with a Markdown page and a chart. With keep set, it retains the stored rows that r lacks.
func (r Results) Write(dir string, keep bool) error {
	if keep {
		old, err := Read(dir)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		r.Rows = merged(old.Rows, r.Rows, func(row Result) string { return fmt.Sprint(row.Nodes, row.Load, row.Against) })
	}

	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	page := "# Benchmarks\n\n" + r.table(r.Lines()) + "\n![Ratios](benchmarks.svg)\n\n" +
		"The columns are explained under \"Benchmark method\" in sqsd's docs/reference/performance.md.\n"

	err = os.MkdirAll(dir, 0o755)
	for name, text := range map[string]string{resultsFile: string(text) + "\n", "benchmarks.md": page, "benchmarks.svg": r.chart()} {
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644)
		}
	}
	return err
}

// Without returns the results without the comparisons with one baseline.
func (r Results) Without(baseline string) Results {
	r.Rows = slices.DeleteFunc(slices.Clone(r.Rows), func(row Result) bool { return row.Against == baseline })
	return r
}

// Lines formats the rows for a table under [load.TableHead]. Each workload shows one rate, so sqsd's figures are omitted where it is the
// baseline or a workload repeats. Only the ratio of such a pair of runs is meaningful.
func (r Results) Lines() (lines []string) {
	for i, row := range r.Rows {
		if slices.ContainsFunc(r.Rows[:i], func(o Result) bool { return o.Nodes == row.Nodes && o.Load == row.Load }) {
			row.This = load.Summary{Faults: row.This.Faults}
		}
		if isSelfBaseline(row.Against) {
			row.That = load.Summary{Faults: row.That.Faults}
		}
		lines = append(lines, row.Row(row.Nodes, row.Load))
	}
	return lines
}

func (r Results) table(lines []string) string {
	return fmt.Sprintf("%s%s\nMeasured on %s, %d rounds of %vs each: %s.\n", load.TableHead, strings.Join(lines, ""), r.Date, r.Rounds,
		r.Seconds, r.Machine)
}

// merged adds the new items to the old ones. A new item replaces, in place, the old item with the same key.
func merged[T any](old, new []T, key func(T) string) []T {
	for _, item := range new {
		if i := slices.IndexFunc(old, func(o T) bool { return key(o) == key(item) }); i >= 0 {
			old[i] = item
		} else {
			old = append(old, item)
		}
	}
	return old
}
