package sim

import (
	"reflect"
	"slices"

	"sqsd/model"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// checkReturned checks that a node's retries and filters return the shard's result, which is what the history has, with envelopes added.
func (op *operation) checkReturned(got wire.Response) {
	if want := copyMessages(op.result.Response, (*wire.Message).Unwrap); op.result.Err != nil || !reflect.DeepEqual(got, want) {
		engine.Violate(model.Linearizable, op.Request.Resource().Key(), "node %d returned %s for operation %d, want %s", op.node.id,
			inspect.JSON(got), model.OperationID(op.ID), inspect.Call(op.Request, want, op.result.Err))
	}
}

// copyMessages returns a response whose messages are edited copies.
func copyMessages(resp wire.Response, edit func(*wire.Message)) wire.Response {
	switch r := resp.(type) {
	case *wire.ReceiveMessageResponse:
		c := *r
		c.Messages = slices.Clone(r.Messages)
		for i := range c.Messages {
			edit(&c.Messages[i])
		}
		return &c
	case *wire.PeekResponse:
		c := *r
		c.Messages = slices.Clone(r.Messages)
		for i := range c.Messages {
			edit(&c.Messages[i].Message)
		}
		return &c
	}
	return resp
}
