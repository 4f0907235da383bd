package admin

import (
	"net/http"
	"strconv"

	"sqsd/wire"
)

// peek finds messages of a queue. Any node can be asked.
func (n *Node) peek(r *http.Request) (found wire.Response, err error) {
	name := r.PathValue("name")
	req := &wire.PeekRequest{QueueRef: wire.QueueRef{QueueURL: name, Name: name}}
	if after := r.FormValue("after"); after != "" {
		if req.After, err = strconv.ParseUint(after, 10, 63); err != nil {
			return nil, wire.Errorf(wire.InvalidParameterValue, "invalid after %q: must be a message position", after)
		}
	}
	if limit := param(r, "limit", "most"); limit != "" {
		n, err := strconv.ParseInt(limit, 10, 32)
		if err != nil {
			return nil, wire.Errorf(wire.InvalidParameterValue, "invalid limit %q: must be an integer", limit)
		}
		req.MaxResults = wire.Int(int32(n))
	}
	rejected := wire.Validate(req)
	if rejected == nil {
		found, rejected = n.Authorizer.Do(r.Context(), req)
	}
	if rejected != nil {
		return nil, rejected
	}
	return found, nil
}
