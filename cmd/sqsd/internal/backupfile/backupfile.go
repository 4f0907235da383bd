// Package backupfile reads backups as people save them: compressed with gzip or not, in any editor's encoding and with any line ends.
// It also provides the files and locks of a directory of incremental backups.
package backupfile

import (
	"bufio"
	"bytes"
	"io"

	"github.com/klauspost/compress/gzip"

	"sqsd/cmd/internal/text"
	"sqsd/node/backup"
)

// Read is [backup.Read] for a file.
func Read(file io.Reader, v backup.Visitor) (backup.Summary, error) {
	lines, err := Unpack(file)
	if err != nil {
		return backup.Summary{}, err
	}
	return backup.Read(lines, v)
}

// Unpack returns the lines of a backup file as they were written.
func Unpack(file io.Reader) (io.Reader, error) {
	r := bufio.NewReaderSize(file, 64<<10)
	if head, _ := r.Peek(2); string(head) != "\x1f\x8b" {
		return lineEnds{text.NewReader(r)}, nil
	}

	packed, err := gzip.NewReader(r)
	if err != nil {
		return nil, err
	}
	return lineEnds{text.NewReader(packed)}, nil
}

// lineEnds turns each carriage return into a line feed. JSON strings contain none, and the reader ignores empty lines.
type lineEnds struct{ io.Reader }

func (l lineEnds) Read(p []byte) (int, error) {
	n, err := l.Reader.Read(p)
	for rest := p[:n]; ; {
		at := bytes.IndexByte(rest, '\r')
		if at < 0 {
			return n, err
		}
		rest[at] = '\n'
		rest = rest[at+1:]
	}
}
