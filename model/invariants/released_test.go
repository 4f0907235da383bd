package invariants_test

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/model/invariants"
	"sqsd/model/linearize"
	"sqsd/wire"
)

func TestUnseenReleaseMayMakeHandleStale(t *testing.T) {
	deleted, again := Completed(40, 40.1, DeleteMessage("q", "m1#1").OK()), Completed(70, 70.1, Receive("q").Got("m1#2"))
	runCases(t, []Case{
		{Name: "before the delete", Calls: Received(Lost(33, Receive("q")), deleted, again)},
		{Name: "after the delete", Calls: Received(deleted, Lost(41, Receive("q")), again), Violates: model.FinalDelete, Searched: true},
	})
}

func TestReceiveCountRepeatsOnlyAfterRelease(t *testing.T) {
	c := Case{Calls: Received(Completed(40, 40.1, Receive("q").GotWith("m1#2", func(m *wire.Message) {
		m.Attributes = m.Attributes.With("ApproximateReceiveCount", "1")
	})))}
	for released, want := range map[*model.Released]model.Guarantee{
		nil: model.ExclusiveDelivery, {Handles: []string{"m2#1"}}: model.ExclusiveDelivery, {Handles: []string{"m1#1"}}: "",
	} {
		h := c.History()
		first := &h.Operations[len(h.Operations)-2]
		first.ResponseLost, first.Released = true, released
		WantViolation(t, invariants.Check(h), want)
		for _, p := range linearize.Check(h, linearize.DefaultSteps()) {
			if p.Message != "" && (p.Verdict == linearize.Legal) != (want == "") {
				t.Errorf("released %v: the verdict is %s", released, p.Verdict)
			}
		}
	}
}

func TestUnseenReleaseExplainsOnlyOneDeleteOfAMessage(t *testing.T) {
	calls := func(lost ...Timed) []Timed {
		return Received(append(lost,
			Completed(40, 40.1, DeleteMessage("q", "m1#1").OK()), Completed(70, 70.1, Receive("q").Got("m1#2")),
			Completed(110, 110.1, DeleteMessage("q", "m1#2").OK()), Completed(140, 140.1, Receive("q").Got("m1#3")))...)
	}
	runCases(t, []Case{
		{Name: "two receives", Calls: calls(Lost(33, Receive("q")), Lost(34, Receive("q")))},
		{Name: "one receive", Calls: calls(Lost(33, Receive("q"))), Violates: model.FinalDelete},
	})
}
