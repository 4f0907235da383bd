package seglog

import "slices"

// A log that is retained for an absent member can have thousands of segments, which must not use up the process's file descriptors.

// closeOldFiles applies closeIfOld to all segments. Only the writer calls it, so none of them becomes a spare meanwhile.
func (l *Log) closeOldFiles(head *segment) {
	l.mu.Lock()
	all := slices.Clone(l.segments)
	l.mu.Unlock()

	for _, s := range all {
		l.closeIfOld(s, head)
	}
}

// closeIfOld closes the file of a segment beyond Options.MaxOpenFiles, unless it is being read: the writer must not wait.
func (l *Log) closeIfOld(s, head *segment) {
	if l.opts.MaxOpenFiles == 0 || s.number+uint64(l.opts.MaxOpenFiles) > head.number || !s.reading.TryLock() {
		return
	}

	defer s.reading.Unlock()
	_ = s.closeFile() // its content is durable
	s.file = nil
}

func (l *Log) readAt(s *segment, buf []byte, offset int64) (n int, err error) {
	s.reading.RLock()
	defer s.reading.RUnlock()

	file := s.file
	if file == nil {
		if file, err = l.opts.FS.Open(l.path(s)); err != nil {
			return 0, err
		}
		defer file.Close()
	}
	return file.ReadAt(buf, offset)
}
