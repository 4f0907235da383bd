package httpapi

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"slices"
	"sync"

	"sqsd/wire"
)

const (
	// smallBody is the size up to which a body is read without admission.
	smallBody = 8 << 10
	// startBytes is how much of a larger body is read before its admission, to find its queue.
	startBytes = 1 << 10
)

// readBody reads a request body. The caller releases the buffer with putBuffer. After an error it holds what was read.
func (h *Handler) readBody(w http.ResponseWriter, r *http.Request, flow Flow, accessKey string) (*bytes.Buffer, *wire.Error) {
	limit := h.config.maxBodyBytes
	if r.ContentLength > limit {
		return new(bytes.Buffer), bodyTooLong(limit)
	}

	in := http.MaxBytesReader(w, r.Body, limit)
	size := int(r.ContentLength)
	ahead := startBytes
	if size < 0 {
		size = int(limit)
		ahead = smallBody
	}
	if size <= smallBody {
		return readRest(nil, in, size)
	}

	start := bytes.NewBuffer(make([]byte, 0, startBytes+bytes.MinRead))
	if _, err := start.ReadFrom(io.LimitReader(in, int64(ahead))); err != nil || start.Len() < ahead {
		return start, readError(err)
	}

	if err := flow.Admit(r, Upload{Bytes: size, Resource: h.guessResource(r, start.Bytes()), AccessKey: accessKey}); err != nil {
		_, _ = io.Copy(io.Discard, in) // most clients read no response until they have sent the body
		return start, err
	}

	body, err := readRest(start.Bytes(), progressReader{in, flow}, max(int(r.ContentLength), ahead))
	if err != nil {
		return body, err
	}
	return body, flow.Received(body.Len())
}

// readRest completes a body. It allocates at most once if the body has the expected size.
func readRest(start []byte, rest io.Reader, size int) (*bytes.Buffer, *wire.Error) {
	body := getBuffer(size + bytes.MinRead)
	body.Write(start)
	_, err := body.ReadFrom(rest)
	return body, readError(err)
}

type progressReader struct {
	io.Reader
	flow Flow
}

func (p progressReader) Read(b []byte) (int, error) {
	n, err := p.Reader.Read(b)
	if n > 0 {
		p.flow.Progress(n)
	}
	return n, err
}

func readError(err error) *wire.Error {
	if err == nil {
		return nil
	}
	if over, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return bodyTooLong(over.Limit)
	}
	if apiErr, ok := errors.AsType[*wire.Error](err); ok { // middleware rejected the request
		return apiErr
	}
	return wire.Errorf(wire.Serialization, "The request body could not be read completely.")
}

func bodyTooLong(limit int64) *wire.Error {
	return wire.Errorf(wire.RequestTooLarge, "The request body must not exceed %d bytes.", limit)
}

// bufferStep bounds how far a buffer exceeds the memory that its request has reserved.
const bufferStep = 32 << 10

// bufferSizes are the capacities of pooled buffers, up to that for the largest message. The first fits a message within
// smallBody, so that most responses need no flow control.
var bufferSizes = func() []int {
	sizes := []int{smallBody * 3 / 4, bufferStep / 2}
	for size := bufferStep; size <= 1<<20+bufferStep; size += bufferStep {
		sizes = append(sizes, size)
	}
	return sizes
}()

var buffers = make([]sync.Pool, len(bufferSizes))

// getBuffer returns an empty buffer with at least the given capacity.
func getBuffer(size int) *bytes.Buffer {
	if class, _ := slices.BinarySearch(bufferSizes, size); class < len(buffers) {
		if b, ok := buffers[class].Get().(*bytes.Buffer); ok {
			return b
		}
		size = bufferSizes[class]
	}
	return bytes.NewBuffer(make([]byte, 0, size))
}

// putBuffer returns b to the pool for its capacity, if there is one. Nothing may refer to its content.
func putBuffer(b *bytes.Buffer) {
	if class, ok := slices.BinarySearch(bufferSizes, b.Cap()); ok {
		b.Reset()
		buffers[class].Put(b)
	}
}
