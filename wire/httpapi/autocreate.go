package httpapi

import (
	"net/http"

	"sqsd/wire"
)

// NoAutoCreateHeader exempts a request from [Config.AutoCreateQueues]. Tools that test whether a queue exists send it, with any value.
const NoAutoCreateHeader = "X-Sqsd-No-Auto-Create"

// autoCreates reports whether a missing queue is created for a request.
func (h *Handler) autoCreates(r *http.Request, req wire.Request) bool {
	if !h.config.AutoCreateQueues || r.Header.Get(NoAutoCreateHeader) != "" || IsExtension(r) {
		return false
	}
	switch req.(type) {
	case wire.QueueRequest, *wire.GetQueueURLRequest:
		return true
	}
	return false
}

// createAndRetry handles a request that failed because its queue is missing. The CreateQueue request is the caller's own, so it is
// authorized and audited like any other.
func (h *Handler) createAndRetry(r *http.Request, req wire.Request, requestID string) (wire.Response, *wire.Error) {
	if _, deletes := req.(*wire.DeleteQueueRequest); deletes {
		return wire.Empty{}, nil // creating and deleting the queue would only reserve its name
	}
	if send, ok := req.(*wire.SendMessageRequest); ok && send.HasLongDelay() {
		return nil, wire.CheckDelay(&send.NewMessage, 0) // the new queue would reject it
	}

	if h.config.CheckAutoCreate != nil {
		if err := h.config.CheckAutoCreate(req.Resource().Name); err != nil {
			return nil, notCreated(err.Error())
		}
	}

	create := &wire.CreateQueueRequest{Caller: wire.Caller{Identity: req.By().Identity}, QueueName: req.Resource().Name}
	if h.config.Policies {
		create.Access = h.config.Access(r)
	}
	if wire.IsFIFO(create.QueueName) {
		create.Attributes = wire.Pairs{{Name: wire.AttrFIFOQueue, Value: "true"}}
	}

	_, err := h.backend.Do(r.Context(), create)
	if h.config.Observe != nil {
		action, _ := wire.LookUpAction(wire.QueueKind, create.Action())
		c := call{name: create.Action(), action: action, req: create, caller: create.Caller}
		h.config.Observe(r, c.observed(requestID, err))
	}

	switch {
	case err == nil:
		return h.backend.Do(r.Context(), req)
	case err.Code.SenderFault():
		return nil, notCreated(err.Text)
	}
	return nil, err
}

func notCreated(reason string) *wire.Error {
	return wire.Errorf(wire.QueueDoesNotExist, wire.AbsentQueue+". It cannot be created automatically: %s", reason)
}
