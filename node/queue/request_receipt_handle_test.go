package queue

import (
	"strings"
	"testing"

	"sqsd/wire"
)

func TestHandleErrorTexts(t *testing.T) {
	const gone = "Message does not exist or is not available for visibility timeout change"
	for _, c := range []struct{ name, story, queue, reason string }{
		{"deleted", "delete q m#1", "q", gone},
		{"received again", "receive q", "q", gone},
		{"expired in a FIFO queue", "change q.fifo m#1 timeout=0", "q.fifo", "The receipt handle has expired"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newScript(t, map[string]bool{})
			for _, line := range []string{
				"create q VisibilityTimeout=0", "send q body=m", "receive q",
				"create q.fifo FifoQueue=true", "send q.fifo body=m", "receive q.fifo", c.story,
			} {
				s.line(strings.Fields(line))
			}
			ref, handle := wire.QueueRef{Name: c.queue}, s.handles[c.queue+":m#1"]
			alone := s.apply(&wire.ChangeMessageVisibilityRequest{QueueRef: ref, ReceiptHandle: handle, VisibilityTimeout: wire.Int(1)})
			want := "Value " + handle + " for parameter ReceiptHandle is invalid. Reason: " + c.reason + "."
			if err := alone.Err; err == nil || err.Code != wire.InvalidParameterValue || err.Text != want {
				t.Errorf("got %v, want %s", err, want)
			}
			batch := s.apply(&wire.ChangeMessageVisibilityBatchRequest{QueueRef: ref, Entries: []wire.ChangeMessageVisibilityBatchEntry{
				{ID: "e", ReceiptHandle: handle, VisibilityTimeout: wire.Int(1)},
			}}).Response.(*wire.BatchResponse)
			if len(batch.Failed) != 1 || batch.Failed[0].Code != "ReceiptHandleIsInvalid" || batch.Failed[0].Message != c.reason {
				t.Errorf("in a batch: got %+v, want %s", batch, c.reason)
			}
		})
	}
}
