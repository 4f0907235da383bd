package model

import (
	"sqsd/model/lists"
	"sqsd/wire"
)

// QueueAttributes returns the attributes that a request assigns to its queue, or nil.
func QueueAttributes(req wire.Request) wire.Pairs {
	switch r := req.(type) {
	case *wire.CreateQueueRequest:
		return r.Attributes
	case *wire.SetQueueAttributesRequest:
		return r.Attributes
	}
	return nil
}

// Sent returns the messages that the response to a send or a Publish acknowledges, or nil.
func Sent(resp wire.Response) []wire.SendMessageResponse {
	switch r := resp.(type) {
	case *wire.SendMessageResponse:
		return []wire.SendMessageResponse{*r}
	case *wire.SendMessageBatchResponse:
		return lists.Map(r.Successful, func(e wire.SendMessageBatchResult) wire.SendMessageResponse { return e.SendMessageResponse })
	case *wire.PublishResponse:
		return r.Messages
	}
	return nil
}
