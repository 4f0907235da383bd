package spec

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

func TestAttributesAndCounters(t *testing.T) {
	queue := at(0, Created("q", "MessageRetentionPeriod", "60"))
	filled := story(queue, at(0, Send("q", "a").Sent("m1"), Send("q", "b").Sent("m2"), SendDelayed("q", "c", 9).Sent("m3"),
		ReceiveMax("q", 1).Got("m1#1")))
	runScenarios(t, []scenario{
		{"counter is wrong", story(filled, at(1, GetAttributes("q").Counters("q", 2, 0, 1))), model.Linearizable},
		{"attribute is missing", story(queue, at(1, GetAttributes("q").Result(&wire.GetQueueAttributesResponse{}))), model.Linearizable},
		{"acknowledged change is lost", story(queue, at(1, SetAttributes("q", "VisibilityTimeout", "9").OK(),
			GetAttributes("q").All("q", "MessageRetentionPeriod", "60"))), model.Linearizable},
		{"unexpected attribute is returned", story(queue, at(1, GetAttributes("q").All("q", "MessageRetentionPeriod", "60", "Policy", "{}"))),
			model.Linearizable},
		{"change is rejected without reason", story(queue, at(1, SetAttributes("q", "VisibilityTimeout", "9").
			Rejected(wire.InvalidAttributeValue))), model.Linearizable},

		{"defaults of a fresh queue", at(0, Created("q"), GetAttributes("q").All("q")), ""},
		{"counters are exact and sum to the stored messages", story(filled, at(1, GetAttributes("q").Counters("q", 1, 1, 1))), ""},
		{"message counts as visible after its delay", story(filled, at(9000, GetAttributes("q").Counters("q", 2, 1, 0))), ""},
		{"message counts as visible after its timeout", story(filled, at(30_000, GetAttributes("q").Counters("q", 3, 0, 0))), ""},
		{"attribute change is visible with its timestamp", story(queue, at(7100, SetAttributes("q", "VisibilityTimeout", "9").OK(),
			GetAttributes("q").All("q", "MessageRetentionPeriod", "60", "VisibilityTimeout", "9", "LastModifiedTimestamp", "7"))), ""},
		{"KMS key disables managed encryption, and its removal does not enable it",
			at(0, Created("q"), SetAttributes("q", "KmsMasterKeyId", "k").OK(),
				GetAttributes("q").All("q", "KmsMasterKeyId", "k", "KmsDataKeyReusePeriodSeconds", "300", "SqsManagedSseEnabled", "false"),
				SetAttributes("q", "KmsMasterKeyId", "").OK(), GetAttributes("q").All("q", "SqsManagedSseEnabled", "false")), ""},
		{"empty value removes the policy", at(0, Created("q", "Policy", "{}"), SetAttributes("q", "Policy", "").OK(),
			GetAttributes("q").All("q")), ""},
	})
}
