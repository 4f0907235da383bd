package httpapi

import (
	"context"
	"net/http"

	"sqsd/wire"
)

// StoredHeader, with any value, asks for the attributes of a queue or topic as they are stored, including those that are not in effect.
// Tools that copy or compare settings send it.
const StoredHeader = "X-Sqsd-Stored-Attributes"

type storedKey struct{}

// WantsStored reports whether a backend's context belongs to a request for attributes with [StoredHeader].
func WantsStored(ctx context.Context) bool { return ctx.Value(storedKey{}) != nil }

// backendContext returns the context in which the backend executes a request.
func backendContext(r *http.Request, req wire.Request) context.Context {
	switch req.(type) {
	case *wire.GetQueueAttributesRequest, *wire.GetTopicAttributesRequest:
		if r.Header.Get(StoredHeader) != "" {
			return context.WithValue(r.Context(), storedKey{}, true)
		}
	}
	return r.Context()
}
