package workaround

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

// A crash can leave a torn record at the end of a WAL or manifest, so Pebble treats an unreadable record as the end of the file and
// discards the rest. It looks for evidence of corruption only in later 32 KiB blocks, and that evidence covers only part of the synced
// data. Corruption could thus silently drop acknowledged writes.
//
// This file therefore verifies each WAL before Pebble replays it; manifest.go protects the manifest. Every synced commit carries a sync
// marker with the durable watermark at the time of its write. If a marker after an unreadable record shows that the record had been
// synced, the store fails to open. Corruption in the data of the very last sync looks like a torn write here; the watermark of
// the log store detects it.

// WALs and manifests share Pebble's record format, called a journal here. A journal is a sequence of blocks that contain chunks. A record
// is either one full chunk, or a first chunk, any number of middle chunks and a last chunk. A chunk header has a checksum (4 bytes), the
// payload length (2) and the chunk type (1). WALs add the file number (4), and all but a store's first WAL add a sync offset (8).
const (
	journalBlock  = 32 << 10
	minHeader     = 7
	maxHeader     = 19
	batchHeader   = 12
	logDataKind   = 3
	markerVersion = 1
	markerBytes   = 9
)

// chunkFormat is a chunk header layout. Its chunk types are base plus a chunkPosition.
type chunkFormat struct {
	base   byte
	header int
}

var (
	manifestFormat = chunkFormat{0, minHeader}
	firstLogFormat = chunkFormat{4, minHeader + 4}
	logFormat      = chunkFormat{8, maxHeader}
)

// chunkPosition is the position of a chunk within its record.
type chunkPosition byte

const (
	fullChunk chunkPosition = iota + 1
	firstChunk
	middleChunk
	lastChunk
)

// BatchOverhead is the size of a batch that holds only a sync marker.
const BatchOverhead = batchHeader + 2 + markerBytes

// SyncMarker encodes the marker that starts each commit. It asserts that all batches with a sequence number below next have been synced.
func SyncMarker(next uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{markerVersion}, next)
}

// corruptLog is the error for a WAL whose synced data is corrupt.
type corruptLog struct {
	error
	number     uint64
	validBytes int // length of the prefix before the corruption
}

func (d *corruptLog) Unwrap() error { return d.error }

// checkLog returns a *corruptLog if synced data in the WAL at path is corrupt. It ignores other types of files.
func checkLog(fs vfs.FS, path string) error {
	dir, name := fs.PathDir(path), fs.PathBase(path)
	number, ok := logNumber(name)
	if !ok {
		return nil
	}

	names, err := fs.List(dir)
	if err != nil {
		return MapError(err)
	}

	c := logCheck{number: number, closed: slices.ContainsFunc(names, isLogAfter(number))}
	err = c.read(fs, path)
	if errors.Is(err, errSyncedRecordCorrupt) {
		return &corruptLog{fmt.Errorf("%w: %s: %w", disk.ErrCorrupt, name, err), number, c.validBytes}
	}
	return MapError(err)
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

// logCheck scans a WAL. It notes the sequence number at the first unreadable chunk, and compares it with the sync markers that follow.
type logCheck struct {
	number     uint64 // the WAL's file number
	closed     bool   // a newer WAL exists, so this one was fully synced
	seen       int    // bytes read so far, including the current block
	broken     bool   // an unreadable chunk was found
	validBytes int    // offset of that chunk
	// lost is the sequence number of the first unreadable batch, or an upper bound if no readable batch precedes it. It is valid only if
	// known is set.
	lost    uint64
	known   bool
	pending uint64 // sequence number that follows the current record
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

// walk visits the chunks of one block. After an unreadable chunk it resynchronizes by trying every byte offset. end reports that the scan
// is complete.
func (c *logCheck) walk(b []byte) (end bool, err error) {
	for len(b) >= minHeader {
		position, payload, size, end := c.parse(b)
		switch {
		case end && !c.broken:
			return true, nil
		case size > 0:
			if err := c.visit(position, payload); err != nil {
				return false, err
			}
			b = b[size:]
		case !c.broken && len(b) < maxHeader && isZero(b):
			return false, nil // padding
		default:
			if !c.broken {
				c.broken = true
				c.validBytes = c.seen - len(b)
				if c.closed && !c.looksLikeTrailer(b) {
					return true, nil // Pebble reports this corruption itself
				}
			}
			b = b[1:]
		}
	}
	return false, nil
}

// looksLikeTrailer reports whether Pebble would mistake the unreadable chunk at the start of b for the EOF trailer of a closed WAL. Pebble
// checks only that the file number is one higher, which a single bit flip can cause.
func (c *logCheck) looksLikeTrailer(b []byte) bool {
	return len(b) >= firstLogFormat.header && binary.LittleEndian.Uint32(b[minHeader:]) == uint32(c.number)+1
}

func isZero(b []byte) bool { return len(bytes.TrimLeft(b, "\x00")) == 0 }

// parse decodes the chunk at the start of b. size is 0 unless it is a valid chunk of this WAL. end reports an EOF trailer.
func (c *logCheck) parse(b []byte) (position chunkPosition, payload []byte, size int, end bool) {
	if len(b) < firstLogFormat.header {
		return 0, nil, 0, false
	}

	fileNumber := binary.LittleEndian.Uint32(b[minHeader:])
	if fileNumber != uint32(c.number) && fileNumber != uint32(c.number)+1 {
		return 0, nil, 0, false // for example, a stale chunk in a recycled file
	}

	position, payload, size = firstLogFormat.parse(b)
	if size == 0 {
		position, payload, size = logFormat.parse(b)
	}
	if size > 0 && fileNumber != uint32(c.number) {
		return 0, nil, 0, len(payload) == 0 // the EOF trailer has the next file number and no payload
	}
	return position, payload, size, false
}

// parse decodes the chunk at the start of b. size includes the header, and is 0 if the type, length or checksum is invalid.
func (f chunkFormat) parse(b []byte) (position chunkPosition, payload []byte, size int) {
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
	return chunkPosition(b[6] - f.base), b[f.header:size], size
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

var errSyncedRecordCorrupt = errors.New("a write-ahead log record is corrupt, and later records show that it was synced")

// visit processes a valid chunk. It returns an error if the chunk proves that an earlier unreadable record had been synced.
func (c *logCheck) visit(position chunkPosition, payload []byte) error {
	starts := (position == fullChunk || position == firstChunk) && len(payload) >= batchHeader
	if starts {
		c.pending = binary.LittleEndian.Uint64(payload) + uint64(binary.LittleEndian.Uint32(payload[8:]))
	}

	if !c.broken {
		if position == fullChunk || position == lastChunk {
			c.lost, c.known = c.pending, true
		}
		return nil
	}

	if c.closed {
		return errSyncedRecordCorrupt
	}
	if !starts {
		return nil
	}

	if !c.known {
		c.lost, c.known = binary.LittleEndian.Uint64(payload), true
	}
	if next, ok := readMarker(payload[batchHeader:]); ok && next > c.lost {
		return errSyncedRecordCorrupt
	}
	return nil
}

// readMarker decodes the sync marker at the start of a batch's operations, if there is one.
func readMarker(ops []byte) (next uint64, ok bool) {
	if len(ops) < 2+markerBytes || ops[0] != logDataKind || ops[1] != markerBytes || ops[2] != markerVersion {
		return 0, false
	}
	return binary.BigEndian.Uint64(ops[3:]), true
}
