package runner

import (
	"fmt"
	"os"
	"strings"
	"time"
)

// Progress is a status line. It is overwritten in place on a terminal, and printed periodically otherwise.
type Progress struct {
	out      *os.File
	terminal bool
	next     time.Time
	width    int // the length of the line on the terminal
}

// NewProgress returns a progress line on out.
func NewProgress(out *os.File) Progress {
	info, err := out.Stat()
	return Progress{out: out, terminal: err == nil && info.Mode()&os.ModeCharDevice != 0}
}

// Show replaces the line, subject to a rate limit.
func (p *Progress) Show(format string, args ...any) {
	now := time.Now()
	if now.Before(p.next) {
		return
	}

	line := fmt.Sprintf(format, args...)
	if !p.terminal {
		p.next = now.Add(15 * time.Second)
		fmt.Fprintln(p.out, line)
		return
	}

	p.next = now.Add(200 * time.Millisecond)
	fmt.Fprintf(p.out, "\r%s%s", line, strings.Repeat(" ", max(0, p.width-len(line))))
	p.width = len(line)
}

// Clear erases the line, so that other output can take its place.
func (p *Progress) Clear() {
	if p.width > 0 {
		fmt.Fprintf(p.out, "\r%*s\r", p.width, "")
		p.width = 0
		p.next = time.Time{}
	}
}

// End keeps the current line and starts a new one.
func (p *Progress) End() {
	if p.width > 0 {
		fmt.Fprintln(p.out)
		p.width = 0
	}
	p.next = time.Time{}
}
