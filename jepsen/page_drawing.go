package jepsen

import (
	"fmt"
	"slices"
	"time"
)

// The page's timeline has a lane for each kind of fault, one for the waves and one for the load. Sizes are in pixels.
const (
	secondWidth = 4
	laneLeft    = 90
	laneHeight  = 22
	loadHeight  = 80
	laneTop     = 20
)

// lane is a row of the drawing.
type lane struct {
	Name string
	Bars []bar
	Y    int
}

// TextY returns the vertical position of the label.
func (l lane) TextY() int { return l.Y + 15 }

// bar shows an interval or a count.
type bar struct {
	Class, Text         string
	X, Y, Width, Height int
}

func place(t time.Duration) int { return laneLeft + int(t*secondWidth/time.Second) }

func newBar(class string, from, to time.Duration, text string) bar {
	return bar{Class: class, Text: text, X: place(from), Width: max(2, place(to)-place(from)), Height: laneHeight - 6}
}

// Lanes returns the rows, from top to bottom.
func (p *Page) Lanes() (lanes []lane) {
	for _, f := range p.Faults {
		i := slices.IndexFunc(lanes, func(l lane) bool { return l.Name == f.Kind })
		if i < 0 {
			i = len(lanes)
			lanes = append(lanes, lane{Name: f.Kind})
		}
		lanes[i].Bars = append(lanes[i].Bars, newBar("fault", f.From, f.To, f.What))
	}

	lanes = append(lanes, lane{Name: "waves", Bars: p.waves})
	for i := range lanes {
		lanes[i].Y = laneTop + i*laneHeight
		lanes[i].Bars = slices.Clone(lanes[i].Bars)
		for j := range lanes[i].Bars {
			lanes[i].Bars[j].Y = lanes[i].Y + 3
		}
	}
	return append(lanes, p.load(laneTop+len(lanes)*laneHeight))
}

// load returns the lane of completed calls per second.
func (p *Page) load(y int) lane {
	l := lane{Name: "calls", Y: y}
	most := 1
	for _, c := range p.counts {
		most = max(most, c.answered+c.failed)
	}

	for i, c := range p.counts {
		text := fmt.Sprintf("second %d: %d succeeded, %d failed", i, c.answered, c.failed)
		answered, failed := c.answered*loadHeight/most, c.failed*loadHeight/most
		x := place(time.Duration(i) * time.Second)
		bottom := y + loadHeight
		l.Bars = append(l.Bars, bar{"ok", text, x, bottom - answered, secondWidth, answered},
			bar{"failed", text, x, bottom - answered - failed, secondWidth, failed})
	}
	return l
}

// Height returns the height of the drawing.
func (p *Page) Height() int {
	lanes := p.Lanes()
	return lanes[len(lanes)-1].Y + loadHeight + 4
}

// Width returns the width of the drawing.
func (p *Page) Width() int { return place(time.Duration(len(p.counts)+10) * time.Second) }

// tick is a mark on the time axis.
type tick struct {
	X    int
	Text string
}

// Ticks returns a tick for every 30 seconds.
func (p *Page) Ticks() (all []tick) {
	for t := time.Duration(0); t < time.Duration(len(p.counts))*time.Second; t += 30 * time.Second {
		all = append(all, tick{place(t), t.String()})
	}
	return all
}

// Rate returns the successful calls per second.
func (p *Page) Rate() int { return p.Succeeded / max(1, int(p.Lasted/time.Second)) }
