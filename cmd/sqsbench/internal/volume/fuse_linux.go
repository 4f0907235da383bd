package volume

import "unsafe"

// This is the part of the FUSE protocol (linux/fuse.h) that a single file needs. A FUSE library would block a goroutine for each delayed
// request, and waking those costs CPU time that the measured servers need.
const (
	opForget      = 2
	opGetattr     = 3
	opOpen        = 14
	opRead        = 15
	opWrite       = 16
	opStatfs      = 17
	opInit        = 26
	opInterrupt   = 36
	opBatchForget = 42
	opFallocate   = 43

	initAsyncRead     = 1 << 0
	initBigWrites     = 1 << 5
	initAsyncDirectIO = 1 << 15
	initMaxPages      = 1 << 22

	openDirectIO       = 1 << 0
	openParallelWrites = 1 << 6
)

type requestHeader struct {
	_, opcode uint32
	id        uint64
	_         [24]byte
}

// transferRequest is a read, or a write whose data follows.
type transferRequest struct {
	requestHeader
	_, offset int64
	size      uint32
	_         [20]byte
}

type fallocateRequest struct {
	_               requestHeader
	_, offset, size int64
}

type responseHeader struct {
	length uint32
	status int32 // 0, or a negated errno
	id     uint64
}

type initResponse struct {
	major, minor, _, flags    uint32
	maxBackground, congestion uint16
	maxWrite, _               uint32
	maxPages                  uint16
	_                         [34]byte
}

type attrResponse struct {
	validSeconds, _, inode, size int64
	_                            [44]byte
	mode, links                  uint32
	_                            [20]byte
}

type statfsResponse struct {
	_         [40]byte
	blockSize uint32
	_         [36]byte
}

type openResponse struct {
	_        uint64
	flags, _ uint32
}

type writeResponse struct{ size, _ uint32 }

// view interprets the start of a buffer as a T, which must have no pointers, and returns the rest.
func view[T any](buffer []byte) (value *T, rest []byte) {
	return (*T)(unsafe.Pointer(&buffer[0])), buffer[unsafe.Sizeof(*value):]
}

// put copies a value to the start of a buffer, and returns its size.
func put[T any](buffer []byte, value T) int {
	target, rest := view[T](buffer)
	*target = value
	return len(buffer) - len(rest)
}
