package workaround

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/disk"
)

// Sstables and blob files consist of blocks, each followed by its checksum, and a footer. This file verifies the checksums before Pebble
// sees the data, because Pebble 2.1.7 handles a mismatch badly. It searches for the flipped bit, which takes minutes in a block with a
// large message. For a blob file it also looks up the owning sstable, finds none and panics, which kills the process if it happens on a
// background goroutine.
const (
	TableSuffix = ".sst"
	BlobSuffix  = ".blob"
	logSuffix   = ".log"
	// blobFooterBytes is the size of a blob file's footer, which starts with its checksum.
	blobFooterBytes = 38
	sumBytes        = 4
)

func hasBlocks(name string) bool {
	return strings.HasSuffix(name, TableSuffix) || strings.HasSuffix(name, BlobSuffix)
}

// blockFile verifies reads from an sstable or blob file. It assumes that each ReadAt covers exactly one block with its trailer, or ends at
// the end of the file.
type blockFile struct {
	vfs.File
	name string
	size int64
}

// badBlock is a checksum mismatch detected by a blockFile.
type badBlock struct{ error }

// VerifyBlocks takes over an sstable or blob file, and verifies every read from it.
func VerifyBlocks(f vfs.File, name string) (vfs.File, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &blockFile{File: f, name: name, size: info.Size()}, nil
}

func (f *blockFile) ReadAt(p []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(p, at)
	if err == nil && !f.isValid(p, at) {
		err = &badBlock{fmt.Errorf("%w: %s: block at %d", disk.ErrCorrupt, f.name, at)}
	}
	return n, err
}

func (f *blockFile) isValid(p []byte, at int64) bool {
	isBlob := strings.HasSuffix(f.name, BlobSuffix)
	switch isFooter := at+int64(len(p)) == f.size; {
	case isFooter && isBlob:
		return len(p) == blobFooterBytes && checksum(p[sumBytes:]) == binary.LittleEndian.Uint32(p)
	case isFooter:
		return true // Pebble verifies sstable footers itself
	}

	end := len(p) - sumBytes
	return end >= 0 && checksum(p[:end]) == binary.LittleEndian.Uint32(p[end:])
}

// checksum computes Pebble's masked CRC-32C.
func checksum(data []byte) uint32 {
	sum := crc32.Checksum(data, castagnoli)
	return (sum>>15 | sum<<17) + 0xa282ead8
}

// missingBlobPanic is the value with which Pebble 2.1.7 panics when it reads from a missing blob file.
const missingBlobPanic = "unknown metadata type: <nil>"

// leakedIteratorPanic follows it at the end of Close, when all writes and background work are complete, if that read was a Get.
const leakedIteratorPanic = "element has outstanding references"

var errMissingBlob = fmt.Errorf("%w: a value file is missing", disk.ErrCorrupt)
