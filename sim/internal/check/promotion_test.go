package check

import (
	"testing"

	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/event"
)

func TestPromotion(t *testing.T) {
	promoteAfter := func(kind replica.MemberChangeKind) func(*testRun) {
		return func(r *testRun) {
			r.ChangeRequested.Publish(event.Change{MemberChange: replica.MemberChange{Kind: kind, Member: 3}})
			r.MembersChanged.Publish(event.Members{
				Before: topology.Members{Voters: voters[:2], Learners: voters[2:]}, After: topology.Members{Voters: voters},
			})
		}
	}
	expect(t, "requested", "", promoteAfter(replica.PromoteMember))
	expect(t, "only added", model.Live, promoteAfter(replica.AddMember))
}
