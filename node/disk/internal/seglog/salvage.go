package seglog

import (
	"errors"
	"slices"

	"sqsd/node/codec"
	"sqsd/node/disk/internal/fsutil"
)

// salvage opens a log in mode Salvage.
func salvage(o Options) (*Log, error) {
	o.Mode = ReadOnly
	l, corruption := Open(o)
	if corruption == nil || errors.Is(corruption, codec.ErrNewerFormat) {
		return l, corruption
	}

	l = newLog(o)
	l.skipped = corruption
	if err := l.listFiles(); err != nil {
		return nil, fsutil.Classify(err)
	}

	first, m := l.newestManifest()
	for _, listed := range m {
		if s := l.adopt(listed.segmentID); s != nil {
			_ = l.indexLive(s, listed, l.readRest(s)) // Skipped reports only the first corruption
		}
	}

	for _, s := range slices.Clone(l.spares) {
		if s.number >= first {
			replayRest(&l.index, l.adopt(s.segmentID), l.readRest(s))
		}
	}
	return l, nil
}

// Skipped returns the first corruption that mode Salvage has found, or nil if the log is complete.
func (l *Log) Skipped() error { return l.skipped }

// newestManifest returns the newest valid manifest and the number of its segment, or zero values if there is none.
func (l *Log) newestManifest() (uint64, manifest) {
	for _, s := range slices.Backward(l.spares) {
		if f, ok := parseFrame(l.readRest(s), 0, s.salt); ok {
			var m manifest
			if encoded, _, err := f.split(); err == nil && codec.Read(encoded, &m) == nil {
				return s.number, m
			}
		}
	}
	return 0, nil
}

// readRest reads a segment's file block by block, so that a bad sector does not hide the rest.
func (l *Log) readRest(s *segment) []byte {
	if s.file == nil && l.openFile(s, false) != nil {
		return nil
	}

	content := make([]byte, s.fileSize)
	for at := 0; at < len(content); at += blockBytes {
		_, _ = s.file.ReadAt(content[at:min(at+blockBytes, len(content))], int64(at)) // the frames of a failed block fail their checksums
	}
	return content
}

// replayRest applies all valid frames of a segment.
func replayRest(x *index, s *segment, content []byte) {
	for offset, more := 0, true; more; {
		f, ok := parseFrame(content, offset, s.salt)
		if !ok {
			offset, more = findFrame(content, offset, s.salt)
			continue
		}

		offset = f.end()
		more = !f.sealed
		s.end = f.end()
		s.durable = f.end()
		_ = f.each(func(op operation) { x.apply(s, op) }) // the rest of a malformed frame is lost
	}
}
