package httpapi

import (
	"context"

	"github.com/go-json-experiment/json"

	"sqsd/wire"
)

// ClientsAction is the extension that lists recent clients. It never reaches the backend, because clients are not replicated state.
const ClientsAction = "Clients"

// ClientsRequest selects a queue, a topic, or else all queues and topics whose names have a prefix.
type ClientsRequest struct {
	wire.Caller
	Queue  string `json:",omitempty"`
	Topic  string `json:",omitempty"`
	Prefix string `json:",omitempty"`
}

// Action implements [wire.Request].
func (*ClientsRequest) Action() string { return ClientsAction }

// Resource implements [wire.Request]. It is never a topic, because extensions are signed for SQS.
func (r *ClientsRequest) Resource() wire.Resource { return wire.Queue(r.Queue) }

func decodeClients(body []byte) (call, *wire.Error) {
	req := &ClientsRequest{}
	c := call{name: ClientsAction, req: req}
	if wire.CheckJSON(body) != nil || json.Unmarshal(body, req) != nil {
		return c, wire.Errorf(wire.Serialization, "The request body must be a JSON object with a Queue, a Topic or a Prefix.")
	}
	return c, nil
}

func (h *Handler) listClients(ctx context.Context, req *ClientsRequest) (wire.Response, *wire.Error) {
	if h.config.Clients == nil {
		return nil, wire.Errorf(wire.UnknownOperation, "This server does not record its clients.")
	}
	return h.config.Clients(ctx, req)
}
