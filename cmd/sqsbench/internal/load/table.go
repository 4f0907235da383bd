package load

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"
)

// TableHead begins a table of comparisons in Markdown.
const TableHead = "| nodes | workload | messages/s | p50 / p99 ms | CPU µs | memory | written / allocated | baseline | ratio |\n" +
	"|---:|---|---:|---:|---:|---:|---:|---|---:|\n"

// Row formats the comparison as a line of that table.
func (c *Comparison) Row(nodes int, load string) string {
	this, that := c.This.cells(), c.That.cells()
	if s := &c.This; s.SlowestRate != nil && s.MessagesPerSecond > 0 {
		this[0] += fmt.Sprintf(" (slowest 10 s: %s)", rounded(*s.SlowestRate))
		this[1] += fmt.Sprintf(" (p99.9: %.2f)", s.P999/1000)
	}

	other := c.Against
	for i, unit := range []string{"/s", " ms", " µs"} {
		if that[i] != "" {
			other += ", " + that[i] + unit
		}
	}

	ratio := fmt.Sprintf("**%.2f** (%.2f – %.2f)", Median(c.Ratios), slices.Min(c.Ratios), slices.Max(c.Ratios))
	if faults := c.This.Faults + c.That.Faults; faults > 0 {
		ratio += fmt.Sprintf(", %d faults", faults)
	}
	return fmt.Sprintf("| %d | %s | %s | %s | %s |\n", nodes, load, strings.Join(this[:], " | "), other, ratio)
}

// cells are messages per second, latencies, CPU time, memory and bytes per byte of payload, each empty if unknown.
func (s *Summary) cells() (cells [5]string) {
	if s.MessagesPerSecond > 0 {
		cells[0] = rounded(s.MessagesPerSecond)
	}
	if s.P50 > 0 {
		cells[1] = fmt.Sprintf("%.2f / %.2f", s.P50/1000, s.P99/1000)
	}
	if s.ServerCPU > 0 && s.MessagesPerSecond > 0 { // meaningless at a low message rate
		cells[2] = fmt.Sprintf("%.0f", s.ServerCPU)
	}
	if s.ServerMemory > 0 {
		cells[3] = fmt.Sprintf("%d MB", s.ServerMemory/1e6)
	}
	if s.Allocated > 0 && s.MessagesPerSecond > 0 {
		cells[4] = fmt.Sprintf("%.1f / %.1f", s.Written, s.Allocated)
	}
	return cells
}

// rounded rounds to three significant digits, the precision of such a measurement.
func rounded(rate float64) string {
	n, err := strconv.ParseFloat(strconv.FormatFloat(rate, 'e', 2, 64), 64)
	if err != nil {
		panic(err) // the number was just formatted
	}
	return humanize.Comma(int64(n))
}
