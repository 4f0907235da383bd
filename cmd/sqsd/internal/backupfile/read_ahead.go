package backupfile

import "io"

// ReadAhead reads from in on another goroutine, so that decompressing a backup runs in parallel with parsing it. Close waits for the
// current read, after which in is no longer used.
func ReadAhead(in io.Reader) io.ReadCloser {
	const buffers, size = 32, 64 << 10
	// One buffer is being filled and one is being consumed; the others may wait in the channel.
	r := &aheadReader{filled: make(chan []byte, buffers-2), closed: make(chan struct{})}

	go func() {
		defer close(r.filled)
		ring := make([][size]byte, buffers)
		for i := 0; r.err == nil; i = (i + 1) % buffers {
			select {
			case <-r.closed:
				r.err = io.ErrClosedPipe
			default:
				var n int
				n, r.err = in.Read(ring[i][:])
				r.filled <- ring[i][:n]
			}
		}
	}()

	return r
}

type aheadReader struct {
	filled chan []byte
	closed chan struct{}
	rest   []byte
	err    error // valid once filled is closed
}

func (r *aheadReader) Read(p []byte) (int, error) {
	for len(r.rest) == 0 {
		var ok bool
		if r.rest, ok = <-r.filled; !ok {
			return 0, r.err
		}
	}

	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

func (r *aheadReader) Close() error {
	close(r.closed)
	for range r.filled {
	}
	return nil
}
