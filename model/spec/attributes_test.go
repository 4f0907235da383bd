package spec

import (
	"strconv"
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

func TestAttributesAndCounters(t *testing.T) {
	queue := at(0, Created("q", "MessageRetentionPeriod", "60"))
	filled := story(queue, at(0, Send("q", "a").Sent("m1"), Send("q", "b").Sent("m2"), SendDelayed("q", "c", 9).Sent("m3"),
		ReceiveMax("q", 1).Got("m1#1")))
	runCases(t, []testCase{
		{"counter is wrong", story(filled, at(1, counterAttributes("q", 2, 0, 1))), model.Linearizable},
		{"attribute is missing", story(queue, at(1, GetAttributes("q").Result(&wire.GetQueueAttributesResponse{}))), model.Linearizable},
		{"acknowledged change is lost", story(queue, at(1, SetAttributes("q", "VisibilityTimeout", "9").OK(),
			allAttributes("q", "MessageRetentionPeriod", "60"))), model.Linearizable},
		{"unexpected attribute is returned", story(queue, at(1, allAttributes("q", "MessageRetentionPeriod", "60", "Policy", "{}"))),
			model.Linearizable},
		{"change is rejected without reason", story(queue, at(1, SetAttributes("q", "VisibilityTimeout", "9").
			Rejected(wire.InvalidAttributeValue))), model.Linearizable},

		{"defaults of a fresh queue", at(0, Created("q"), allAttributes("q")), ""},
		{"counters are exact and sum to the stored messages", story(filled, at(1, counterAttributes("q", 1, 1, 1))), ""},
		{"message counts as visible after its delay", story(filled, at(9000, counterAttributes("q", 2, 1, 0))), ""},
		{"message counts as visible after its timeout", story(filled, at(30_000, counterAttributes("q", 3, 0, 0))), ""},
		{"attribute change is visible with its timestamp", story(queue, at(7100, SetAttributes("q", "VisibilityTimeout", "9").OK(),
			allAttributes("q", "MessageRetentionPeriod", "60", "VisibilityTimeout", "9", "LastModifiedTimestamp", "7"))), ""},
		{"KMS key disables managed encryption, and its removal does not enable it",
			at(0, Created("q"), SetAttributes("q", "KmsMasterKeyId", "k").OK(),
				allAttributes("q", "KmsMasterKeyId", "k", "KmsDataKeyReusePeriodSeconds", "300", "SqsManagedSseEnabled", "false"),
				SetAttributes("q", "KmsMasterKeyId", "").OK(), allAttributes("q", "SqsManagedSseEnabled", "false")), ""},
		{"empty value removes the policy", at(0, Created("q", "Policy", "{}"), SetAttributes("q", "Policy", "").OK(),
			allAttributes("q")), ""},
	})
}

// allAttributes reads all attributes of a queue created at time 0 with defaults, except for the given changes.
func allAttributes(queue string, changes ...string) Exchange {
	set := wire.Pairs{
		{Name: "ApproximateNumberOfMessages", Value: "0"},
		{Name: "ApproximateNumberOfMessagesDelayed", Value: "0"},
		{Name: "ApproximateNumberOfMessagesNotVisible", Value: "0"},
		{Name: "CreatedTimestamp", Value: "0"},
		{Name: "DelaySeconds", Value: "0"},
		{Name: "LastModifiedTimestamp", Value: "0"},
		{Name: "MaximumMessageSize", Value: "1048576"},
		{Name: "MessageRetentionPeriod", Value: "345600"},
		{Name: "QueueArn", Value: "arn:aws:sqs:here:1:" + queue},
		{Name: "ReceiveMessageWaitTimeSeconds", Value: "0"},
		{Name: "SqsManagedSseEnabled", Value: "true"},
		{Name: "VisibilityTimeout", Value: "30"},
	}
	for i := 0; i < len(changes); i += 2 {
		set = set.With(changes[i], changes[i+1])
	}
	return GetAttributes(queue).Result(&wire.GetQueueAttributesResponse{Attributes: set})
}

// counterAttributes is allAttributes with a retention period of one minute and the given counters.
func counterAttributes(queue string, visible, inFlight, delayed int) Exchange {
	return allAttributes(queue, "MessageRetentionPeriod", "60",
		"ApproximateNumberOfMessages", strconv.Itoa(visible),
		"ApproximateNumberOfMessagesNotVisible", strconv.Itoa(inFlight),
		"ApproximateNumberOfMessagesDelayed", strconv.Itoa(delayed))
}

// fifoAttributes is allAttributes for FIFOQueue.
func fifoAttributes(changes ...string) Exchange {
	return allAttributes(FIFOQueue, append([]string{"FifoQueue", "true", "ContentBasedDeduplication", "false", "DeduplicationScope", "queue",
		"FifoThroughputLimit", "perQueue"}, changes...)...)
}
