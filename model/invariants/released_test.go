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
	for released, want := range map[*model.Position]model.Guarantee{nil: model.ExclusiveDelivery, {}: ""} {
		h := c.History()
		first := &h.Operations[len(h.Operations)-2]
		first.ResponseLost, first.Released = true, released
		WantViolation(t, invariants.Check(h), want)
		for _, p := range linearize.Check(h, linearize.DefaultSteps()) {
			if p.Message != "" && (p.Verdict == linearize.Legal) != (want == "") {
				t.Errorf("released at %v: the verdict is %s", released, p.Verdict)
			}
		}
	}
}
