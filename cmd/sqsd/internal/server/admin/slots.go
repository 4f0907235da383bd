package admin

import (
	"context"
	"net/http"
	"slices"
	"time"

	"sqsd/wire"
)

const (
	maxListings        = 4 // concurrent, for each route
	maxMessageRequests = 8 // concurrent
	// slotWait leaves a request enough of readTimeout to send its body.
	slotWait = readTimeout / 2
	// A client that has not read stallBytes within stallTime loses its connection as soon as all slots are taken.
	stallBytes = 32 << 10
	stallTime  = time.Second
)

// Slots is a semaphore for operators' requests that need much memory. They are outside the memory budget, so that an overloaded node can
// still be inspected.
type Slots chan struct{}

// Acquire waits for a slot, and rejects the request if that takes too long or ctx ends.
func (s Slots) Acquire(ctx context.Context) *wire.Error {
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
	case <-time.After(slotWait):
	}
	return wire.ReasonSearchLimit.Err()
}

// Release returns an acquired slot.
func (s Slots) Release() { <-s }

// limit makes a handler hold a slot until it has written its response.
func (s Slots) limit(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := s.Acquire(r.Context()); err != nil {
			http.Error(w, err.Text, err.Code.Status())
			return
		}
		defer s.Release()
		h.ServeHTTP(s.Evictable(w), r)
	})
}

// Evictable returns the writer for the holder of a slot. Without it, clients that do not read could hold all slots until writeTimeout.
func (s Slots) Evictable(w http.ResponseWriter) http.ResponseWriter { return evictableWriter{w, s} }

type evictableWriter struct {
	http.ResponseWriter
	slots Slots
}

// Unwrap serves [http.ResponseController].
func (w evictableWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w evictableWriter) Write(p []byte) (written int, err error) {
	for chunk := range slices.Chunk(p, stallBytes) {
		n, err := w.writeChunk(chunk)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

func (w evictableWriter) writeChunk(chunk []byte) (int, error) {
	written, watched := make(chan struct{}), make(chan struct{})
	watch := time.AfterFunc(stallTime, func() {
		defer close(watched)
		w.evictWhenFull(written)
	})

	n, err := w.ResponseWriter.Write(chunk)
	close(written)
	if !watch.Stop() {
		<-watched // the connection may serve another request next
	}
	return n, err
}

// evictWhenFull fails the pending write once no slot is free, unless it ends first.
func (w evictableWriter) evictWhenFull(written <-chan struct{}) {
	for len(w.slots) < cap(w.slots) {
		select {
		case <-written:
			return
		case <-time.After(stallTime / 10):
		}
	}
	_ = http.NewResponseController(w.ResponseWriter).SetWriteDeadline(time.Now()) // a closed connection fails the write too
}

// limitListing limits a public route. The admin socket has its own slots, so that unauthenticated clients cannot lock the operator out.
func limitListing(h http.Handler) http.Handler {
	public, owner := make(Slots, maxListings).limit(h), make(Slots, maxListings).limit(h)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isAtSocket(r) {
			owner.ServeHTTP(w, r)
		} else {
			public.ServeHTTP(w, r)
		}
	})
}
