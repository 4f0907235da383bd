package world

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"

	"sqsd/model"
)

// FailureClass identifies the failures that shrinking treats as equal: violations of the same check, or panics at the same line.
// The guarantee is not enough, because a smaller plan may violate it for an unrelated reason, or only in a statistic.
func FailureClass(v *model.Violation) string { return v.Scenario + v.Kind() }

// variablePart matches numbers, and everything from the start of a list or a detail.
var variablePart = regexp.MustCompile(`(?s)\d+|[:(\[%].*`)

// phraseOf splits a formatted text into words and values, so that the checks that share a violation's format differ in their class.
func phraseOf(text string) (p model.Phrase) {
	p.Words = variablePart.ReplaceAllStringFunc(text, func(value string) string {
		p.Values = append(p.Values, value)
		return "%s"
	})
	return p
}

// panicked converts a panic into a violation. It must be called while the panic unwinds the stack.
func (w *World) panicked(why any) *model.Violation {
	line, culprit := panicSite()
	place := model.NewPhrase("%s", culprit)
	applying := ""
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

// panicSite returns the line that panicked and the component responsible: the innermost product function, or the simulator. A library's
// panic is attributed to its caller.
func panicSite() (line, culprit string) {
	callers := make([]uintptr, 64)
	frames := runtime.CallersFrames(callers[:runtime.Callers(1, callers)])
	panics := false
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		inRuntime := strings.HasPrefix(frame.Function, "runtime.")
		panics = panics || inRuntime
		if !panics || inRuntime {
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
