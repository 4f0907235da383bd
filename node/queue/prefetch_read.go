package queue

import (
	"errors"
	"fmt"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue/internal/gaps"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// Read is a piece of disk work that the machine hands to its host, so that the event loop need not wait for it. It may run on any
// goroutine, concurrently with the machine and other reads, on a snapshot of the machine's store.
type Read func(disk.Reader) error

// attributed returns a read whose errors name the queue.
func (q *queue) attributed(read Read) Read { return attributed(q.name, read) }

func attributed(queueName string, read Read) Read {
	return func(r disk.Reader) error {
		if err := read(r); err != nil {
			return fmt.Errorf("queue %s: %w", queueName, err)
		}
		return nil
	}
}

// readLimit is what remains of a scan's budget.
type readLimit struct{ records, bytes int }

// spend charges for a record, and reports whether the scan may continue.
func (l *readLimit) spend(record []byte) (more bool) {
	l.records--
	l.bytes -= len(record)
	return l.records > 0 && l.bytes > 0
}

// cacheKey reads a key, which need not exist, only to bring it into the store's caches.
func cacheKey(key []byte) Read {
	return func(r disk.Reader) error {
		_, err := getIfExists(r, key)
		return err
	}
}

func getIfExists(r disk.Reader, key []byte) ([]byte, error) {
	value, err := r.Get(key)
	if errors.Is(err, disk.ErrNotFound) {
		return nil, nil
	}
	return value, err
}

// cacheRange is like cacheKey for the first keys in [lo, hi).
func cacheRange(lo, hi []byte, limit readLimit) Read {
	return func(r disk.Reader) error {
		return r.Scan(lo, hi, func(_, value []byte) bool { return limit.spend(value) })
	}
}

// messageRange locates the messages of a queue without referring to the machine.
type messageRange struct {
	keyspace, end uint64
	class         byte
	gaps          gaps.List
}

// messagesFrom returns a range for a bounded scan that starts at or after an ordinal. It has either scheduled messages or others.
func (q *queue) messagesFrom(ordinal uint64) messageRange {
	end := q.next
	if wire.IsScheduled(ordinal) {
		end = q.scheduled.next()
	}
	return messageRange{q.keyspace, end, keys.Message, q.gapsAt(ordinal).CloneFrom(ordinal, 4*maxStep)}
}

// scan calls f with the records at or after an ordinal, until it returns false.
func (s messageRange) scan(r disk.Reader, from uint64, f func(ordinal uint64, record []byte) (more bool)) error {
	more := true
	for first, end := s.gaps.FirstBetween(from, s.end); more && first < end; first, end = s.gaps.FirstBetween(end, s.end) {
		lo, hi := keys.Numbered(nil, s.keyspace, s.class, first), keys.Numbered(nil, s.keyspace, s.class, end)
		err := r.Scan(lo, hi, func(key, value []byte) bool {
			more = f(keys.LastNumber(key), value)
			return more
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// peekHeader decodes the header of a message for a prefetch. It leaves errors to the read that follows.
func peekHeader(record []byte) header {
	var h headerOnly
	_ = codec.Read(record[:min(len(record), maxHeader)], &h)
	return h.header
}
