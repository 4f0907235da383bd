// Package backupfile reads backup files, which may be compressed with gzip. It also provides the files and locks of a directory of
// incremental backups.
package backupfile

import (
	"bufio"
	"io"

	"github.com/klauspost/compress/gzip"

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

// ReadHeader is [backup.ReadHeader] for a file.
func ReadHeader(file io.Reader) (backup.Header, error) {
	lines, err := Unpack(file)
	if err != nil {
		return backup.Header{}, err
	}
	return backup.ReadHeader(lines)
}

// Unpack decompresses a backup file if it is compressed.
func Unpack(file io.Reader) (io.Reader, error) {
	r := bufio.NewReaderSize(file, 64<<10)
	if head, _ := r.Peek(2); string(head) != "\x1f\x8b" {
		return r, nil
	}
	return gzip.NewReader(r)
}
