package world

import (
	"reflect"
	"testing"

	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

func TestSingleMessageRequestHasBatchForm(t *testing.T) {
	for _, req := range []wire.Request{
		&wire.SendMessageRequest{QueueRef: refTo("q"), NewMessage: wire.NewMessage{MessageBody: "m", DelaySeconds: wire.Int(2)}},
		&wire.DeleteMessageRequest{QueueRef: refTo("q"), ReceiptHandle: "#1/1"},
		&wire.ChangeMessageVisibilityRequest{QueueRef: refTo("q"), ReceiptHandle: "#1/1", VisibilityTimeout: wire.Int(3)},
	} {
		batch := otherForm(req)
		if reflect.TypeOf(batch) == reflect.TypeOf(req) {
			t.Errorf("%s has no other form", req.Action())
		}
		if again := otherForm(batch); !reflect.DeepEqual(again, req) {
			t.Errorf("the other form of %s is %s", inspect.Request(batch), inspect.Request(again))
		}
	}
}
