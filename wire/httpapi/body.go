package httpapi

import (
	"bytes"
	"errors"
	"net/http"
	"sync"

	"sqsd/wire"
)

// readBody reads at most limit bytes of a request body into a pooled buffer. The caller releases it with putBuffer.
func readBody(w http.ResponseWriter, r *http.Request, limit int64) (*bytes.Buffer, *wire.Error) {
	if r.ContentLength > limit {
		return nil, bodyTooLong(limit)
	}
	body := getBuffer()
	body.Grow(int(min(max(r.ContentLength, 0), maxPooledBuffer)) + bytes.MinRead)
	_, err := body.ReadFrom(http.MaxBytesReader(w, r.Body, limit))
	if _, over := errors.AsType[*http.MaxBytesError](err); over {
		return nil, bodyTooLong(limit)
	}
	if apiErr, ok := errors.AsType[*wire.Error](err); ok { // the server's body-limiting reader rejected the request
		return nil, apiErr
	}
	if err != nil {
		return nil, wire.Errorf(wire.Serialization, "The request body could not be read completely.")
	}
	return body, nil
}

func bodyTooLong(limit int64) *wire.Error {
	return wire.Errorf(wire.InvalidParameterValue, "The request body must not exceed %d bytes.", limit)
}

// maxPooledBuffer is the capacity, in bytes, of the largest buffer that is returned to the pool.
const maxPooledBuffer = 64 << 10

var buffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

func getBuffer() *bytes.Buffer {
	b := buffers.Get().(*bytes.Buffer)
	b.Reset()
	return b
}

// putBuffer returns b to the pool. b adopts content's backing array, which appends may have reallocated.
func putBuffer(b *bytes.Buffer, content []byte) {
	if cap(content) > maxPooledBuffer {
		return
	}
	*b = *bytes.NewBuffer(content)
	buffers.Put(b)
}
