package sim

import (
	"testing"

	"sqsd/model"
)

func TestTheMostTellingViolationIsReported(t *testing.T) {
	order := []*model.Violation{
		{Guarantee: model.Linearizable}, {Guarantee: model.Linearizable, Message: "m"},
		{Guarantee: model.Live}, {Guarantee: model.AtMostOnce, Message: "m"},
		{Guarantee: model.AtomicMoves, Check: model.ByReplay, Queue: "q", Location: &model.Location{Index: 7}},
	}
	for i, more := range order {
		for _, less := range order[:i] {
			if specificity(more) <= specificity(less) {
				t.Errorf("%v does not say more than %v", more, less)
			}
		}
	}
}
