package follow

import (
	"time"

	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/inspect"
)

// An isolated scenario has its own replicas, time and operation IDs, so it gets a Log only if it runs alone. Otherwise l is nil.

// Attach makes the log describe a new set of replicas. history may be nil.
func (l *Log) Attach(clock func() time.Duration, history *model.History) {
	if l != nil {
		l.Steps = nil
		l.History = history
		l.engine.Trace.Clock = clock
	}
}

// Printf writes a line of the trace.
func (l *Log) Printf(machine topology.NodeID, format string, args ...any) {
	if l != nil {
		l.engine.Trace.Printf(uint64(machine), format, args...)
	}
}

// Request records a call that is about to be submitted, its steps and its response.
func (l *Log) Request(machine topology.NodeID, operation int, c *replica.Call) {
	if l == nil {
		return
	}

	l.Bind(c, operation)
	l.Printf(machine, "gets operation %d: %s", operation, inspect.Call(c.Request, nil, nil))
	done := c.Done
	c.Done = func(r replica.Result) {
		l.Printf(machine, "responds to operation %d: %s", operation, inspect.Result(r.Response, r.Err))
		done(r)
	}
}
