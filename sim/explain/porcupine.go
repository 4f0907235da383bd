package explain

import (
	"bytes"
	"fmt"

	"sqsd/model"
	"sqsd/model/linearize"
	"sqsd/model/lists"
)

// addPorcupine draws the offending part of the history, or if porcupine found none, that of the message or queue.
func (f *failure) addPorcupine(page *Page) error {
	p := f.partition()
	if p == nil {
		return nil
	}

	var b bytes.Buffer
	if err := p.WriteHTML(&b); err != nil {
		return err
	}
	page.Porcupine = b.String()

	what := "queue name " + p.Queue
	if p.Message != "" {
		what = fmt.Sprintf("message %s of queue %s", short(p.Message), p.Queue)
	}
	page.PorcupineNote = fmt.Sprintf("Porcupine checks the linearizability of each message and queue name separately, using only the "+
		"client history. Its verdict for %s: %s.", what, p.Verdict)
	if p.Verdict == linearize.Legal {
		page.PorcupineNote += " That covers only the operations below: the violation needs other operations, or the log, to show."
	}
	return nil
}

// partition returns the history partition to draw, or nil.
func (f *failure) partition() *linearize.Partition {
	isSubject := func(p *linearize.Partition) bool {
		return p.Queue == f.violation.Queue && p.Message == f.violation.Message
	}
	if p := lists.Find(f.report.Offending, isSubject); p != nil {
		return p
	}

	if g := f.violation.Guarantee; f.isAvailability() || g == model.PromptDelivery || g == model.FanOut { // porcupine checks none of them
		return nil
	}
	if p := lists.Find(linearize.Check(f.history, linearize.DefaultSteps()), isSubject); p != nil {
		return p
	}

	if len(f.report.Offending) > 0 {
		return f.report.Offending[0]
	}
	return nil
}
