package spec

import (
	"testing"

	"sqsd/model"
)

func TestRepairMayLoseOnlyPendingCopiesThatShareTheirBody(t *testing.T) {
	p := &publication{}
	p.MessageID = "id"
	h := &deliveryOutbox{}
	for _, name := range []string{"settled", "shares", "holds"} {
		h.copies = append(h.copies, &topicCopy{publication: p, queue: name, deadLetterQueue: name + "-dead"})
	}
	h.settled = 1
	s := &Spec{deliveries: map[uint32]*deliveryOutbox{0: h}}
	for name, c := range map[string]struct {
		affected, id, queue string
		want                bool
	}{
		"copy without the body":       {"", "id", "shares", true},
		"bound for dead-letter queue": {"", "id", "shares-dead", true},
		"copy with the body":          {"", "id", "holds", false},
		"settled copy":                {"", "id", "settled", false},
		"other message":               {"", "other", "shares", false},
		"no unnamed loss":             {"shares", "id", "shares", false},
	} {
		t.Run(name, func(t *testing.T) {
			r := &model.Repair{Affected: []model.AffectedQueue{{Name: c.affected}}}
			m := &message{id: c.id, queue: &queueState{}}
			m.queue.name = c.queue
			if got := s.mayHaveLostRecipient(r, m); got != c.want {
				t.Errorf("mayHaveLostRecipient = %v, want %v", got, c.want)
			}
		})
	}
}
