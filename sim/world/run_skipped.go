package world

import (
	"cmp"
	"fmt"
	"strings"
)

// SkippedStep is a line of a script that a run did not execute.
type SkippedStep struct {
	// Name is "#12" for a request, and the line for a fault or an admin command.
	Name   string
	Reason string
}

// skippedSteps compares the plan's script with what the run has executed.
func (w *World) skippedSteps() (skipped []SkippedStep) {
	if w.plan.Script == nil {
		return nil
	}

	ended := fmt.Sprintf("the run ended at %v", w.Now())
	late := ended
	if w.clients.stopped {
		late = fmt.Sprintf("clients stop after chaos (%v) and settle (%v)", w.plan.Chaos, w.plan.settle)
	}

	ran := map[int]bool{}
	for _, s := range w.clients.script {
		ran[s.Number] = true
	}
	for _, s := range w.plan.Script.Steps {
		if !ran[s.Number] {
			skipped = append(skipped, SkippedStep{fmt.Sprintf("#%d", s.Number), cmp.Or(w.clients.skipped[s.Number], late)})
		}
	}

	injected := map[any]bool{}
	for _, e := range w.faults.script {
		injected[e.lineKey()] = true
	}
	for _, e := range w.plan.Script.Faults {
		reason := "no fault begins while a node runs on a rolled-back disk"
		switch end := min(w.plan.Chaos, w.faults.healedAt); {
		case injected[e.lineKey()]:
			continue
		case w.faults.stopped && e.At >= end:
			reason = fmt.Sprintf("chaos ended at %v", end)
		case e.At >= w.Now():
			reason = ended
		}
		skipped = append(skipped, SkippedStep{fmt.Sprint(e.At, " ", e.line()), reason})
	}
	return skipped
}

// skipReason explains why resolve has just rejected a step.
func (c *clients) skipReason(s Step) string {
	var missing []string
	mapHandles(s.Request, func(text string) (string, bool) {
		if _, ok := c.handle(text); !ok {
			missing = append(missing, text)
		}
		return text, true
	})
	if len(missing) == 0 {
		return fmt.Sprintf("#%d has succeeded, and needs no retry", s.Of)
	}
	return "no response has supplied the handle " + strings.Join(missing, " or ")
}
