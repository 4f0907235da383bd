package pebbledisk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/disk"
)

// Pebble takes a record that it cannot read for the torn end of its journal (the log, or the manifest), because a crash
// leaves such an end, and forgets what follows. It looks for proof of damage only in later blocks of 32 KiB, and its
// proof covers only a part of what was synced. For the manifest see manifest.go. A log is read here before Pebble reads
// it, and a store is refused if that was damaged before its torn end. That shows by the marker that every synced
// commit carries: how far the log had been synced when the commit was written. Damage to what the very last sync wrote
// cannot be told from a torn write and is not found.

// A journal is a sequence of blocks, which hold chunks, which hold records: a record is one full chunk, or a first, any
// number of middle, and a last one. A chunk is a checksum (4 bytes), a length (2), an encoding (1), in a log also the
// log's number (4) and in all logs but a store's first an offset (8), and then as many bytes as the length says.
const (
	journalBlock  = 32 << 10
	minHeader     = 7
	maxHeader     = 19
	batchHeader   = 12
	logDataKind   = 3
	markerVersion = 1
	markerBytes   = 9
)

// chunkFormat is a way to write chunks. Its four encodings follow base.
type chunkFormat struct {
	base   byte
	header int
}

var (
	manifestFormat = chunkFormat{0, minHeader}
	firstLogFormat = chunkFormat{4, minHeader + 4}
	logFormat      = chunkFormat{8, maxHeader}
)

// chunkPlace says which part of a record a chunk is.
type chunkPlace byte

const (
	fullChunk chunkPlace = iota + 1
	firstChunk
	middleChunk
	lastChunk
)

// syncMarker is what a commit says of the log: every batch with a sequence number below next had been synced.
func syncMarker(next uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{markerVersion}, next)
}

// corruptLog is a log in which something was damaged that had been synced.
type corruptLog struct {
	error
	number uint64
	whole  int // bytes before the damage
}

func (d *corruptLog) Unwrap() error { return d.error }

// checkLog looks for damage in a log.
func checkLog(fs vfs.FS, path string) error {
	dir, name := fs.PathDir(path), fs.PathBase(path)
	number, ok := logNumber(name)
	names, err := fs.List(dir)
	if err != nil || !ok {
		return mapError(err)
	}
	c := logCheck{number: number, closed: slices.ContainsFunc(names, isLogAfter(number))}
	err = c.read(fs, path)
	if errors.Is(err, errHole) {
		return &corruptLog{fmt.Errorf("%w: %s: %w", disk.ErrCorrupt, name, err), number, c.whole}
	}
	return mapError(err)
}

func logNumber(name string) (number uint64, ok bool) {
	base, ok := strings.CutSuffix(name, logSuffix)
	number, err := strconv.ParseUint(base, 10, 64)
	return number, ok && err == nil
}

func isLogAfter(earlier uint64) func(name string) bool {
	return func(name string) bool {
		number, ok := logNumber(name)
		return ok && number > earlier
	}
}

// logCheck walks through a log. It compares the sequence number at which the log breaks with the markers behind.
type logCheck struct {
	number uint64 // of the log
	closed bool   // there is a newer one
	seen   int    // bytes, with the block that is being walked through
	broken bool   // something could not be read
	whole  int    // bytes before that
	// lost is the sequence number of the first batch that cannot be read, or if that is not known, of a later one.
	lost    uint64
	known   bool
	pending uint64 // next sequence number after the record that is being read
}

func (c *logCheck) read(fs vfs.FS, path string) error {
	f, err := fs.Open(path, vfs.SequentialReadsOption)
	if err != nil {
		return err
	}
	defer f.Close()
	for block := make([]byte, journalBlock); ; {
		n, err := io.ReadFull(f, block)
		if err != nil && err != io.ErrUnexpectedEOF && err != io.EOF {
			return err
		}
		c.seen += n
		if end, err := c.walk(block[:n]); err != nil || end || n < journalBlock {
			return err
		}
	}
}

