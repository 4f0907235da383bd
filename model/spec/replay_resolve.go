package spec

import (
	"cmp"
	"slices"

	"sqsd/model"
	"sqsd/wire"
)

// Resolve uses the log to determine the outcome of operations that got no response. It drops those that are not in the log. The others
// get the logged response, and as their return time the earliest return of any operation that follows them in the log.
func Resolve(h *model.History) *model.History {
	if len(h.Commits) == 0 {
		return h
	}
	m := pair(h)
	settled := *h
	settled.Operations = make([]model.Operation, 0, len(h.Operations))
	ends, released := newEnds(h), releasedHandles(h)
	for i := range h.Operations {
		o := h.Operations[i]
		if o.Unknown {
			place, ok := m.resolved[i]
			if !ok {
				continue
			}
			c := &h.Commits[place]
			if end := ends.after(&c.At); end != model.Never {
				o.Unknown, o.ResponseLost, o.Return = false, true, end
				o.Response, o.Err = c.Response, c.Err
				got, ok := c.Response.(*wire.ReceiveMessageResponse)
				if ok && slices.ContainsFunc(got.Messages, func(m wire.Message) bool { return released[m.ReceiptHandle] }) {
					o.Released = &c.At
				}
			}
		}
		settled.Operations = append(settled.Operations, o)
	}
	return &settled
}

// releasedHandles returns the receipt handles in those releases that undo their receives.
func releasedHandles(h *model.History) map[string]bool {
	released := map[string]bool{}
	for i := range h.Commits {
		if r, ok := h.Commits[i].Request.(*model.Release); ok && h.Commits[i].Format >= formatUncountedRelease {
			for _, handle := range r.Handles {
				released[handle] = true
			}
		}
	}
	return released
}

// ends are, for each position in the log of a shard, the earliest return of an operation from there on.
type ends map[uint32][]placedEnd

type placedEnd struct {
	at  *model.Position
	end int64
}

func newEnds(h *model.History) ends {
	all := ends{}
	for i := range h.Operations {
		if o := &h.Operations[i]; o.At != nil && !o.Unknown {
			all[o.At.Shard] = append(all[o.At.Shard], placedEnd{o.At, o.Return})
		}
	}
	for _, shard := range all { // order: each shard is sorted by itself
		slices.SortFunc(shard, func(a, b placedEnd) int { return cmp.Or(comparePositions(a.at, b.at), cmp.Compare(a.end, b.end)) })
		for i := len(shard) - 2; i >= 0; i-- {
			shard[i].end = min(shard[i].end, shard[i+1].end)
		}
	}
	return all
}

// after is the earliest return of an operation behind a position; Never if there is none.
func (e ends) after(at *model.Position) int64 {
	shard := e[at.Shard]
	i, _ := slices.BinarySearchFunc(shard, at, func(p placedEnd, at *model.Position) int { return comparePositions(p.at, at) })
	if i == len(shard) {
		return model.Never
	}
	return shard[i].end
}
