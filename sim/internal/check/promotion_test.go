package check

import (
	"testing"

	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/event"
)

func TestPromotion(t *testing.T) {
	promoteAfter := func(kind node.MemberChangeKind) func(*testRun) {
		return func(r *testRun) {
			r.ChangeRequested.Publish(event.Change{MemberChange: node.MemberChange{Kind: kind, Member: 3}})
			r.MembersChanged.Publish(event.Members{
				Before: node.Members{Voters: voters[:2], Learners: voters[2:]}, After: node.Members{Voters: voters},
			})
		}
	}
	expect(t, "requested", "", promoteAfter(node.PromoteMember))
	expect(t, "only added", model.Live, promoteAfter(node.AddMember))
}
