package check

import (
	"testing"

	"sqsd/model"
)

func TestLeaderLearnsOffsetWithinItsTerm(t *testing.T) {
	// The same node settles a batch in each of the terms. No batch reports that its target is 100 ms ahead.
	settleIn := func(terms ...uint64) func(*testRun) {
		return func(*testRun) {
			c := &timing{trips: map[route][]roundTrip{}}
			accept := &model.Commit{At: model.Position{Time: epoch + 100}, Request: &model.Accept{Sent: epoch, Transfers: []model.Transfer{{}}}}
			for _, term := range terms {
				c.check(route{0, 1}, accept, &model.Settle{}, model.Position{Time: epoch + 1, Proposer: 1}, term)
			}
		}
	}
	expect(t, "one term", model.FanOut, settleIn(3, 3, 3))
	expect(t, "leads again", "", settleIn(3, 3, 5))
}
