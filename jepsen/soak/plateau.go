//go:build linux

package main

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"
)

// The figures of a sample.
const (
	resident = iota
	liveHeap
	descriptors
	goroutines
	metricSeries
	diskUse
	files
	shardsLed // describes the load, and need not reach a plateau; it must be last
)

// figures has the name of each figure, and by how much its median may grow from the middle third of a run to the last. The counts allow
// less than one per restart of a default run. The disk may gain a few log segments, which nodes keep for reuse.
var figures = [...]struct {
	name      string
	tolerance float64
}{
	resident:     {"resident MiB", 24},
	liveHeap:     {"live heap MiB", 8},
	descriptors:  {"descriptors", 10},
	goroutines:   {"goroutines", 10},
	metricSeries: {"metric series", 40},
	diskUse:      {"disk MiB", 64},
	files:        {"files", 10},
	shardsLed:    {name: "shards led"},
}

const (
	samplesPerRun = 300
	minSamples    = 25 // of a node in a third of the run
)

type sample struct {
	node   int
	at     time.Duration // since the load began
	values [len(figures)]float64
}

// history is the samples of all nodes.
type history struct {
	length  time.Duration
	samples []sample
}

// values returns a node's samples of a figure in part i of the run's n equal parts.
func (h history) values(node, figure, i, n int) (all []float64) {
	for _, s := range h.samples {
		if s.node == node && int(s.at*time.Duration(n)/h.length) == i {
			all = append(all, s.values[figure])
		}
	}
	return all
}

func median(values []float64) float64 {
	if len(values) == 0 {
		return math.NaN()
	}
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// growth returns the change of a figure's median from the middle third to the last.
func (h history) growth(node, figure int) float64 {
	return median(h.values(node, figure, 2, 3)) - median(h.values(node, figure, 1, 3))
}

func isJudged(node, figure int) bool {
	return figure != shardsLed && (node == steadyNode || figure == diskUse || figure == files)
}

// check applies the rule of the package comment.
func (h history) check() error {
	var failures []error
	for node := 1; node <= nodes; node++ {
		if n := min(len(h.values(node, 0, 1, 3)), len(h.values(node, 0, 2, 3))); n < minSamples {
			return fmt.Errorf("node %d has %d samples in the middle or last third of the run, want at least %d", node, n, minSamples)
		}
		for figure, f := range figures {
			if growth := h.growth(node, figure); isJudged(node, figure) && growth > f.tolerance {
				failures = append(failures, fmt.Errorf("node %d: no plateau: %s grew by %.1f, want at most %v", node, f.name, growth, f.tolerance))
			}
		}
	}

	led := h.values(steadyNode, shardsLed, 0, 1)
	if idle := len(led) - len(slices.DeleteFunc(led, func(n float64) bool { return n == 0 })); idle > len(led)/10 {
		failures = append(failures, fmt.Errorf("node %d led no shard in %d of %d samples, want at most a tenth", steadyNode, idle, len(led)))
	}
	return errors.Join(failures...)
}

// periods is the number of rows for each node.
const periods = 6

// print writes a table in Markdown.
func (h history) print(w io.Writer) {
	row := func(label string, cell func(figure int) string) {
		fmt.Fprintf(w, "| %-22s |", label)
		for figure, f := range figures {
			fmt.Fprintf(w, " %*s |", len(f.name), cell(figure))
		}
		fmt.Fprintln(w)
	}
	judged := func(node, figure int, value float64) string {
		if !isJudged(node, figure) {
			return ""
		}
		return fmt.Sprintf("%+.1f", value)
	}

	row("median", func(f int) string { return figures[f].name })
	row("---", func(f int) string { return strings.Repeat("-", len(figures[f].name)-1) + ":" })
	for node := 1; node <= nodes; node++ {
		for i := range periods {
			label := fmt.Sprintf("node %d, until %v", node, (h.length * time.Duration(i+1) / periods).Round(time.Second))
			row(label, func(f int) string { return fmt.Sprintf("%.0f", median(h.values(node, f, i, periods))) })
		}
		row(fmt.Sprintf("node %d, growth", node), func(f int) string { return judged(node, f, h.growth(node, f)) })
	}

	row("tolerance", func(f int) string { return judged(steadyNode, f, figures[f].tolerance) })
}
