package wire

import "net/http"

// NoAutoCreateHeader exempts a request from [Config.AutoCreateQueues]. Tools that test whether a queue exists send it, with any value.
const NoAutoCreateHeader = "X-Sqsd-No-Auto-Create"

// autoCreates reports whether a missing queue is created for a request.
func (h *Handler) autoCreates(r *http.Request, req Request) bool {
	if !h.config.AutoCreateQueues || r.Header.Get(NoAutoCreateHeader) != "" {
		return false
	}
	switch req.(type) {
	case QueueRequest, *GetQueueURLRequest:
		return true
	}
	return false
}

// createAndRetry handles a request that failed because its queue is missing. The CreateQueue request is the caller's own, so it is
// authorized and audited like any other.
func (h *Handler) createAndRetry(r *http.Request, req Request, requestID string) (Response, *Error) {
	if _, deletes := req.(*DeleteQueueRequest); deletes {
		return Empty{}, nil // creating and deleting the queue would only reserve its name
	}
	create := &CreateQueueRequest{Caller: Caller{Identity: req.By().Identity}, QueueName: req.Resource().Name}
	if h.config.Policies {
		create.Access = NewAccess(r)
	}
	if IsFIFO(create.QueueName) {
		create.Attributes = Pairs{{AttrFIFOQueue, "true"}}
	}
	_, err := h.backend.Do(r.Context(), create)
	if h.config.Observe != nil {
		c := call{name: create.Action(), action: actions[create.Action()], req: create, caller: create.Caller}
		h.config.Observe(r, c.observed(requestID, err))
	}
	switch {
	case err == nil:
		return h.backend.Do(r.Context(), req)
	case err.Code.SenderFault():
		return nil, Errorf(QueueDoesNotExist, absentQueue+". It cannot be created automatically: %s", err.Text)
	}
	return nil, err
}
