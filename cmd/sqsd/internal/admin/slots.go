package admin

import (
	"context"
	"net/http"
	"time"

	"sqsd/wire"
)

const (
	maxListings        = 4 // concurrent, for each route
	maxMessageRequests = 8 // concurrent
	// slotWait leaves a request enough of readTimeout to send its body.
	slotWait = readTimeout / 2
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
		h.ServeHTTP(w, r)
	})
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