// walk visits the chunks of one block. Behind something broken it looks for chunks at every place. end says that the log was closed
// there.
func (c *logCheck) walk(b []byte) (end bool, err error) {
	for len(b) >= minHeader {
		place, payload, size, end := c.parse(b)
		switch {
		case end && !c.broken:
			return true, nil
		case size > 0:
			if err := c.visit(place, payload); err != nil {
				return false, err
			}
			b = b[size:]
		case !c.broken && len(b) < maxHeader && isZero(b):
			return false, nil // padding
		default:
			if !c.broken {
				c.broken, c.whole = true, c.seen-len(b)
				if c.closed && !c.mayEnd(b) {
					return true, nil // Pebble finds it
				}
			}
			b = b[1:]
		}
	}
	return false, nil
}

// mayEnd says whether Pebble would take the chunk at the start of b, which cannot be read, for the end of a closed log. It looks at the
// log's number only, in which one bit may be wrong.
func (c *logCheck) mayEnd(b []byte) bool {
	return len(b) >= firstLogFormat.header && binary.LittleEndian.Uint32(b[minHeader:]) == uint32(c.number)+1
}

func isZero(b []byte) bool { return len(bytes.TrimLeft(b, "\x00")) == 0 }

// parse reads the chunk of the log at the start of b.
func (c *logCheck) parse(b []byte) (place chunkPlace, payload []byte, size int, end bool) {
	if len(b) < firstLogFormat.header {
		return 0, nil, 0, false
	}
	of := binary.LittleEndian.Uint32(b[minHeader:])
	if of != uint32(c.number) && of != uint32(c.number)+1 {
		return 0, nil, 0, false // for example a chunk of the log whose file this was before
	}
	if place, payload, size = firstLogFormat.parse(b); size == 0 {
		place, payload, size = logFormat.parse(b)
	}
	if size > 0 && of != uint32(c.number) {
		return 0, nil, 0, len(payload) == 0 // the trailer of a closed log
	}
	return place, payload, size, false
}

// parse reads the chunk at the start of b; without one the size is 0.
func (f chunkFormat) parse(b []byte) (place chunkPlace, payload []byte, size int) {
	if len(b) < f.header || b[6] <= f.base || b[6] > f.base+byte(lastChunk) {
		return 0, nil, 0
	}
	size = f.header + int(binary.LittleEndian.Uint16(b[4:]))
	if size > len(b) {
		return 0, nil, 0
	}
	if checksum(b[6:size]) != binary.LittleEndian.Uint32(b) {
		return 0, nil, 0
	}
	return chunkPlace(b[6] - f.base), b[f.header:size], size
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

var errHole = errors.New("a write-ahead log record is corrupt, and later records show that it was synced")

func (c *logCheck) visit(place chunkPlace, payload []byte) error {
	starts := (place == fullChunk || place == firstChunk) && len(payload) >= batchHeader
	if starts {
		c.pending = binary.LittleEndian.Uint64(payload) + uint64(binary.LittleEndian.Uint32(payload[8:]))
	}
	if !c.broken {
		if place == fullChunk || place == lastChunk {
			c.lost, c.known = c.pending, true
		}
		return nil
	}
	if c.closed {
		return errHole
	}
	if !starts {
		return nil
	}
	if !c.known {
		c.lost, c.known = binary.LittleEndian.Uint64(payload), true
	}
	if next, ok := readMarker(payload[batchHeader:]); ok && next > c.lost {
		return errHole
	}
	return nil
}

// readMarker reads the marker that a batch begins with.
func readMarker(ops []byte) (next uint64, ok bool) {
	if len(ops) < 2+markerBytes || ops[0] != logDataKind || ops[1] != markerBytes || ops[2] != markerVersion {
		return 0, false
	}
	return binary.BigEndian.Uint64(ops[3:]), true
}
