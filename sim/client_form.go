package sim

import "sqsd/wire"

// What is done to one message has two forms, a request for it alone and a batch of one. They mean the same, so some clients use
// either.

// otherForm returns a request in its other form, or as it is if it has none.
func otherForm(req wire.Request) wire.Request {
	const only = "only"
	switch r := req.(type) {
	case *wire.SendMessageRequest:
		batch := &wire.SendMessageBatchRequest{QueueRef: r.QueueRef}
		batch.Entries = append(batch.Entries, wire.SendMessageBatchEntry{ID: only, NewMessage: r.NewMessage})
		return batch
	case *wire.SendMessageBatchRequest:
		if len(r.Entries) == 1 && r.Entries[0].Err == nil {
			return &wire.SendMessageRequest{QueueRef: r.QueueRef, NewMessage: r.Entries[0].NewMessage}
		}
	case *wire.DeleteMessageRequest:
		batch := &wire.DeleteMessageBatchRequest{QueueRef: r.QueueRef}
		batch.Entries = append(batch.Entries, wire.DeleteMessageBatchEntry{ID: only, ReceiptHandle: r.ReceiptHandle})
		return batch
	case *wire.DeleteMessageBatchRequest:
		if len(r.Entries) == 1 {
			return &wire.DeleteMessageRequest{QueueRef: r.QueueRef, ReceiptHandle: r.Entries[0].ReceiptHandle}
		}
	case *wire.ChangeMessageVisibilityRequest:
		batch := &wire.ChangeMessageVisibilityBatchRequest{QueueRef: r.QueueRef}
		batch.Entries = append(batch.Entries, wire.ChangeMessageVisibilityBatchEntry{
			ID: only, ReceiptHandle: r.ReceiptHandle, VisibilityTimeout: r.VisibilityTimeout,
		})
		return batch
	case *wire.ChangeMessageVisibilityBatchRequest:
		if len(r.Entries) == 1 {
			e := &r.Entries[0]
			return &wire.ChangeMessageVisibilityRequest{
				QueueRef: r.QueueRef, ReceiptHandle: e.ReceiptHandle, VisibilityTimeout: e.VisibilityTimeout,
			}
		}
	}
	return req
}
