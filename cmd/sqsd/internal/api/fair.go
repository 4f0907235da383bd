package api

import (
	"cmp"
	"context"

	"sqsd/cmd/sqsd/internal/api/limit"
	"sqsd/wire"
)

// fair is a backend for clients who are known by now: by their access keys, or else by their addresses. It keeps their connections while
// their requests are under way, and lets none have so many that others find no place.
type fair struct {
	requests *limit.Shares
	refused  *limit.LoggedCounter
	backend  wire.Backend
}

// forwardedKey is for the address of a proxy's client in the context of its request.
type forwardedKey struct{}

// Do implements wire.Backend.
func (f *fair) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	conn := limit.From(ctx)
	forwarded, _ := ctx.Value(forwardedKey{}).(string)
	client := cmp.Or(req.By().Identity, forwarded, conn.Client())
	if _, ok := f.requests.Take(client, 1); !ok {
		f.refused.Add("client", client)
		return nil, wire.Errorf(wire.ServiceUnavailable,
			"Client %s exceeds its share of concurrent requests. Reduce its concurrency and retry.", client)
	}
	defer f.requests.Give(client, 1)
	if !conn.Hold() {
		return nil, wire.Errorf(wire.ServiceUnavailable, "The connection was closed because the server reached its connection limit. Retry.")
	}
	defer conn.Release(req.By().Identity != "")
	return f.backend.Do(ctx, req)
}
