package spec

import (
	"slices"

	"sqsd/model"
	"sqsd/wire"
)

// batch checks the results of a batch in request order.
type batch[R any] struct {
	queue, action string
	successful    []R
	failed        []wire.BatchResultError
	violation     *model.Violation // the first violation
}

// accept consumes and returns the result of an entry that must have succeeded. It returns nil after a violation.
func (b *batch[R]) accept(entry string, idOf func(*R) string) *R {
	if b.violation != nil {
		return nil
	}
	if len(b.successful) == 0 || idOf(&b.successful[0]) != entry {
		b.violation = violated(model.Linearizable, b.queue, "", "%s: entry %q is missing from the successful results, or out of order",
			b.action, entry)
		return nil
	}
	r := &b.successful[0]
	b.successful = b.successful[1:]
	return r
}

// reject consumes the result of an entry that must have failed with the given code.
func (b *batch[R]) reject(entry string, code wire.Code, p model.Guarantee) {
	if b.violation != nil {
		return
	}

	i := slices.IndexFunc(b.failed, func(f wire.BatchResultError) bool { return f.ID == entry })
	switch {
	case i < 0:
		b.violation = violated(p, b.queue, "", "%s: entry %q did not fail, want %s", b.action, entry, code.Query())
	case b.failed[i].Code != code.Query() || b.failed[i].SenderFault != code.SenderFault():
		b.violation = violated(p, b.queue, "", "%s: entry %q failed with %s (SenderFault %t), want %s", b.action, entry,
			b.failed[i].Code, b.failed[i].SenderFault, code.Query())
	case i > 0:
		b.violation = violated(model.Linearizable, b.queue, "", "%s: the failure of entry %q is out of order", b.action, entry)
	default:
		b.failed = b.failed[1:]
	}
}

// close returns the first violation, and checks that no results remain.
func (b *batch[R]) close() *model.Violation {
	if b.violation == nil && len(b.successful)+len(b.failed) > 0 {
		return violated(model.Linearizable, b.queue, "", "%s: the response has %d extra results and %d extra failures", b.action,
			len(b.successful), len(b.failed))
	}
	return b.violation
}

// plainBatch begins the check of a batch whose successful entries carry no result.
func plainBatch(a reply, queue, action string) *batch[wire.BatchResultEntry] {
	r, v := accepted[wire.BatchResponse](a, model.Live, queue, action)
	return &batch[wire.BatchResultEntry]{queue, action, r.Successful, r.Failed, v}
}

func entryOf(r *wire.BatchResultEntry) string { return r.ID }
