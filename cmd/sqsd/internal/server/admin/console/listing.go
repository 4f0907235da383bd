package console

import (
	"context"
	"errors"
	"sync"
	"time"

	"sqsd/node/control/gather"
)

// ttlPerItem is how long a listing stays valid for each queue, topic or subscription in it: about a hundred times the cost of fetching
// the item. Open pages therefore put a bounded load on the shards, and a short listing is always current.
const ttlPerItem = 200 * time.Microsecond

// listing caches the result of a query over all shards.
type listing[T any] struct {
	fetch func(context.Context) (all []T, items int, err error)

	mu      sync.Mutex
	expires time.Time
	all     []T
	err     error
}

// get returns the listing, which callers must not modify. With an error it is incomplete or stale.
func (l *listing[T]) get(ctx context.Context) ([]T, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := time.Now(); now.After(l.expires) {
		all, items, err := l.fetch(context.WithoutCancel(ctx)) // other requests share the result
		l.err = err
		if err == nil || isPartial(err) {
			l.all = all
			l.expires = now.Add(time.Duration(items) * ttlPerItem)
		}
	}
	return l.all, l.err
}

func (l *listing[T]) invalidate() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expires = time.Time{}
}

// isPartial reports whether err only means that some shards are missing from the result.
func isPartial(err error) bool {
	_, is := errors.AsType[*gather.PartialError](err)
	return is
}
