package spec_test

import (
	"testing"

	"sqsd/model"
	"sqsd/model/check"
	. "sqsd/model/internal/modeltest"
	"sqsd/model/invariants"
	"sqsd/model/linearize"
	"sqsd/model/spec"
	"sqsd/wire"
)

func TestInvariantsAcceptCorrectHistories(t *testing.T) {
	for name, h := range spec.CorrectHistories(100) {
		h.Commits = nil
		for _, v := range invariants.Check(h) {
			t.Errorf("%s: %v", name, v)
		}
	}
}

func TestSearchAcceptsCorrectHistories(t *testing.T) {
	for name, h := range spec.CorrectHistories(60) {
		for _, p := range linearize.Check(h, linearize.DefaultSteps()) {
			if p.Verdict != linearize.Legal {
				t.Errorf("%s: %s: %v", name, p.Verdict, p.Violation())
			}
		}
	}
}

func TestInvariantsUseLogToResolveUnknownOutcomes(t *testing.T) {
	short := &wire.ReceiveMessageRequest{QueueRef: Ref("q"), VisibilityTimeout: wire.Int(1), MaxNumberOfMessages: wire.Int(10)}
	h := spec.Sequence(Create("q").Req, Send("q", "a").Req, short, &model.Tick{}, Receive("q").Req, Purge("q").Req)
	h.Operations[2].Unknown, h.Operations[2].At, h.Operations[2].Return = true, nil, model.Never
	WantViolation(t, invariants.Check(h), "")
	// The log has the receive with a visibility timeout of one second, so the message must be visible long after it.
	const second = 1e9
	for _, i := range []int{4, 5} {
		h.Operations[i].Call += 20 * second
		h.Operations[i].Return += 20 * second
	}
	WantViolation(t, invariants.Check(h), model.PromptDelivery)
	h.Commits = nil
	WantViolation(t, invariants.Check(h), "")
}

func TestCorruptionIsFound(t *testing.T) {
	if testing.Short() {
		t.Skip("checks thousands of histories")
	}
	for _, c := range spec.Corruptions() {
		t.Run(c.Name, func(t *testing.T) {
			corrupted, missed, blackBox := 0, 0, 0
			for seed := range uint64(60) {
				h, ok := c.Generate(seed)
				if !ok {
					continue
				}
				corrupted++
				if len(spec.Replay(h)) == 0 {
					missed++
					t.Errorf("seed %d: the replay misses it", seed)
				}
				h.Commits = nil
				for i := range h.Operations {
					h.Operations[i].At = nil
				}
				if len(check.Run(h).Violations) > 0 {
					blackBox++
				}
			}
			t.Logf("%d histories corrupted, %d found by replay, %d found without the log", corrupted, corrupted-missed, blackBox)
			if corrupted == 0 || blackBox*100 < c.BlackBox*corrupted {
				t.Errorf("%d of %d corrupted histories are found without the log, want %d %%", blackBox, corrupted, c.BlackBox)
			}
		})
	}
}
