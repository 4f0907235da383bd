package peers

import (
	"errors"
	"slices"
	"testing"

	"sqsd/node/identity"
	"sqsd/node/topology/cluster"
)

var (
	derived   = cluster.ID{1, 15: 1} // as a release up to 0.3.0 derives it from the settings
	sibling   = cluster.ID{2, 15: 1}
	unrelated = cluster.ID{2, 15: 2}
	newMember = identity.Hello{Self: second, New: true}
	running   = identity.Hello{Self: second, Addresses: identity.AddressBook{{Node: 4, Address: "d:1", Incarnation: 3}}}
)

func newProvisionalNode(t *testing.T) *testNode {
	n := newNode(t, nil)
	n.cluster = derived.Provisional()
	return n
}

func TestLowestMemberGeneratesClusterIDAfterAllHandshakes(t *testing.T) {
	n := newProvisionalNode(t)
	if id, ok := n.ChooseCluster(); ok {
		t.Errorf("chose %v before any hello", id)
	}
	if _, err := n.CheckHello(Hello{derived.Provisional(), 2, 1, newMember}); !errors.Is(err, ErrBootstrapping) {
		t.Errorf("handshake under the provisional ID: %v", err)
	}
	if id, ok := n.ChooseCluster(); !ok || id == derived || id.IsProvisional() || !id.SameSettings(derived) {
		t.Errorf("chose %v, %t", id, ok)
	}
}

func TestBootstrapAdoptsIDOfEarlierRelease(t *testing.T) {
	n := newProvisionalNode(t)
	n.Probed(Hello{derived, 2, 1, newMember})
	if id, _ := n.ChooseCluster(); id != derived {
		t.Errorf("chose %v, want %v", id, derived)
	}
}

func TestNewNodeFindsExistingCluster(t *testing.T) {
	knowing := running
	knowing.Peer = identity.Incarnation{Data: identity.DataID{9}, Number: 1}
	for _, c := range []struct {
		name          string
		hello         Hello
		dialed, found bool
	}{
		{"any cluster at a given address", Hello{unrelated, 4, 1, running}, true, true},
		{"an empty node at a given address", Anonymous(), true, false},
		{"a probe by a cluster with the same settings", Hello{sibling, 4, 0, running}, false, true},
		{"a probe by an unrelated cluster", Hello{unrelated, 4, 0, running}, false, false},
		{"a peer that knew this node before --peers changed", Hello{unrelated, 4, 1, knowing}, false, true},
	} {
		n := newProvisionalNode(t)
		n.observe(c.hello, c.dialed)
		if got := n.Existing(); (got != nil) != c.found || (c.found && !slices.Equal(got.Addresses, []string{"d:1"})) {
			t.Errorf("%s: found %+v", c.name, got)
		}
	}
}

func TestExistingClusterStopsPendingHandshake(t *testing.T) {
	n := newNode(t, nil)
	n.Probed(Hello{unrelated, 4, 1, running})
	var err error
	n.Accept(Hello{ours, 2, 1, newMember}, func(result error) { err = result })
	if n.sync(); !errors.Is(err, ErrClusterExists) || n.Admitted() {
		t.Errorf("error %v, admitted %t", err, n.Admitted())
	}
}

func TestOtherClusterIsReportedAndCannotFence(t *testing.T) {
	n, reports := newNode(t, nil), 0
	n.cfg.OnOtherCluster = func(OtherCluster) { reports++ }
	n.accept(newMember)
	h := Hello{cluster.ID{2}, 4, 1, running}
	h.Peer = identity.Incarnation{Data: identity.DataID{9}, Number: 1}
	_, err := n.CheckHello(h)
	n.Probed(h)
	if n.sync(); !errors.Is(err, ErrOtherCluster) || n.failure != nil || len(n.Candidates()) > 0 {
		t.Errorf("error %v, failure %v, candidates %v", err, n.failure, n.Candidates())
	}
	if got := n.OtherClusters(); reports != 1 || !slices.Equal(got, []OtherCluster{{h.Cluster, "d:1"}}) {
		t.Errorf("%d reports of %v", reports, got)
	}
}
