package logbuffer

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"sync"
	"time"
)

const (
	// streamBytes limits each stream to about 10,000 lines.
	streamBytes = 2 << 20
	// lineOverhead is the memory that a queued line needs besides its text.
	lineOverhead = 64
	// flushTimeout limits each of the two waits in Flush, and lastBytes is what a stream keeps for the second one.
	flushTimeout = time.Second
	lastBytes    = 32 << 10
	// noticeInterval keeps the notices of dropped lines from taking up a slow reader's time.
	noticeInterval = time.Second
)

// Buffer is a bounded queue of lines in front of an output. It is safe for concurrent use, and only Flush waits for the output.
type Buffer struct {
	// Logger writes the server log, and Audit the audit log.
	Logger, Audit *slog.Logger

	log, audit *stream
	direct     slog.Handler // bypasses the queue; only drain uses it, and the next two fields
	noticed    Dropped
	noticedAt  time.Time

	mu        sync.Mutex // never held during a write
	streams   []*stream
	sequence  uint64
	droppedAt time.Time
	drained   chan struct{} // closed when drain returns; nil while it does not run
}

// stream is a share of a buffer with its own limit. Each call of Write is one line.
type stream struct {
	buffer  *Buffer
	out     io.Writer
	lines   []line
	bytes   int
	dropped uint64
}

type line struct {
	sequence uint64
	text     []byte
}

// New returns a buffer for out. newLogger sets the format and level of its loggers.
func New(out io.Writer, newLogger func(io.Writer) *slog.Logger) *Buffer {
	b := &Buffer{direct: newLogger(out).Handler()}
	b.log, b.audit = b.newStream(out), b.newStream(out)
	b.Logger, b.Audit = newLogger(b.log), newLogger(b.audit)
	return b
}

// Write adds plain text to the server log. It never fails.
func (b *Buffer) Write(text []byte) (int, error) { return b.log.Write(text) }

// Writer returns a writer to another output, whose text stays in order with the log.
func (b *Buffer) Writer(out io.Writer) io.Writer { return b.newStream(out) }

func (b *Buffer) newStream(out io.Writer) *stream {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := &stream{buffer: b, out: out}
	b.streams = append(b.streams, s)
	return s
}

// Dropped counts the lines that did not fit into a buffer, or that its output rejected.
type Dropped struct {
	Lines, AuditLines uint64
	At                time.Time // of the latest drop
}

// Dropped returns the counts since the start.
func (b *Buffer) Dropped() Dropped {
	b.mu.Lock()
	defer b.mu.Unlock()
	return Dropped{b.log.dropped, b.audit.dropped, b.droppedAt}
}

// Flush waits until the queued lines are written, for at most two seconds. If the reader is too slow for all of them, it gets the last
// ones, which say why the process exits.
func (b *Buffer) Flush() {
	if b.awaitDrained() {
		return
	}

	b.mu.Lock()
	for _, s := range b.streams {
		s.trim(lastBytes)
	}
	b.mu.Unlock()
	b.awaitDrained()
}

func (b *Buffer) awaitDrained() bool {
	b.mu.Lock()
	drained := b.drained
	b.mu.Unlock()

	if drained == nil {
		return true
	}
	select {
	case <-drained:
		return true
	case <-time.After(flushTimeout):
		return false
	}
}

func (s *stream) Write(text []byte) (int, error) {
	b := s.buffer
	text = bytes.Clone(text)
	b.mu.Lock()
	defer b.mu.Unlock()

	b.sequence++
	s.lines = append(s.lines, line{b.sequence, text})
	s.bytes += len(text) + lineOverhead
	s.trim(streamBytes)

	if b.drained == nil {
		b.drained = make(chan struct{})
		go b.drain()
	}
	return len(text), nil
}

// trim drops the oldest lines that exceed a limit, but never the newest one. Its caller holds the lock, as do those of pop and countDrop.
func (s *stream) trim(limit int) {
	for s.bytes > limit && len(s.lines) > 1 {
		s.pop()
		s.countDrop()
	}
}

func (s *stream) pop() []byte {
	text := s.lines[0].text
	s.lines[0] = line{}
	s.lines = s.lines[1:]
	s.bytes -= len(text) + lineOverhead
	return text
}

func (s *stream) countDrop() {
	s.dropped++
	s.buffer.droppedAt = time.Now()
}

// drain writes lines until none is left.
func (b *Buffer) drain() {
	for {
		s, text, isLast := b.take()
		if s == nil {
			return
		}

		if isLast || time.Since(b.noticedAt) >= noticeInterval {
			b.noticeDrops()
		}
		if _, err := s.out.Write(text); err != nil {
			b.mu.Lock()
			s.countDrop()
			b.mu.Unlock()
		}
	}
}

// take removes the oldest line. If there is none, it returns a nil stream, and the caller must stop draining.
func (b *Buffer) take() (oldest *stream, text []byte, isLast bool) {
	b.mu.Lock()
	defer b.mu.Unlock()

	queued := 0
	for _, s := range b.streams {
		queued += len(s.lines)
		if len(s.lines) > 0 && (oldest == nil || s.lines[0].sequence < oldest.lines[0].sequence) {
			oldest = s
		}
	}

	if oldest == nil {
		close(b.drained)
		b.drained = nil
		return nil, nil, false
	}
	return oldest, oldest.pop(), queued == 1
}

// noticeDrops logs the drops since the last notice that the output has accepted, whatever the log level.
func (b *Buffer) noticeDrops() {
	all := b.Dropped()
	lines := all.Lines - b.noticed.Lines
	auditLines := all.AuditLines - b.noticed.AuditLines
	if lines+auditLines == 0 {
		return
	}

	notice := slog.NewRecord(time.Now(), slog.LevelWarn, "dropped log lines because standard error was blocked or failed", 0)
	notice.Add("lines", lines, "audit_lines", auditLines)
	if b.direct.Handle(context.Background(), notice) == nil {
		b.noticed = all
		b.noticedAt = time.Now()
	}
}
