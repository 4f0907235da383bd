package backup

import (
	"bufio"
	"cmp"
	"errors"
	"io"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"sqsd/node/backup/internal/delta"
	"sqsd/node/queue"
)

// The node that writes a backup receives encoded records for remote shards, in three sections: queues, stored messages, and messages in
// transfer between shards. Before the second section, it sends the remote node a summary of all other shards,
// followed by the base of an incremental backup.

// section is the record that ends a section.
type section struct {
	Arrivals []queue.ShardSummary `json:"arrivals,omitempty"` // set only in the first section
	Lines    int                  `json:"lines"`              // number of queues or messages in the section
	// Increments is the format of increments that the node can write.
	Increments int `json:"increments,omitzero"`
	// Sources, in the second section, describes the start of the third.
	Sources []queue.TransferSource `json:"sources,omitempty"`
}

// sectionPrefix starts every section record, and no record of the backup itself.
const sectionPrefix = `{"part":`

// remote is a part whose shards are on another node.
type remote struct {
	in         *bufio.Reader
	out        io.WriteCloser
	increments int // see section.Increments
}

// Remote returns the part that another node streams with [Send].
func Remote(in io.Reader, out io.WriteCloser) Part {
	return &remote{in: bufio.NewReaderSize(in, 64<<10), out: out}
}

func (p *remote) queues(w *writer) []queue.ShardSummary {
	s := p.copy(w)
	w.end.Queues += s.Lines
	p.increments = s.Increments
	return s.Arrivals
}

func (p *remote) messages(w *writer, otherShards []queue.ShardSummary) []queue.TransferSource {
	if w.err == nil {
		w.fail(json.MarshalWrite(p.out, otherShards))
		if w.base != nil && p.increments >= w.base.Format {
			w.fail(json.MarshalWrite(p.out, w.base, json.Deterministic(true)))
		}
		w.fail(p.out.Close())
	}

	s := p.copy(w)
	w.end.Messages += s.Lines
	return s.Sources
}

// nextMoving leaves the count to inTransfer, which reads the end of the section.
func (p *remote) nextMoving(w *writer, n int) {
	for ; n > 0 && w.err == nil; n-- {
		w.fail(noEOF(copyLine(&w.out, p.in)))
	}
}

func (p *remote) inTransfer(w *writer) { w.end.Messages += p.copy(w).Lines }

// copy streams one section's records to w, and returns the record that ends it.
func (p *remote) copy(w *writer) section {
	for w.err == nil {
		prefix, err := p.in.Peek(len(sectionPrefix))
		if string(prefix) == sectionPrefix {
			text, err := p.in.ReadBytes('\n')
			var l line
			if err == nil {
				err = json.Unmarshal(text, &l)
			}
			if err != nil || l.Part == nil {
				w.fail(cmp.Or(noEOF(err), errors.New("another node has sent an invalid section of the backup")))
				break
			}
			return *l.Part
		}

		if err == nil {
			err = copyLine(&w.out, p.in)
		}
		w.fail(noEOF(err))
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

// noEOF turns a premature EOF into io.ErrUnexpectedEOF.
func noEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// SendPart streams the content of the given shards to the node that writes the backup. in carries that node's reply, which is empty for
// a backup without messages. Of the options, only Leads and AuthorizeCopy apply.
func SendPart(out io.Writer, in io.Reader, all []*queue.Machine, o Options) error {
	w := &writer{leads: o.Leads, authorize: o.AuthorizeCopy}
	p := &local{all: all}
	w.out.Reset(out)
	end := func(s section) {
		w.line(line{Part: &s})
		w.flush()
	}

	// The first section: the queues.
	arrivals := p.queues(w)
	end(section{Arrivals: arrivals, Lines: w.end.Queues, Increments: delta.Format})

	// The reply: the summaries of the other shards, and optionally a base.
	var otherShards []queue.ShardSummary
	reply := jsontext.NewDecoder(in)
	if err := json.UnmarshalDecode(reply, &otherShards); errors.Is(err, io.EOF) {
		return w.err
	} else if err != nil {
		return err
	}

	if reply.PeekKind() == '{' {
		w.fail(json.UnmarshalDecode(reply, &w.base))
	}
	if _, err := reply.ReadToken(); w.err != nil || !errors.Is(err, io.EOF) {
		return cmp.Or(w.err, err, errors.New("unexpected data after the backup request"))
	}

	// The second section: the stored messages.
	sources := p.messages(w, otherShards)
	end(section{Lines: w.end.Messages, Sources: sources})

	// The third section: the messages in transfer.
	before := w.end.Messages
	p.inTransfer(w)
	end(section{Lines: w.end.Messages - before})
	return w.err
}
