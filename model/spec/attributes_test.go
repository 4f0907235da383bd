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
		{"a counter is wrong", story(filled, at(1, GetAttributes("q").Counters("q", 2, 0, 1))), model.Linearizable},
		{"an attribute is missing", story(queue, at(1, GetAttributes("q").Result(&wire.GetQueueAttributesResponse{}))), model.Linearizable},
		{"an acknowledged change is lost", story(queue, at(1, SetAttributes("q", "VisibilityTimeout", "9").OK(),
			GetAttributes("q").All("q", "MessageRetentionPeriod", "60"))), model.Linearizable},
		{"an attribute is made up", story(queue, at(1, GetAttributes("q").All("q", "MessageRetentionPeriod", "60", "Policy",
			"{}"))), model.Linearizable},
		{"a change is refused without reason", story(queue, at(1, SetAttributes("q", "VisibilityTimeout", "9").
			Rejected(wire.InvalidAttributeValue))), model.Linearizable},

		{"the defaults of a fresh queue", at(0, Created("q"), GetAttributes("q").All("q")), ""},
		{"counters are exact and sum to what is stored", story(filled, at(1, GetAttributes("q").Counters("q", 1, 1, 1))), ""},
		{"a delay that is over counts as visible", story(filled, at(9000, GetAttributes("q").Counters("q", 2, 1, 0))), ""},
		{"a timeout that is over counts as visible", story(filled, at(30_000, GetAttributes("q").Counters("q", 3, 0, 0))), ""},
		{"a change of attributes is seen, with its time", story(queue, at(7100, SetAttributes("q", "VisibilityTimeout", "9").OK(),
			GetAttributes("q").All("q", "MessageRetentionPeriod", "60", "VisibilityTimeout", "9", "LastModifiedTimestamp", "7"))), ""},
		{"an own key turns managed encryption off, and its removal leaves it off", at(0, Created("q"),
			SetAttributes("q", "KmsMasterKeyId", "k").OK(), GetAttributes("q").All("q", "KmsMasterKeyId", "k",
				"KmsDataKeyReusePeriodSeconds", "300", "SqsManagedSseEnabled", "false"),
			SetAttributes("q", "KmsMasterKeyId", "").OK(), GetAttributes("q").All("q", "SqsManagedSseEnabled", "false")), ""},
		{"an empty policy removes it", at(0, Created("q", "Policy", "{}"), SetAttributes("q", "Policy", "").OK(),
			GetAttributes("q").All("q")), ""},
	})
}
