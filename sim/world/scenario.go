package world

import (
	"sqsd/model"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// A scenario sets up a situation that random faults rarely reach, and checks its outcome. The scenarios are the top layer of this package:
// they use everything else, and only the table in workload.go names them. When a check or a machine must know what a scenario has done,
// the scenario records that below, as any fault does: see fault_catchup.go for an example. Package lint enforces the direction.

// runScenario runs a scenario that may time out. No later stage may use the cluster, which then keeps the scenario's faults.
func (w *World) runScenario(scenario stage) {
	defer func() {
		if w.timedOut {
			w.timedOut = false
			_ = recover()
		}
	}()
	scenario(w)
}

// timeOutScenario ends the running scenario with a tolerable violation. Unlike [engine.Violate], it lets the remaining checks run.
func (w *World) timeOutScenario(format string, args ...any) {
	w.findings.Tolerable(model.Live, "", format, args...)
	w.timedOut = true
	engine.Violate(model.Live, "", format, args...) // outside runScenario, this ends the run and is strict
}

func sendRequest(queue, body string) wire.Request {
	return &wire.SendMessageRequest{QueueRef: refTo(queue), NewMessage: wire.NewMessage{MessageBody: body}}
}

// cutPower crashes some machines.
func cutPower(machines []*process) {
	for _, p := range machines {
		p.crash("power loss")
	}
}

func startAll(machines []*process) {
	for _, p := range machines {
		p.start()
	}
}
