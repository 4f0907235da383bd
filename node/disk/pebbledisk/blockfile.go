package pebbledisk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/disk"
)

// Tables and value files consist of blocks, which end with their checksum, and a footer. A damaged block is found here before Pebble
// 2.1.7 can find it. Pebble would try to find out which bit was flipped, for many minutes if the block has a large message. And where
// the damage is in a value file, it looks for the table that this belongs to, finds none and panics, which ends the process if it is
// in a goroutine of its own.
const (
	tableSuffix = ".sst"
	valueSuffix = ".blob"
	logSuffix   = ".log"
	// valueFooter is the length of a value file's footer, which begins with its checksum.
	valueFooter = 38
	sumBytes    = 4
)

func hasBlocks(name string) bool {
	return strings.HasSuffix(name, tableSuffix) || strings.HasSuffix(name, valueSuffix)
}

// blockFile checks what is read of a table or a value file.
type blockFile struct {
	vfs.File
	name string
	size int64
}

// badBlock is damage that a blockFile has found.
type badBlock struct{ error }

func newBlockFile(f vfs.File, name string) (vfs.File, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &blockFile{File: f, name: name, size: info.Size()}, nil
}

func (f *blockFile) ReadAt(p []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(p, at)
	if err == nil && !f.isWhole(p, at) {
		err = &badBlock{fmt.Errorf("%w: %s: block at %d", disk.ErrCorrupt, f.name, at)}
	}
	return n, err
}

func (f *blockFile) isWhole(p []byte, at int64) bool {
	isValues := strings.HasSuffix(f.name, valueSuffix)
	switch isFooter := at+int64(len(p)) == f.size; {
	case isFooter && isValues:
		return len(p) == valueFooter && checksum(p[sumBytes:]) == binary.LittleEndian.Uint32(p)
	case isFooter:
		return true // Pebble sees to that
	}
	end := len(p) - sumBytes
	return end >= 0 && checksum(p[:end]) == binary.LittleEndian.Uint32(p[end:])
}

// checksum is the one that Pebble writes behind or before data.
func checksum(data []byte) uint32 {
	sum := crc32.Checksum(data, castagnoli)
	return (sum>>15 | sum<<17) + 0xa282ead8
}

// missingValueFile is what Pebble 2.1.7 panics with when a value file is missing.
const missingValueFile = "unknown metadata type: <nil>"

var errMissingValues = fmt.Errorf("%w: a value file is missing", disk.ErrCorrupt)

// checkValueFiles fails if there are fewer value files than the store needs. Pebble would not notice before it reads them.
func (db *DB) checkValueFiles(fs vfs.FS, dir string) error {
	names, err := fs.List(dir)
	if err != nil {
		return mapError(err)
	}
	there := uint64(0)
	for _, name := range names {
		if !strings.HasSuffix(name, valueSuffix) {
			continue
		}
		if info, err := fs.Stat(fs.PathJoin(dir, name)); err == nil && info.Size() >= valueFooter {
			there++
		}
	}
	if there < db.db.Metrics().BlobFiles.LiveCount {
		return fmt.Errorf("%w: %s", errMissingValues, dir)
	}
	return nil
}
