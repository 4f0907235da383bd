package suite

import (
	"fmt"
	"html"
	"math"
	"slices"
	"strings"

	"sqsd/cmd/sqsbench/internal/load"
)

// Positions in the chart, in pixels. Labels end where the scale begins, and values follow it.
const (
	scaleBegin, scaleEnd, chartWidth = 450, 770, 830
	lineHeight                       = 20
)

// chart draws the ratios as SVG, on a logarithmic scale: a dot for the median and a bar for the range.
func (r Results) chart() string {
	least, most := 0.5, 2.0
	for _, row := range r.Rows {
		least, most = min(least, slices.Min(row.Ratios)), max(most, slices.Max(row.Ratios))
	}
	low, high := math.Floor(math.Log2(least)), math.Ceil(math.Log2(most))
	x := func(ratio float64) float64 {
		return scaleBegin + (math.Log2(ratio)-low)/(high-low)*(scaleEnd-scaleBegin)
	}

	var rows strings.Builder
	y := 2 * lineHeight
	nodes := 0
	for _, row := range r.Rows {
		if row.Nodes != nodes {
			nodes = row.Nodes
			heading := map[int]string{1: "One node", 3: "Three nodes"}[nodes]
			fmt.Fprintf(&rows, `<text x="0" y="%d" font-weight="bold">%s</text>`+"\n", y+4, heading)
			y += lineHeight
		}

		median := load.Median(row.Ratios)
		fmt.Fprintf(&rows, `<text x="0" y="%d">%s</text><text x="%d" y="%d" text-anchor="end">%s</text>`+"\n",
			y+4, html.EscapeString(row.Load), scaleBegin-12, y+4, html.EscapeString(row.Against))
		fmt.Fprintf(&rows, `<path d="M%.0f %dH%.0f" stroke="#2f81f7" stroke-width="3" opacity=".4"/>`,
			x(slices.Min(row.Ratios)), y, x(slices.Max(row.Ratios)))
		fmt.Fprintf(&rows, `<circle cx="%.0f" cy="%d" r="5" fill="#2f81f7"/><text x="%d" y="%d">%.2f</text>`+"\n",
			x(median), y, scaleEnd+14, y+4, median)
		y += lineHeight
	}

	var scale strings.Builder
	for power := low; power <= high; power++ {
		ratio := math.Exp2(power)
		width := 1
		if ratio == 1 {
			width = 2
		}
		fmt.Fprintf(&scale, `<path d="M%.0f %dV%d" stroke="#8b949e" stroke-width="%d"/>`, x(ratio), lineHeight, y-lineHeight/2, width)
		fmt.Fprintf(&scale, `<text x="%.0f" y="14" text-anchor="middle">%v ×</text>`+"\n", x(ratio), ratio)
	}

	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="12" `+
		`fill="#768390">`+"\n%s%s</svg>\n", chartWidth, y, scale.String(), rows.String())
}
