// Package engine is the core of the simulator: virtual time, seeded random streams, the trace, and the early end of a run at a violation.
// It knows nothing of nodes, disks or networks.
package engine

import (
	"io"

	"github.com/cespare/xxhash/v2"

	"sqsd/model"
)

// Engine is the scheduler and the trace of one run.
type Engine struct {
	Scheduler
	Trace *Trace
	// JitterSeed seeds the streams of [Engine.Jitter].
	JitterSeed uint64
	jitters    map[uint64]Random // by their seeds
}

// New returns an engine at time 0. If text is not nil, it receives the lines of the trace.
func New(text io.Writer) *Engine {
	e := &Engine{jitters: map[uint64]Random{}}
	e.Trace = &Trace{clock: &e.Scheduler, digest: xxhash.New(), text: text, Clock: e.Now}
	return e
}

// Stop is the panic value that ends a run at a violation.
type Stop struct{ Violation *model.Violation }

// Violate ends the run with a violation of a guarantee. queue may be empty. Violate does not return.
func Violate(g model.Guarantee, queue, format string, args ...any) {
	panic(Stop{model.NewViolation(model.ByMonitor, g, queue, "", format, args...)})
}

// NoError ends the run with a violation if err is not nil. Its text ends with the error.
func NoError(err error, g model.Guarantee, format string, args ...any) {
	if err != nil {
		Violate(g, "", format+": %v", append(args, err)...)
	}
}

// Catch calls f and returns the violation that ended it, or nil. Other panics propagate.
func Catch(f func()) (v *model.Violation) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case Stop:
			v = r.Violation
		default:
			panic(r)
		}
	}()
	f()
	return nil
}
