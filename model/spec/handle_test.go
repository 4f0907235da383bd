package spec

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

func TestHandles(t *testing.T) {
	held := at(0, Created("q"), Created("p"), Send("q", "a").Sent("m1"), Receive("q").Got("m1#1"))
	again := story(held, at(30_000, Receive("q").Got("m1#2")))
	recreated := story(held, at(1, DeleteQueue("q").OK()), at(60_001, Created("q")))
	runCases(t, []testCase{
		{"delete with a stale handle returns an error", story(again, at(30_001, DeleteMessage("q", "m1#1").
			Rejected(wire.ReceiptHandleIsInvalid))), model.StaleHandles},
		{"change with a stale handle succeeds", story(again, at(30_001, ChangeVisibility("q", "m1#1", 5).OK())), model.StaleHandles},
		{"handle works on another queue", story(held, at(1, DeleteMessage("p", "m1#1").OK())), model.StaleHandles},
		{"handle works on a recreated queue", story(recreated, at(60_002, DeleteMessage("q", "m1#1").OK())), model.StaleHandles},
		{"invalid handle is accepted", story(held, at(1, DeleteMessage("q", "nonsense").OK())), model.Linearizable},
		{"delete with the current handle fails", story(held, at(1, DeleteMessage("q", "m1#1").Rejected(wire.ReceiptHandleIsInvalid))),
			model.Linearizable},
		{"delivery is held for more than twelve hours", story(held, at(1, ChangeVisibility("q", "m1#1", 43_200).OK())), model.Linearizable},
		{"early delivery is not blamed on a stale delete", story(again, at(30_001, DeleteMessage("q", "m1#1").OK(),
			Receive("q").Got("m1#3"))), model.ExclusiveDelivery},
		{"release is ignored", story(held, at(1, release("q", "m1#1"), Receive("q").Got())), model.PromptDelivery},
		{"released receive counts", story(held, at(1, release("q", "m1#1"), Receive("q").Got("m1#2"))), model.Linearizable},

		{"current handle deletes", story(held, at(1, DeleteMessage("q", "m1#1").OK()), at(30_000, Receive("q").Got())), ""},
		{"expired handle deletes a message that was not redelivered", story(held, at(30_000, DeleteMessage("q", "m1#1").OK(),
			Receive("q").Got())), ""},
		{"delete with a stale handle succeeds without effect", story(again, at(30_001, DeleteMessage("q", "m1#1").OK()),
			at(60_000, Receive("q").Got("m1#3"))), ""},
		{"delete is idempotent", story(held, at(1, DeleteMessage("q", "m1#1").OK(), DeleteMessage("q", "m1#1").OK())), ""},
		{"handle of a deleted message cannot change it", story(held, at(1, DeleteMessage("q", "m1#1").OK(),
			ChangeVisibility("q", "m1#1", 1).Rejected(wire.InvalidParameterValue))), ""},
		{"handles of other and earlier queues are rejected",
			story(recreated, at(60_002, DeleteMessage("q", "m1#1").Rejected(wire.QueueDoesNotExist),
				ChangeVisibility("p", "m1#1", 1).Rejected(wire.ReceiptHandleIsInvalid),
				DeleteMessage("p", "nonsense").Rejected(wire.ReceiptHandleIsInvalid))), ""},
		{"new timeout starts at the change", story(held, at(10_000, ChangeVisibility("q", "m1#1", 5).OK()), at(14_999, Receive("q").Got()),
			at(15_000, Receive("q").Got("m1#2"))), ""},
		{"change extends the timeout", story(held, at(29_999, ChangeVisibility("q", "m1#1", 30).OK()), at(59_998, Receive("q").Got()),
			at(59_999, Receive("q").Got("m1#2"))), ""},
		{"change to 0 releases the message", story(held, at(1, ChangeVisibility("q", "m1#1", 0).OK(), Receive("q").Got("m1#2"))), ""},
		{"change hides a visible message without counting as a receive", story(held, at(40_000, ChangeVisibility("q", "m1#1", 10).OK(),
			Receive("q").Got()), at(50_000, Receive("q").Got("m1#2"))), ""},
		{"total timeout of twelve hours is allowed", story(held, at(0, ChangeVisibility("q", "m1#1", 43_200).OK()),
			at(1, ChangeVisibility("q", "m1#1", 43_200).Rejected(wire.InvalidParameterValue)), at(43_199_999, Receive("q").Got()),
			at(43_200_000, Receive("q").Got("m1#2"))), ""},
		{"release ignores stale handles", story(again, at(30_001, release("q", "m1#1"), Receive("q").Got(),
			release("q", "m1#2"), Receive("q").Same("m1#3"))), ""},
		{"release does not hide a visible message", story(held, at(40_000, release("q", "m1#1"),
			allAttributes("q", "ApproximateNumberOfMessages", "1"))), ""},
		{"release on a deleted queue has no effect", story(held, at(1, DeleteQueue("q").OK(), release("q", "m1#1"))), ""},
		{"tick advances time", story(held, at(30_000, tick(), allAttributes("q", "ApproximateNumberOfMessages", "1"))), ""},
	})
}
