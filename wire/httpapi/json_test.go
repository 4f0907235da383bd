package httpapi

import (
	"reflect"
	"testing"

	"sqsd/wire"
	"sqsd/wire/wiretest"

	"github.com/go-json-experiment/json"
)

// sampleResponses covers every member of every response type. testdata/answers.txt holds their JSON encodings, one per line.
func sampleResponses() []wire.Response {
	sent := wire.SendMessageResponse{MessageID: "id", MD5OfMessageBody: "m", MD5OfMessageAttributes: "a",
		MD5OfMessageSystemAttributes: "s", SequenceNumber: "1"}
	failed := []wire.BatchResultError{{ID: "f", SenderFault: true, Code: "C", Message: "why"}, {ID: "g", Code: "D"}}
	return []wire.Response{
		&wire.CreateQueueResponse{QueueURL: "u"},
		&wire.GetQueueURLResponse{QueueURL: "u"},
		&wire.ListQueuesResponse{QueueURLs: []string{"a", "b"}, NextToken: "t"},
		&wire.ListQueuesResponse{},
		&wire.GetQueueAttributesResponse{Attributes: wire.Pairs{{Name: "A", Value: "1"}, {Name: "B", Value: "2"}}},
		&wire.GetQueueAttributesResponse{},
		&sent,
		&wire.SendMessageBatchResponse{
			Successful: []wire.SendMessageBatchResult{{ID: "1", SendMessageResponse: sent}, {ID: "2"}}, Failed: failed,
		},
		&wire.SendMessageBatchResponse{},
		&wire.BatchResponse{Successful: []wire.BatchResultEntry{{ID: "1"}, {ID: "2"}}, Failed: failed},
		&wire.ReceiveMessageResponse{},
		&wire.ReceiveMessageResponse{Messages: []wire.Message{
			{MessageID: "1", ReceiptHandle: "h", MD5OfBody: "m", Body: "\x7f\n\"é\u2028\U0001F600"},
			{MessageID: "2", Attributes: wire.Pairs{{Name: "SenderId", Value: "s"}}, MD5OfMessageAttributes: "x",
				MessageAttributes: wire.MessageAttributes{
					{Name: "a", DataType: "Binary", BinaryValue: []byte{0, 255}}, {Name: "b", DataType: "String", StringValue: "v"},
				}},
		}},
		&wire.ListDeadLetterSourceQueuesResponse{QueueURLs: []string{"a", "b"}, NextToken: "t"},
		&wire.ListDeadLetterSourceQueuesResponse{},
		&wire.ListQueueTagsResponse{Tags: wire.Pairs{{Name: "a", Value: ""}, {Name: "k", Value: "v"}}},
		&wire.ListQueueTagsResponse{},
		&wire.StartMessageMoveTaskResponse{TaskHandle: "h"},
		&wire.CancelMessageMoveTaskResponse{},
		&wire.ListMessageMoveTasksResponse{},
		&wire.ListMessageMoveTasksResponse{Results: []wire.MoveTaskResult{
			{TaskHandle: "h", Status: wire.MoveTaskRunning, SourceARN: "s", DestinationARN: "d", MaxNumberOfMessagesPerSecond: wire.Int(7),
				ApproximateNumberOfMessagesMoved: 1, ApproximateNumberOfMessagesToMove: 1 << 40, StartedTimestamp: 1493147359900},
			{Status: wire.MoveTaskFailed, SourceARN: "s", FailureReason: "why"},
		}},
	}
}

func TestJSONResponsesRoundTrip(t *testing.T) {
	golden := wiretest.GoldenLines(t, "answers.txt", len(sampleResponses()))
	for i, resp := range sampleResponses() {
		text, err := wire.AppendJSON(nil, resp)
		if err != nil || string(text) != golden[i] {
			t.Fatalf("%s, %v; want %s", text, err, golden[i])
		}
		again := reflect.New(reflect.TypeOf(resp).Elem()).Interface()
		if err := json.Unmarshal(text, again); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if !reflect.DeepEqual(again, resp) {
			t.Errorf("%s became\n%+v, was\n%+v", text, again, resp)
		}
		library, err := json.Marshal(resp)
		if err != nil || string(library) != string(text) {
			t.Errorf("AppendJSON returned %s, json.Marshal returned %s, %v", text, library, err)
		}
	}
}
