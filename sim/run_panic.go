package sim

import (
	"cmp"
	"fmt"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"

	"sqsd/model"
)

// FailureClass identifies the failures that shrinking treats as equal: violations of the same guarantee, or panics at the same
// line.
func FailureClass(v *model.Violation) string {
	if v.Panic != "" {
		return v.Kind()
	}
	return string(v.Guarantee)
}

// panicked makes a violation of a panic. It must be called while that unwinds.
func (w *World) panicked(why any) *model.Violation {
	line, culprit := panicSite()
	place, applying := model.NewPhrase("%s", culprit), ""
	if at := w.advancing; at.Machine != 0 {
		place = model.NewPhrase("node %d, %v", at.Machine, model.Shard(at.Shard))
		if m := w.machine(at.Machine).member(int(at.Shard)); m != nil {
			applying = m.replica.Applying()
		}
	}
	v := model.NewViolation(model.ByMonitor, model.NoSilentCorruption, "", "", "panic: %v: %v\napplying: %s\n%s",
		place, why, applying, debug.Stack())
	if at := w.advancing; at.Machine != 0 {
		v.Location = &model.Location{Shard: uint32(at.Shard)}
	}
	v.Panic = line
	return v
}

// panicSite returns the line that panics, and who ran it: the innermost function of the product, or the simulator. A library's panic is
// its caller's.
func panicSite() (line, culprit string) {
	callers := make([]uintptr, 64)
	frames := runtime.CallersFrames(callers[:runtime.Callers(1, callers)])
	for panics, more := false, true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		inRuntime := strings.HasPrefix(frame.Function, "runtime.")
		if panics = panics || inRuntime; !panics || inRuntime {
			continue
		}
		line = cmp.Or(line, fmt.Sprintf("%s:%d", filepath.Base(frame.File), frame.Line))
		if strings.HasPrefix(frame.Function, "sqsd/node") {
			return line, strings.TrimPrefix(frame.Function, "sqsd/")
		}
		more = more && !strings.HasPrefix(frame.Function, "sqsd/sim")
	}
	return line, "the simulator"
}
