package world

import (
	"strings"
	"testing"

	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/wire"
)

func TestPanicDuringApplyNamesCommandAndQueue(t *testing.T) {
	s := newTestCluster(t, 1, 1, 1<<20, 4096, "jobs")
	s.call(t, &wire.CreateQueueRequest{QueueName: "jobs"})
	p := s.processes[0]
	v := s.guard(func() {
		p.event(0, func() {
			p.members[0].replica.Submit(&replica.Call{
				Request: &wire.SendMessageRequest{QueueRef: refTo("jobs"), NewMessage: wire.NewMessage{MessageBody: "secret"}},
				Done:    func(replica.Result) { panic("a bug") }, // it is called as soon as the command has its result
			})
		})
		s.Until(s.Now()+recoveryTime, nil)
	})
	if v == nil || !strings.HasPrefix(v.Panic, "run_panic_test.go:") {
		t.Fatalf("the run ends with %+v", v)
	}
	text := v.Text.String()
	if !strings.HasPrefix(text, "panic: node 1, shard 0: a bug\napplying: entry ") ||
		!strings.Contains(text, "SendMessage of queue jobs\n") || strings.Contains(text, "secret") {
		t.Errorf("the run ends with %v", v)
	}
}

func TestFailureClass(t *testing.T) {
	broken := func(p model.Guarantee, words string, values ...any) string {
		return FailureClass(&model.Violation{Guarantee: p, Text: model.Phrase{Words: words, Values: values}})
	}
	if a, b := broken(model.Live, "no leader"), broken(model.Live, "no answer"); a == b {
		t.Errorf("two checks of a guarantee are both of class %q", a)
	}
	if a, b := broken(model.Live, "node %d is late", 1), broken(model.Live, "node %d is late", 2); a != b {
		t.Errorf("two violations of a check are of the classes %q and %q", a, b)
	}
	if a, b := broken(model.Live, "no answer"), broken(model.PromptDelivery, "no answer"); a == b {
		t.Errorf("violations of two invariants are of class %q", a)
	}
}

func TestPanicsAtSameLineShareFailureClass(t *testing.T) {
	w := newWorld(quietPlan(1, 1), Options{})
	panics := func(i int) string {
		return FailureClass(w.guard(func() {
			var none []int
			if i < 2 {
				none[i] = 1
			}
			none[i] = 1
		}))
	}
	if one, same, other := panics(0), panics(1), panics(2); one != same || one == other {
		t.Errorf("panics are of the classes %q, %q and %q, want only the first two the same", one, same, other)
	}
}

func TestPanicOutsideReplicaNamesComponent(t *testing.T) {
	for want, panics := range map[string]func(){
		"panic: node/replica.(*Replica).": func() { (*replica.Replica)(nil).Advance() },
		"panic: the simulator":            func() { panic("a bug") },
	} {
		if v := newWorld(quietPlan(1, 1), Options{}).guard(panics); !strings.HasPrefix(v.Text.String(), want) {
			t.Errorf("got %v, want %q", v, want)
		}
	}
}

func TestPhraseOfKeepsTheTextAndSeparatesItsValues(t *testing.T) {
	const text = "node 12 cannot be removed: 100 % full"
	if p := phraseOf(text); p.String() != text || p.Fixed() != "node … cannot be removed…" {
		t.Errorf("got %q with the words %q", p, p.Fixed())
	}
}
