package wire

import "context"

// AttributesOf returns the attributes of a queue or topic that a request sets.
func AttributesOf(req Request) Pairs {
	switch req := req.(type) {
	case *CreateQueueRequest:
		return req.Attributes
	case *SetQueueAttributesRequest:
		return req.Attributes
	case *CreateTopicRequest:
		return req.Attributes
	case *SetTopicAttributesRequest:
		return Pairs{req.Attribute}
	}
	return nil
}

// ReadAttributes returns the attributes of a queue or topic, or none if it does not exist. No policy applies to the request.
func ReadAttributes(ctx context.Context, backend Backend, r Resource) (Pairs, *Error) {
	var req Request = &GetQueueAttributesRequest{QueueRef: QueueRef{Name: r.Name}}
	if r.Kind == TopicKind {
		req = &GetTopicAttributesRequest{TopicRef: TopicRef{Name: r.Name}}
	}
	resp, err := backend.Do(ctx, req)
	if err != nil && err.Code != QueueDoesNotExist && err.Code != NotFound {
		return nil, err
	}

	switch got := resp.(type) {
	case *GetQueueAttributesResponse:
		return got.Attributes, nil
	case *PairsResponse:
		return got.Pairs, nil
	}
	return nil, nil
}
