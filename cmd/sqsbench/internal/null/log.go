package null

import (
	"encoding/binary"
	"hash/crc32"
	"io"
	"net"
	"os"
	"sync"

	"sqsd/wire"
)

// file is what a Log needs of an [os.File].
type file interface {
	io.WriteCloser
	// Sync returns once everything written is on stable storage.
	Sync() error
}

// Log appends records to one growing file and syncs them by group commit. Its methods may be called from many goroutines.
type Log struct {
	writing chan struct{} // a lock that the current writer holds; it guards the next three fields
	file    file
	failed  error
	spare   []byte // the previous batch's buffer, for reuse

	mu   sync.Mutex
	next *batch // collects records while the previous batch is written
}

// batch holds the records of one group commit.
type batch struct {
	records []byte
	synced  chan struct{} // closed once err holds the result
	err     error
}

// OpenLog creates the file, or empties it. Followers keep copies: see [Follow].
func OpenLog(path string, followers ...net.Conn) (*Log, error) {
	f, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	if len(followers) == 0 {
		return newLog(f), nil
	}
	return newLog(newReplicated(f, followers)), nil
}

func newLog(f file) *Log { return &Log{writing: make(chan struct{}, 1), file: f, next: newBatch(nil)} }

func newBatch(spare []byte) *batch { return &batch{records: spare[:0], synced: make(chan struct{})} }

// Append returns once messages, or their deletions, which have no bodies, are on stable storage. After a failure all later calls fail as
// well.
func (l *Log) Append(messages ...wire.Message) error {
	l.mu.Lock()
	b := l.next
	first := len(b.records) == 0
	for _, m := range messages {
		b.records = appendRecord(b.records, m.MessageID, m.Body)
	}
	l.mu.Unlock()

	if first { // the first caller writes the whole batch
		l.write(b)
	}
	<-b.synced
	return b.err
}

func (l *Log) write(b *batch) {
	l.writing <- struct{}{}
	defer func() { <-l.writing }()

	l.mu.Lock()
	l.next = newBatch(l.spare)
	l.mu.Unlock()

	if l.failed == nil {
		_, l.failed = l.file.Write(b.records)
	}
	if l.failed == nil {
		l.failed = l.file.Sync()
	}

	b.err = l.failed
	l.spare = b.records
	close(b.synced)
}

// Close closes the file.
func (l *Log) Close() error {
	l.writing <- struct{}{}
	defer func() { <-l.writing }()
	return l.file.Close()
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// appendRecord appends a length, a checksum, the id and the body.
func appendRecord(b []byte, id, body string) []byte {
	at := len(b)
	b = append(b, 0, 0, 0, 0, 0, 0, 0, 0)
	b = append(append(append(b, id...), 0), body...)
	content := b[at+8:]
	binary.LittleEndian.PutUint32(b[at:], uint32(len(content)))
	binary.LittleEndian.PutUint32(b[at+4:], crc32.Checksum(content, castagnoli))
	return b
}
