package console

import (
	"testing"

	"sqsd/wire"
)

// The message list and the filtered redrive share this filter, so an accidental match moves a message.
func TestAMessageFilterIgnoresGeneratedValues(t *testing.T) {
	const id = "0f8f4711-d9cb-469f-a165-708672894711"
	m := &wire.PeekedMessage{State: wire.Visible, Message: wire.Message{
		MessageID: id, Body: "Payment timed out",
		MessageAttributes: wire.MessageAttributes{{Name: "kind", DataType: "String", StringValue: "refund"}},
		Attributes: wire.Pairs{
			{Name: "AWSTraceHeader", Value: "Root=1-47110000-0123456789abcdef01234567"},
			{Name: "ApproximateFirstReceiveTimestamp", Value: "1798264711000"},
			{Name: "ApproximateReceiveCount", Value: "12"},
			{Name: "DeadLetterQueueSourceArn", Value: "arn:aws:sqs:us-east-1:000000004711:orders.fifo"},
			{Name: "MessageDeduplicationId", Value: "9c4711e0"},
			{Name: "MessageGroupId", Value: "tenant-a"},
			{Name: "SenderId", Value: "000000004711"},
			{Name: "SentTimestamp", Value: "1798264711000"},
			{Name: "SequenceNumber", Value: "10000000000000004711"},
		},
	}}
	for find, want := range map[string]bool{
		"": true, "TIMED OUT": true, "refund": true, "kind=refund": true, "tenant-a": true, id: true, id[:8]: true,
		"MessageGroupId=tenant-a": true, "approximatereceivecount=12": true, "MessageDeduplicationId=9c4711e0": true,

		"4711": false, "0f8f": false, "d9cb-469f": false, "orders": false, "sent": false, "count": false, "0000": false,
		"1798264711000": false, "Timestamp=1798": false, "ApproximateReceiveCount=1": false, "id=9c4711e0": false,
	} {
		if got := (&messageList{Find: find}).wants(m); got != want {
			t.Errorf("filter %q matches: %t, want %t", find, got, want)
		}
	}
	undecryptable := &wire.PeekedMessage{State: wire.Visible, Undecryptable: true, Message: wire.Message{Body: "key 4711 is missing"}}
	if (&messageList{Find: "4711"}).wants(undecryptable) {
		t.Error("the filter matches the error text that replaces an undecryptable body")
	}
}
