package console

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// Charts are drawn into a field of this size, which the page stretches. A chart begins where the oldest sample that there may be stands.
const (
	chartWidth  = trendSamples - 1
	chartHeight = 100
)

// chart is some lines over the same time. It says in words what it shows, for those who do not see it.
type chart struct {
	Title string
	Top   string // what stands at the upper edge
	Lines []line
}

// line is one of them.
type line struct {
	Name       string
	Now, Range string
	Path       string // of an SVG
}

// values are what a line shows, the latest last.
type values struct {
	name string
	of   []float64
}

// newChart draws lines to one scale.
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
			l.Now, l.Range = write(v.of[n-1]), write(slices.Min(v.of))+" to "+write(slices.Max(v.of))
		}
		c.Lines = append(c.Lines, l)
	}
	return c
}

// ceiling is the next number that is 1, 2 or 5 with zeros.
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

// path draws values so that now is at the right edge. What lies between two equal ones is left out.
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
