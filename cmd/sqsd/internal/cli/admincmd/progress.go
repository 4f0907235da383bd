package admincmd

import (
	"fmt"
	"io"
	"time"

	"github.com/dustin/go-humanize"

	"sqsd/cmd/internal/system"
)

// progress reports the number of bytes written to it. On a terminal it updates one line; elsewhere, as in a log, it adds one periodically.
type progress struct {
	out      io.Writer
	terminal bool
	verb     string // what happened to the bytes
	bytes    uint64
	shown    time.Time
}

const terminalInterval, logInterval = 200 * time.Millisecond, 5 * time.Second

func newProgress(out io.Writer, verb string) *progress {
	return &progress{out: out, terminal: system.IsTerminal(out), verb: verb, shown: time.Now()}
}

func (p *progress) Write(b []byte) (int, error) {
	p.bytes += uint64(len(b))

	interval := logInterval
	format := "%s %s\n"
	if p.terminal {
		interval = terminalInterval
		format = "\r%s %s\x1b[K"
	}
	if time.Since(p.shown) > interval {
		p.shown = time.Now()
		fmt.Fprintf(p.out, format, p.verb, humanize.IBytes(p.bytes))
	}
	return len(b), nil
}

// end clears the line.
func (p *progress) end() {
	if p.terminal {
		fmt.Fprint(p.out, "\r\x1b[K")
	}
}
