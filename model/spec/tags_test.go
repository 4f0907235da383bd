package spec

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

func TestTags(t *testing.T) {
	untag := Exchange{Req: &wire.UntagQueueRequest{QueueRef: Ref("q"), TagKeys: wire.Names{"a", "unknown"}}}
	base := at(0, Exchange{Req: &wire.CreateQueueRequest{QueueName: "q", Tags: Pairs("a", "1")}}.
		Result(&wire.CreateQueueResponse{QueueURL: "q"}))
	runCases(t, []testCase{
		{"tag is lost", story(base, at(1, Tagged("b", "2").OK(), Tags("b", "2"))), model.Linearizable},
		{"tag keeps its old value", story(base, at(1, Tagged("a", "2").OK(), Tags("a", "1"))), model.Linearizable},
		{"removed tag remains", story(base, at(1, untag.OK(), Tags("a", "1"))), model.Linearizable},
		{"tags survive queue deletion", story(base, at(1, DeleteQueue("q").OK()), at(60_001, Created("q"), Tags("a", "1"))), model.Linearizable},
		{"tags are merged, overwritten and removed", story(base, at(1, Tagged("a", "2", "b", "").OK(), Tags("a", "2", "b", ""),
			untag.OK(), Tags("b", ""))), ""},
		{"second create with other tags is rejected", story(base,
			at(1, Exchange{Req: &wire.CreateQueueRequest{QueueName: "q", Tags: Pairs("z", "9")}}.Rejected(wire.QueueNameExists),
				Tags("a", "1"))), ""},
	})
}

func TestPermissions(t *testing.T) {
	runCases(t, []testCase{
		{"label is used twice", at(0, Created("q"), Grant("x").OK(), Grant("x").OK()), model.Linearizable},
		{"unknown label is removed", at(0, Created("q"), Revoke("x").OK()), model.Linearizable},
		{"permission is lost", at(0, Created("q"), Grant("x").OK(), allAttributes("q")), model.Linearizable},
		{"permissions are added and removed", at(0, Created("q"), Grant("x").OK(), Grant("x").Rejected(wire.InvalidParameterValue),
			allAttributes("q", "Policy", PolicyOf("x")), Revoke("x").OK(), allAttributes("q")), ""},
	})
}
