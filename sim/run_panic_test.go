package sim

import (
	"strings"
	"testing"

	"sqsd/node"
	"sqsd/wire"
)

func TestAPanicWhileACommandIsAppliedNamesCommandAndQueue(t *testing.T) {
	s := newScenario(t, 1, 1, 1<<20, 4096, "jobs")
	s.call(t, &wire.CreateQueueRequest{QueueName: "jobs"})
	p := s.processes[0]
	v := s.guard(func() {
		p.event(0, func() {
			p.members[0].replica.Submit(&node.Call{
				Request: &wire.SendMessageRequest{QueueRef: refTo("jobs"), NewMessage: wire.NewMessage{MessageBody: "secret"}},
				Done:    func(node.Result) { panic("a bug") }, // it is called as soon as the command has its result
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
