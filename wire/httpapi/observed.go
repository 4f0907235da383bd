package httpapi

import (
	"time"

	"sqsd/wire"
)

// Observed describes a request for logs and metrics. It omits attribute and tag values, which may be confidential.
type Observed struct {
	RequestID string
	// Caller is the access key that the request names. If the request is refused, it may be forged. It is empty if anyone may call.
	Caller string
	// Action is the operation. It is empty if the request names none, or if the caller could not prove who it is.
	Action string
	// At most one of Queue and Topic is set.
	Queue, Topic string
	// Changes are the names of the attributes that the call sets.
	Changes []string
	// Err is the request's error, or nil.
	Err *wire.Error
	// Duration is the time from the end of the request body to the response. It is 0 if the request was rejected earlier.
	Duration time.Duration
	// Audited says that the call belongs in an audit log.
	Audited bool
}

// Outcome is "OK", or the code of the error.
func (o *Observed) Outcome() string {
	if o.Err == nil {
		return "OK"
	}
	return o.Err.Code.Query()
}

// ObserveRequest makes the entry in an audit log for a request that did not come through a [Handler].
func ObserveRequest(req wire.Request, refused *wire.Error) *Observed {
	return (&call{name: req.Action(), req: req, caller: *req.By()}).observed("", refused)
}

// maxObserved bounds what logs repeat of a name that may not be valid.
const maxObserved = 128

func (c *call) observed(requestID string, refused *wire.Error) *Observed {
	o := &Observed{
		RequestID: requestID, Caller: wire.Truncate(c.caller.Identity, maxObserved), Action: c.name, Err: refused,
		Audited: c.action.Audited || c.unproven || refused != nil && refused.Code == wire.AccessDenied,
	}
	if !c.began.IsZero() {
		o.Duration = time.Since(c.began)
	}
	if c.req == nil {
		return o
	}
	if resource := c.req.Resource(); resource.Kind == wire.TopicKind {
		o.Topic = wire.Truncate(resource.Name, wire.MaxTopicNameLength)
	} else {
		o.Queue = wire.Truncate(resource.Name, maxObserved)
	}
	var set wire.Pairs
	switch req := c.req.(type) {
	case *wire.CreateQueueRequest:
		set = req.Attributes
	case *wire.SetQueueAttributesRequest:
		set = req.Attributes
	case *wire.CreateTopicRequest:
		set = req.Attributes
	case *wire.SetTopicAttributesRequest:
		set = wire.Pairs{req.Attribute}
	case *wire.SubscribeRequest:
		set = req.Attributes
	case *wire.SetSubscriptionAttributesRequest:
		set = req.Attributes
	}
	for _, p := range set {
		o.Changes = append(o.Changes, wire.Truncate(p.Name, maxObserved))
	}
	return o
}
