package backup

import (
	"bufio"
	"errors"
	"io"

	"github.com/go-json-experiment/json"

	"sqsd/node/queue"
)

// A node that makes an archive gets the lines of other nodes' shards ready to be written. They come in three sections: queues, messages in
// them, and messages on their way. Before the second one it says what the other node must know of all other shards.

// section is the line behind a section.
type section struct {
	Arrivals []queue.ShardSummary `json:"arrivals,omitempty"` // of queues
	Lines    int                  `json:"lines"`
}

// sectionBegins is how the line begins. No line of an archive does.
const sectionBegins = `{"part":`

// remote is a part whose shards are at another node.
type remote struct {
	in  *bufio.Reader
	out io.WriteCloser
}

// Remote returns the part that another node streams with [Send].
func Remote(in io.Reader, out io.WriteCloser) Part {
	return &remote{bufio.NewReaderSize(in, 64<<10), out}
}

func (p *remote) queues(w *writer) []queue.ShardSummary {
	s := p.copy(w)
	w.end.Queues += s.Lines
	return s.Arrivals
}

func (p *remote) messages(w *writer, elsewhere []queue.ShardSummary) {
	if w.err == nil {
		w.fail(json.MarshalWrite(p.out, elsewhere))
		w.fail(p.out.Close())
	}
	w.end.Messages += p.copy(w).Lines
}

func (p *remote) moving(w *writer) { w.end.Messages += p.copy(w).Lines }

// copy copies a section.
func (p *remote) copy(w *writer) section {
	for w.err == nil {
		begins, err := p.in.Peek(len(sectionBegins))
		if string(begins) == sectionBegins {
			text, err := p.in.ReadBytes('\n')
			l := line{Part: &section{}}
			if err == nil {
				err = json.Unmarshal(text, &l)
			}
			w.fail(brokenOff(err))
			return *l.Part
		}
		if err == nil {
			err = copyLine(&w.out, p.in)
		}
		w.fail(brokenOff(err))
	}
	return section{}
}

// copyLine copies a line of any length.
func copyLine(out io.Writer, in *bufio.Reader) error {
	for {
		piece, err := in.ReadSlice('\n')
		if _, failed := out.Write(piece); failed != nil {
			return failed
		}
		if !errors.Is(err, bufio.ErrBufferFull) {
			return err
		}
	}
}

// brokenOff is the error of a reader that should have had more.
func brokenOff(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// Send streams the content of some shards to the node that writes the backup. in carries that node's reply, which is empty if it wants no
// messages.
func Send(out io.Writer, in io.Reader, all []*queue.Machine) error {
	w, p := &writer{}, &local{all: all}
	w.out.Reset(out)
	end := func(s section) {
		w.line(line{Part: &s})
		w.flush()
	}
	arrivals := p.queues(w)
	end(section{arrivals, w.end.Queues})
	var elsewhere []queue.ShardSummary
	if err := json.UnmarshalRead(in, &elsewhere); errors.Is(err, io.EOF) {
		return w.err
	} else if err != nil {
		return err
	}
	p.messages(w, elsewhere)
	end(section{Lines: w.end.Messages})
	before := w.end.Messages
	p.moving(w)
	end(section{Lines: w.end.Messages - before})
	return w.err
}
