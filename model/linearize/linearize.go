package linearize

import (
	"io"
	"slices"

	"github.com/anishathalye/porcupine"

	"sqsd/model"
	"sqsd/model/invariants"
	"sqsd/model/lists"
	"sqsd/model/spec"
)

// Steps bounds searches by a step count, which, unlike a timeout, gives the same verdict on every machine.
type Steps struct {
	// Partition bounds the search of one partition; Total bounds all of them together.
	Partition, Total int
}

// DefaultSteps returns bounds that take at most about ten seconds. A correct history needs a few steps per operation.
func DefaultSteps() Steps { return Steps{Partition: 50_000, Total: 5_000_000} }

// Verdict is the result of a search.
type Verdict string

// The verdicts. A search that runs out of steps is inconclusive.
const (
	Legal   Verdict = "legal"
	Illegal Verdict = "illegal"
	Unknown Verdict = "unknown"
)

// Partition is a part of a history that porcupine checks independently: one message, or the queues of one name.
type Partition struct {
	Queue, Message string
	Verdict        Verdict

	model      porcupine.Model
	operations []porcupine.Operation
	ids        []int // operation IDs, parallel to operations
}

func (p *Partition) add(o *model.Operation, in any) {
	p.operations = append(p.operations, porcupine.Operation{ClientId: o.Client, Input: in, Call: o.Call, Return: o.End()})
	p.ids = append(p.ids, o.ID)
}

// search looks for a linearization within limit steps, sets the verdict, and returns the number of steps taken.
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

// searchNode is one node of porcupine's depth-first search.
type searchNode struct {
	state   any
	decided bool // one child decides the node, so the search need not try the others
}

// bounded returns the model to search with. It counts steps, and rejects every operation once the limit is reached.
//
// It also prunes the search. If a read is legal in every possible state of a node, any linearization from that node stays valid with the
// read moved to its front, so a failure below that child is a failure of the node. Without this, backtracking over n concurrent reads
// visits all of their 2^n subsets.
func (p *Partition) bounded(limit int, taken *int) porcupine.Model {
	return porcupine.Model{
		Init:  func() any { return &searchNode{state: p.model.Init()} },
		Equal: func(a, b any) bool { return p.model.Equal(a.(*searchNode).state, b.(*searchNode).state) },
		Step: func(state, input, output any) (bool, any) {
			node := state.(*searchNode)
			if node.decided || *taken >= limit {
				return false, nil
			}

			*taken++
			ok, next := p.model.Step(node.state, input, output)
			in, isName := input.(nameInput)
			node.decided = ok && isName && in.isRead() && p.model.Equal(node.state, next)
			return ok, &searchNode{state: next}
		},
	}
}

// WriteHTML writes porcupine's visualization: the operations, the states and the longest partial linearization.
func (p *Partition) WriteHTML(w io.Writer) error {
	// In a wrong history, the log can place an operation's end before its call. Porcupine cannot draw that.
	operations := slices.Clone(p.operations)
	for i := range operations {
		operations[i].Return = max(operations[i].Return, operations[i].Call)
	}

	taken := 0
	_, info := porcupine.CheckOperationsVerbose(p.bounded(DefaultSteps().Partition, &taken), operations, 0)
	return porcupine.Visualize(p.model, info, w)
}

// Violation describes the failure of an illegal partition.
func (p *Partition) Violation() *model.Violation {
	v := model.NewViolation(model.BySearch, p.guarantee(), p.Queue, p.Message,
		"its %d operations are not linearizable", len(p.operations))
	return v.By(p.ids...)
}

// guarantee returns the guarantee that an illegal partition most likely violates: G3 if it is legal without its deletes, and G2 otherwise.
// For a queue name it is G8.
func (p *Partition) guarantee() model.Guarantee {
	if p.Message == "" {
		return model.Linearizable
	}

	isKept := func(op porcupine.Operation) bool { return op.Input.(invariants.Event).Kind != invariants.Delete }
	undeleted := Partition{model: p.model, operations: lists.Filter(p.operations, isKept)}
	undeleted.search(DefaultSteps().Partition)
	if undeleted.Verdict == Legal {
		return model.FinalDelete
	}
	return model.ExclusiveDelivery
}

// Check searches for a linearization of every queue name and every delivered message, and returns the partitions with their verdicts. It
// returns nil if a response has the wrong type, which package invariants reports.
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
