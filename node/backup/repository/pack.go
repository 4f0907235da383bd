package repository

import (
	"crypto/sha256"
	"fmt"

	"github.com/klauspost/compress/zstd"
)

// maxChunk bounds the memory that a malformed reference can claim. A chunk exceeds its usual size by at most one line.
const maxChunk = 256 << 20

// These options are valid, and start no goroutine.
var (
	compressor, _ = zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest),
		zstd.WithAllLitEntropyCompression(true), zstd.WithWindowSize(1<<20))
	decompressor, _ = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxChunk))
)

// chunk refers to compressed lines in a pack.
type chunk struct {
	Pack   string   `json:"pack"`
	Offset uint32   `json:"offset"`
	Size   uint32   `json:"size"`
	Sum    checksum `json:"sum"` // of the lines
}

// checksum is the first half of a SHA-256.
type checksum [16]byte

func checksumOf(lines []byte) checksum {
	sum := sha256.Sum256(lines)
	return checksum(sum[:])
}

func (c chunk) read(s Storage) ([]byte, error) {
	if !packName.MatchString(c.Pack) || c.Size > maxChunk {
		return nil, fmt.Errorf("invalid reference to %d bytes of %q", c.Size, c.Pack)
	}

	packed := make([]byte, c.Size)
	if err := s.ReadAt(c.Pack, packed, int64(c.Offset)); err != nil {
		return nil, fmt.Errorf("cannot read %s, which must be in the directory of the restore point: %w", c.Pack, err)
	}

	lines, err := decompressor.DecodeAll(packed, nil)
	if err != nil || checksumOf(lines) != c.Sum {
		return nil, fmt.Errorf("%s is corrupt at byte %d", c.Pack, c.Offset)
	}
	return lines, nil
}

// packer writes the packs of a new point. It stops at the first error.
type packer struct {
	storage Storage
	point   *Point
	limit   int
	written int    // packs
	open    []byte // the next one
	err     error
}

func (p *packer) name() string { return fmt.Sprintf("%s-%d.pack", p.point.Header.ID, p.written) }

func (p *packer) add(lines []byte) chunk {
	offset := len(p.open)
	p.open = compressor.EncodeAll(lines, p.open)
	c := chunk{p.name(), uint32(offset), uint32(len(p.open) - offset), checksumOf(lines)}
	if len(p.open) >= p.limit {
		p.flush()
	}
	return c
}

func (p *packer) flush() {
	if size := int64(len(p.open)); size > 0 && p.err == nil {
		p.err = p.storage.Write(p.name(), p.open)
		p.point.Packs[p.name()] = size
		p.point.Added += size
	}
	p.written++
	p.open = p.open[:0]
}
