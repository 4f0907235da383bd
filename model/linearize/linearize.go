package linearize

import (
	"io"

	"github.com/anishathalye/porcupine"

	"sqsd/model"
	"sqsd/model/invariants"
	"sqsd/model/spec"
)

// Steps bounds searches. Unlike a bound on time it gives the same verdict on every machine.
type Steps struct {
	// Partition bounds the search of one partition; Total bounds all of them together.
	Partition, Total int
}

// DefaultSteps take about ten seconds at the most. Searches of correct histories take some steps per operation.
func DefaultSteps() Steps { return Steps{Partition: 50_000, Total: 5_000_000} }

// Verdict is the result of a search.
type Verdict string

// The verdicts. A search that ran out of steps says nothing.
const (
	Legal   Verdict = "legal"
	Illegal Verdict = "illegal"
	Unknown Verdict = "unknown"
)

// Partition is a part of a history that porcupine judges by itself: one message, or the queues of one name.
type Partition struct {
	Queue, Message string
	Verdict        Verdict

	model      porcupine.Model
	operations []porcupine.Operation
	ids        []int // of the operations
	notes      []Note
}

func (p *Partition) add(o *model.Operation, in any) {
	p.operations = append(p.operations, porcupine.Operation{ClientId: o.Client, Input: in, Call: o.Call, Return: o.End()})
	p.ids = append(p.ids, o.ID)
}

// search asks porcupine for a linearization, within a number of steps, and returns how many it took.
func (p *Partition) search(limit int) (taken int) {
	switch {
	case porcupine.CheckOperations(p.bounded(limit, &taken), p.operations):
		p.Verdict = Legal
	case taken >= limit:
		p.Verdict = Unknown
	default:
		p.Verdict = Illegal
	}
	return taken
}

// bounded is the model with a counter. After a number of steps it finds everything illegal.
func (p *Partition) bounded(limit int, taken *int) porcupine.Model {
	m := p.model
	m.StepContext = nil
	m.Step = func(state, input, output any) (bool, any) {
		if *taken >= limit {
			return false, state
		}
		*taken++
		return p.model.Step(state, input, output)
	}
	return m
}

// Note is something that happened around the operations of a partition, for its page.
type Note struct {
	Tag      string // notes of one tag share a line
	From, To int64  // true time in ns
	Text     string
}

// Annotate adds notes to the page.
func (p *Partition) Annotate(notes []Note) { p.notes = append(p.notes, notes...) }

// WriteHTML writes porcupine's page: the operations, the states, how far a linearization got, and the notes.
func (p *Partition) WriteHTML(w io.Writer) error {
	taken := 0
	_, info := porcupine.CheckOperationsVerbose(p.bounded(DefaultSteps().Partition, &taken), p.operations, 0)
	var annotations []porcupine.Annotation
	for _, n := range p.notes {
		annotations = append(annotations, porcupine.Annotation{Tag: n.Tag, Start: n.From, End: n.To, Description: n.Text})
	}
	info.AddAnnotations(annotations)
	return porcupine.Visualize(p.model, info, w)
}

// Span is from the first call to the last return that is known.
func (p *Partition) Span() (from, to int64) {
	from = model.Never
	for i := range p.operations {
		o := &p.operations[i]
		from, to = min(from, o.Call), max(to, o.Call)
		if o.Return != model.Never {
			to = max(to, o.Return)
		}
	}
	return from, to
}

// Violation describes the failure of an illegal partition.
func (p *Partition) Violation() *model.Violation {
	v := model.NewViolation(model.BySearch, p.promise(), p.Queue, p.Message,
		"no order of its %d operations explains what the clients saw", len(p.operations))
	return v.By(p.ids...)
}

// promise is what an illegal partition most likely breaks: the final delete if it is legal without deletes, else the one holder.
func (p *Partition) promise() model.Promise {
	if p.Message == "" {
		return model.Linearizable
	}
	undeleted := Partition{model: p.model}
	for _, op := range p.operations {
		if op.Input.(invariants.Event).Kind != invariants.Delete {
			undeleted.operations = append(undeleted.operations, op)
		}
	}
	undeleted.search(DefaultSteps().Partition)
	if undeleted.Verdict == Legal {
		return model.FinalDelete
	}
	return model.OneHolder
}

// Check searches a linearization for every queue name and every message.
func Check(h *model.History, steps Steps) []*Partition {
	if len(invariants.CheckResponseTypes(h)) > 0 {
		return nil
	}
	h = spec.Resolve(h)
	all := append(catalogPartitions(h), messagePartitions(h)...)
	for _, p := range all {
		p.Verdict = Unknown
		if limit := min(steps.Partition, steps.Total); limit > 0 {
			steps.Total -= p.search(limit)
		}
	}
	return all
}
