package seglog

import (
	"slices"

	"sqsd/node/codec"
)

// The state store leaves large bodies in the log's files, by hard links (package bodies), and identifies a segment by its salt. The log may
// delete its own name of a linked file at any time, but must never overwrite the file. Three rules extend that beyond the process:
//
//  1. A frame of codec.FormatLinkedBodies is durable before the first link, and all later frames have that format. Earlier releases, which
//     would reuse the files, reject such a log.
//  2. A log with that format reuses none of the files that it finds at its start.
//  3. It does not link them either. In a copy of the data directory, an existing link is a separate file, which lacks the later frames.

// Linker receives links. The log calls it on its own goroutines, and it must not call into the log.
type Linker interface {
	// LinkPath returns the second name for a segment's file.
	LinkPath(salt uint64) string
	// Linked is called once that name exists, before the frame that caused the link is acknowledged.
	Linked(salt uint64)
	// Dropped is called when the log drops a linked segment.
	Dropped()
}

// linkState is what the log knows about a second name of a segment's file.
type linkState uint8

const (
	neverLinked linkState = iota
	linked
	unlinked      // the link has failed, or was removed
	perhapsLinked // by an earlier process
)

func (s *segment) mayBeLinked() bool { return s.link == linked || s.link == perhapsLinked }

// SetLinker must precede RequestLinks. Even without a request, the linker learns when the log drops what an earlier process has linked.
func (l *Log) SetLinker(to Linker) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.linker = to
}

// RequestLinks asks for links to the head and its successor. The writer makes them, because a link may wait for the disk.
func (l *Log) RequestLinks() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.format = codec.FormatLinkedBodies
	l.linkThrough = l.head().number + 1
}

// link links the segment of a durable frame, if that was requested. A file system that cannot link is no failure of the log.
func (l *Log) link(c *commit) {
	s := c.segment
	l.mu.Lock()
	linker := l.linker
	isDue := s.link == neverLinked && s.number <= l.linkThrough && c.format >= codec.FormatLinkedBodies
	if isDue {
		s.link = linked
	}
	l.mu.Unlock()

	switch {
	case !isDue:
	case l.opts.FS.Link(l.path(s), linker.LinkPath(s.salt)) == nil:
		linker.Linked(s.salt)
	default:
		l.Unlinked(s.salt)
	}
}

// Unlinked tells the log that the second name of a segment's file has been removed.
func (l *Log) Unlinked(salt uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.segments {
		if s.salt == salt && s.link == linked {
			s.link = unlinked
		}
	}
}

// Place is where a value is stored.
type Place struct {
	Salt           uint64
	Offset, Length int
}

// Find returns the place of a key's value, if that is durable.
func (l *Log) Find(key []byte) (p Place, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	at, exists := l.index.get(string(key))
	if l.err != nil || !exists || at.segment.durable < int(at.offset+at.length) {
		return p, false
	}
	return Place{at.segment.salt, int(at.offset), int(at.length)}, true
}

// Salts identifies the log's segments. The last one is the head.
func (l *Log) Salts() (salts []uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.segments {
		salts = append(salts, s.salt)
	}
	return salts
}

// assumeLinks applies rules 2 and 3 to a recovered log.
func (l *Log) assumeLinks() {
	if l.format < codec.FormatLinkedBodies {
		return
	}
	for _, s := range slices.Concat(l.segments, l.spares) {
		s.link = perhapsLinked
	}
}
