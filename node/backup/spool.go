package backup

import (
	"io"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"sqsd/node/queue"
)

// Spool is a [Part] for messages that are found before their queues, which must come first in a backup. [Write] reports its errors.
type Spool struct {
	out         *jsontext.Encoder
	in          io.Reader
	definitions []queue.BackupQueue
	longDelays  map[string]bool // by queue
	count       int
	err         error
}

// NewSpool returns a spool that buffers messages in out, and later reads them back from in.
func NewSpool(out io.Writer, in io.Reader) *Spool {
	return &Spool{out: jsontext.NewEncoder(out), in: in, longDelays: map[string]bool{}}
}

// AddQueue adds a queue.
func (s *Spool) AddQueue(q queue.BackupQueue) { s.definitions = append(s.definitions, q) }

// AddMessage adds a message.
func (s *Spool) AddMessage(m *queue.BackupMessage) {
	if m.IsScheduled() {
		s.longDelays[m.Queue] = true
	}
	s.count++
	if s.err == nil {
		s.err = json.MarshalEncode(s.out, m)
	}
}

func (s *Spool) queues(w *writer) []queue.ShardSummary {
	for _, q := range s.definitions {
		w.end.Queues++
		q.LongDelays = s.longDelays[q.Name]
		w.line(line{Queue: &q})
	}
	return nil
}

func (s *Spool) messages(w *writer, _ []queue.ShardSummary) []queue.TransferSource {
	w.fail(s.err)
	in := jsontext.NewDecoder(s.in)
	for left := s.count; left > 0 && w.err == nil; left-- {
		var m queue.BackupMessage
		w.fail(json.UnmarshalDecode(in, &m))
		w.message(&m)
	}
	return nil
}

func (*Spool) nextMoving(*writer, int) {}

func (*Spool) inTransfer(*writer) {}
