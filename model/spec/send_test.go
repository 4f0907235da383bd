package spec

import (
	"strings"
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

func TestSend(t *testing.T) {
	long := strings.Repeat("x", 1024)
	signed := wire.QueueRef{Caller: wire.Caller{Identity: "me"}, Name: "q"}
	rich := Exchange{Req: &wire.SendMessageRequest{QueueRef: signed, NewMessage: wire.NewMessage{
		MessageBody:             "a",
		MessageAttributes:       wire.MessageAttributes{{Name: "k", DataType: "String", StringValue: "x"}},
		MessageSystemAttributes: wire.MessageAttributes{{Name: "AWSTraceHeader", DataType: "String", StringValue: "Root=1"}},
		MessageGroupID:          "tenant",
	}}}
	runCases(t, []testCase{
		{"oversized message is accepted", at(0, Created("q", "MaximumMessageSize", "1024"),
			Send("q", long+"y").Sent("m1")), model.Linearizable},
		{"standard queue returns a sequence number",
			at(0, Created("q"), Send("q", "a").Result(&wire.SendMessageResponse{MessageID: "m1", SequenceNumber: "1"})), model.Linearizable},
		{"attribute is lost", at(0, Created("q"), rich.Sent("m1"), Receive("q").GotWith("m1#1", func(m *wire.Message) {
			m.MessageAttributes = nil
		})), model.NoSilentCorruption},
		{"system attribute is lost", at(0, Created("q"), rich.Sent("m1"), Receive("q").GotWith("m1#1", func(m *wire.Message) {
			m.Attributes = m.Attributes.Without("AWSTraceHeader")
		})), model.Linearizable},
		{"unexpected attribute is returned", at(0, Created("q"), Send("q", "a").Sent("m1"),
			Receive("q").GotWith("m1#1", func(m *wire.Message) {
				m.Attributes = m.Attributes.With("SequenceNumber", "1")
			})), model.Linearizable},

		{"size limit is inclusive", at(0, Created("q", "MaximumMessageSize", "1024"), Send("q", long).Sent("m1"),
			Send("q", long+"y").Rejected(wire.InvalidParameterValue)), ""},
		{"attributes round-trip", at(0, Created("q"), rich.Sent("m1"), Receive("q").Got("m1#1")), ""},
	})
}

func TestBatches(t *testing.T) {
	five := at(0, Created("q"), BatchSend("q", "a", "!b", "c").Results("a=m1", "b!", "c=m2"), ReceiveMax("q", 1).Got("m1#1"))
	entries := func(handles ...string) (all []wire.DeleteMessageBatchEntry) {
		for _, h := range handles {
			all = append(all, wire.DeleteMessageBatchEntry{ID: "id-" + h, ReceiptHandle: h})
		}
		return all
	}
	deletes := func(handles ...string) Exchange {
		return Exchange{Req: &wire.DeleteMessageBatchRequest{QueueRef: Ref("q"), Entries: entries(handles...)}}
	}
	changeAll := func(timeout int32, handles ...string) Exchange {
		req := &wire.ChangeMessageVisibilityBatchRequest{QueueRef: Ref("q")}
		for _, e := range entries(handles...) {
			req.Entries = append(req.Entries, wire.ChangeMessageVisibilityBatchEntry{ID: e.ID, ReceiptHandle: e.ReceiptHandle,
				VisibilityTimeout: wire.Int(timeout)})
		}
		return Exchange{Req: req}
	}
	response := func(failed []wire.BatchResultError, ids ...string) *wire.BatchResponse {
		resp := &wire.BatchResponse{Failed: failed}
		for _, id := range ids {
			resp.Successful = append(resp.Successful, wire.BatchResultEntry{ID: id})
		}
		return resp
	}
	invalid := []wire.BatchResultError{Failure("id-nonsense", wire.ReceiptHandleIsInvalid)}
	runCases(t, []testCase{
		{"entry is missing from the response", at(0, Created("q"), BatchSend("q", "a", "b").Results("a=m1")), model.Linearizable},
		{"invalid entry is accepted", at(0, Created("q"), BatchSend("q", "a", "!b").Results("a=m1", "b=m2")), model.Linearizable},
		{"entry has two results", at(0, Created("q"), BatchSend("q", "a").Results("a=m1", "a=m2")), model.Linearizable},
		{"results are out of order", at(0, Created("q"), BatchSend("q", "a", "b").Results("b=m2", "a=m1")), model.Linearizable},
		{"order of a batch is lost", story(at(0, Created("q"), BatchSend("q", "a", "b").Results("a=m1", "b=m2"),
			ReceiveMax("q", 1).Got("m2#1"))), model.Linearizable},
		{"bad handle is accepted in a batch", story(five, at(1, deletes("nonsense").Result(response(nil, "id-nonsense")))), model.Linearizable},

		{"first of two changes to one message wins", story(five, at(1, Changes("m1#1", 0, 5), Receive("q").Got("m1#2", "m2#1"))),
			model.ExclusiveDelivery},

		{"entries apply in order", story(five, at(1, Changes("m1#1", 5, 0), Receive("q").Got("m1#2", "m2#1"),
			deletes("m1#1", "m1#2", "m1#1").Result(response(nil, "id-m1#1", "id-m1#2", "id-m1#1")),
			changeAll(0, "m1#2").Result(response([]wire.BatchResultError{Failure("id-m1#2", wire.ReceiptHandleIsInvalid)})))), ""},
		{"entries succeed and fail independently", story(five, at(1, deletes("m1#1", "nonsense").Result(response(invalid, "id-m1#1")),
			Receive("q").Got("m2#1"), changeAll(0, "nonsense", "m2#1").Result(response(invalid, "id-m2#1")),
			Receive("q").Got("m2#2"))), ""},
		{"change of a deleted message is ReceiptHandleIsInvalid in a batch", story(five, at(1, DeleteMessage("q", "m1#1").OK(),
			changeAll(1, "m1#1").Result(response([]wire.BatchResultError{Failure("id-m1#1", wire.ReceiptHandleIsInvalid)})))), ""},
		{"twelve-hour limit applies in a batch", story(five, at(1, changeAll(43_200, "m1#1").
			Result(response([]wire.BatchResultError{Failure("id-m1#1", wire.InvalidParameterValue)})))), ""},
	})
}
