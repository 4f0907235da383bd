package spec

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

func TestCatalog(t *testing.T) {
	runCases(t, []testCase{
		{"two creates with different attributes succeed", at(0, Created("q"), Created("q", "DelaySeconds", "1")), model.Linearizable},
		{"response names another queue", at(0, Create("q").Result(&wire.CreateQueueResponse{QueueURL: "p"})), model.Linearizable},
		{"queue is rejected without reason", at(0, Create("q").Rejected(wire.QueueNameExists)), model.Linearizable},
		{"deleted queue accepts a send", at(0, Created("q"), DeleteQueue("q").OK(), Send("q", "a").Sent("m1")), model.AtomicPurge},
		{"deleted queue is recreated too soon", story(at(0, Created("q"), DeleteQueue("q").OK()), at(59_999, Created("q"))),
			model.AtomicPurge},
		{"nonexistent queue has a URL", at(0, GetURL("q").Result(&wire.GetQueueURLResponse{QueueURL: "q"})), model.Linearizable},
		{"queue is not found", at(0, Created("q"), Send("q", "a").Rejected(wire.QueueDoesNotExist)), model.Linearizable},
		{"queue is missing from the listing", at(0, Created("a"), Created("b"), List(wire.ListQueuesRequest{}, "", "b")), model.Linearizable},
		{"deleted queue is listed", at(0, Created("a"), DeleteQueue("a").OK(), List(wire.ListQueuesRequest{}, "", "a")), model.Linearizable},

		{"create is idempotent in the attributes given", at(0, Created("q", "DelaySeconds", "1"), Created("q"),
			Created("q", "DelaySeconds", "1")), ""},
		{"create compares with current values", at(0, Created("q", "DelaySeconds", "1"), SetAttributes("q", "DelaySeconds", "2").OK(),
			Create("q", "DelaySeconds", "1").Rejected(wire.QueueNameExists), Created("q", "DelaySeconds", "2")), ""},
		{"create compares with defaults", at(0, Created("q"), Created("q", "VisibilityTimeout", "30"),
			Create("q", "VisibilityTimeout", "31").Rejected(wire.QueueNameExists)), ""},
		{"deleted name is rejected for a minute", story(at(0, Created("q")), at(5, DeleteQueue("q").OK()),
			at(60_004, Create("q").Rejected(wire.QueueDeletedRecently)), at(60_005, Created("q"))), ""},
		{"recreated queue starts empty with defaults",
			story(at(0, Created("q", "VisibilityTimeout", "9"), Send("q", "a").Sent("m1"), DeleteQueue("q").OK()), at(60_000, Created("q"),
				Receive("q").Got(), allAttributes("q", "CreatedTimestamp", "60", "LastModifiedTimestamp", "60"))), ""},
		{"every action fails on a missing queue",
			at(0, DeleteQueue("q").Rejected(wire.QueueDoesNotExist), Purge("q").Rejected(wire.QueueDoesNotExist),
				GetURL("q").Rejected(wire.QueueDoesNotExist), SetAttributes("q").Rejected(wire.QueueDoesNotExist),
				GetAttributes("q").Rejected(wire.QueueDoesNotExist), Receive("q").Rejected(wire.QueueDoesNotExist),
				DeleteMessage("q", "h").Rejected(wire.QueueDoesNotExist), ChangeVisibility("q", "h", 1).Rejected(wire.QueueDoesNotExist)), ""},
		{"lists are in name order, by prefix, in pages", at(0, Created("b"), Created("ab"), Created("aa"), Created("ac"),
			List(wire.ListQueuesRequest{}, "", "aa", "ab", "ac", "b"),
			List(wire.ListQueuesRequest{QueueNamePrefix: "a"}, "", "aa", "ab", "ac"),
			List(wire.ListQueuesRequest{QueueNamePrefix: "a", MaxResults: wire.Int(2)}, "ab", "aa", "ab"),
			List(wire.ListQueuesRequest{QueueNamePrefix: "a", MaxResults: wire.Int(2), After: "ab"}, "", "ac"),
			List(wire.ListQueuesRequest{MaxResults: wire.Int(4)}, "", "aa", "ab", "ac", "b")), ""},
	})
}

func TestCreateQueueComparesTagsAndPolicySemantics(t *testing.T) {
	policy := func(sid, action string) []string {
		return []string{"Policy", `{"Statement":{"Sid":"` + sid + `","Effect":"Allow","Principal":"*","Action":"` + action + `"}}`}
	}
	tagged := func(s Exchange, value string) Exchange {
		s.Req.(*wire.CreateQueueRequest).Tags = wire.Pairs{{Name: "team", Value: value}}
		return s
	}
	first := tagged(Created("q", policy("a", "sqs:SendMessage")...), "a")
	runCases(t, []testCase{
		{"different tags are accepted", at(0, first, tagged(Created("q"), "b")), model.Linearizable},
		{"different statement ID is rejected", at(0, first,
			Create("q", policy("b", "sqs:SendMessage")...).Rejected(wire.QueueNameExists)), model.Linearizable},

		{"only a semantic difference is rejected", at(0, first, Created("q"), tagged(Created("q"), "a"),
			tagged(Create("q"), "b").Rejected(wire.QueueNameExists), Created("q", policy("b", "SQS:sendmessage")...),
			Create("q", policy("a", "sqs:PurgeQueue")...).Rejected(wire.QueueNameExists)), ""},
	})
}

func TestPurge(t *testing.T) {
	three := at(0, Created("q"), Send("q", "a").Sent("m1"), Send("q", "b").Sent("m2"), SendDelayed("q", "c", 9).Sent("m3"),
		ReceiveMax("q", 1).Got("m1#1"))
	runCases(t, []testCase{
		{"delayed message survives", story(three, at(1, Purge("q").OK()), at(9000, Receive("q").Got("m3#1"))), model.AtomicPurge},
		{"later send in the same millisecond is purged", story(three, at(1, Purge("q").OK(), Send("q", "d").Sent("m4"),
			Receive("q").Got())), model.AtomicPurge},
		{"message sent later is missing", story(three, at(1, Purge("q").OK()), at(2, Send("q", "d").Sent("m4"), Receive("q").Got())),
			model.PromptDelivery},
		{"second purge is accepted too soon", story(three, at(1, Purge("q").OK()), at(60_000, Purge("q").OK())), model.Linearizable},

		{"purge removes visible, delayed and in-flight messages", story(three, at(1, Purge("q").OK(), allAttributes("q"))), ""},
		{"later send survives", story(three, at(1, Purge("q").OK(), Send("q", "d").Sent("m4"), Receive("q").Got("m4#1"))), ""},
		{"second purge is rejected for a minute", story(three, at(1, Purge("q").OK()), at(60_000, Purge("q").Rejected(wire.PurgeQueueInProgress)),
			at(60_001, Purge("q").OK())), ""},
		{"handles of purged messages have no effect", story(three, at(1, Purge("q").OK(), DeleteMessage("q", "m1#1").OK(),
			ChangeVisibility("q", "m1#1", 1).Rejected(wire.InvalidParameterValue))), ""},
	})
}
