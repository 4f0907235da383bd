package spec

import (
	"slices"

	"sqsd/model"
	"sqsd/wire"
)

// discard deletes the stored messages with the given positions and IDs, in any state. The response lists exactly those.
func (s *Spec) discard(q *queueState, req *wire.DiscardRequest, a reply) *model.Violation {
	result, v := accepted[wire.BatchResponse](a, model.Linearizable, q.name, req.Action())
	if v != nil {
		return v
	}

	var want []wire.BatchResultEntry
	for _, ref := range req.Messages {
		i := slices.IndexFunc(q.messages, func(m *message) bool { return m.position == ref.Position && m.id == ref.ID })
		if i >= 0 {
			s.remove(q.messages[i], deleted)
			want = append(want, wire.BatchResultEntry{ID: ref.ID})
		}
	}

	if !slices.Equal(result.Successful, want) || len(result.Failed) > 0 {
		return violated(model.Linearizable, q.name, "", "the discard deleted %v, want %v", result.Successful, want)
	}
	return nil
}
