package console

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// The size of a chart's coordinate system, which the page scales. The left edge is the oldest sample that a trend can hold.
const (
	chartWidth  = trendSamples - 1
	chartHeight = 100
)

// chart is a set of lines on one time axis, with a text description for screen readers.
type chart struct {
	Title string
	Top   string // the label of the upper edge
	Lines []line
}

// line is one series of a chart.
type line struct {
	Name       string
	Now, Range string
	Path       string // SVG path data
}

// values are the data points of a line, oldest first.
type values struct {
	name string
	of   []float64
}

// newChart draws lines on a common scale.
func newChart(title string, write func(float64) string, all ...values) chart {
	top := 1.0
	for _, v := range all {
		for _, n := range v.of {
			top = max(top, ceiling(n))
		}
	}

	c := chart{Title: title, Top: write(top)}
	for _, v := range all {
		l := line{Name: v.name, Path: path(v.of, top), Now: write(0), Range: write(0)}
		if n := len(v.of); n > 0 {
			l.Now = write(v.of[n-1])
			l.Range = write(slices.Min(v.of)) + " to " + write(slices.Max(v.of))
		}
		c.Lines = append(c.Lines, l)
	}
	return c
}

// ceiling rounds up to 1, 2 or 5 times a power of ten.
func ceiling(n float64) float64 {
	if n <= 0 {
		return 0
	}
	unit := math.Pow(10, math.Floor(math.Log10(n)))
	for _, step := range []float64{1, 2, 5} {
		if n <= step*unit {
			return step * unit
		}
	}
	return 10 * unit
}

// path returns an SVG path with the latest value at the right edge. It omits the inner points of a run of equal values.
func path(of []float64, top float64) string {
	var b strings.Builder
	for i, n := range of {
		if i > 0 && i+1 < len(of) && of[i-1] == n && of[i+1] == n {
			continue
		}

		command := byte('L')
		if i == 0 {
			command = 'M'
		}
		fmt.Fprintf(&b, "%c%d %.4g", command, chartWidth-(len(of)-1-i), chartHeight*(1-n/top))
	}
	return b.String()
}
