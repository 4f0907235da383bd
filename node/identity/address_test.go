package identity

import (
	"errors"
	"fmt"
	"testing"

	"sqsd/node/topology"
)

// wantFound checks the address that one node has for another.
func (m *meeting) wantFound(by, id topology.NodeID, want string) {
	m.t.Helper()
	got := ""
	for _, p := range m.nodes[by].Addresses() {
		if p.Node == id {
			got = p.Address
		}
	}
	if got != want {
		m.t.Errorf("node %d looks for node %d at %q, want %q", by, id, got, want)
	}
}

func TestMovedNodesFindEachOtherThroughThirdNode(t *testing.T) {
	m := newMeeting(t, 1, 2, 3)
	m.move(1, "a:1")
	m.move(2, "b:1")
	m.move(3, "c:1")
	m.meetAll()
	m.move(2, "b:2")
	if err := m.meet(2, 1); err != nil {
		t.Fatal(err)
	}
	m.move(3, "c:2")
	m.wantFound(3, 2, "b:1")
	if err := m.meet(3, 1); err != nil {
		t.Fatal(err)
	}
	m.wantFound(3, 2, "b:2")
	m.start(1)
	m.wantFound(1, 2, "b:2")
	m.wantFound(1, 3, "c:2")
	m.nodes[1].Forget(3)
	m.wantFound(1, 3, "")
}

// move starts a node at another address.
func (m *meeting) move(id topology.NodeID, address string) {
	m.addresses[id] = address
	m.start(id)
}

// The node needs these addresses to request a new ID.
func TestNodeWithLostDataLearnsPeerAddresses(t *testing.T) {
	m := newMeeting(t, 1, 2)
	m.move(1, "a:1")
	if err := m.meet(1, 2); err != nil {
		t.Fatal(err)
	}
	m.stores[2] = newStore()
	m.start(2)
	if err := m.meet(1, 2); !errors.Is(err, ErrDataLost) {
		t.Errorf("it is let in: %v", err)
	}
	m.wantFound(2, 1, "a:1")
}

func TestAddressBookIsBounded(t *testing.T) {
	var b AddressBook
	for id := range topology.NodeID(2 * maxAddresses) {
		b = b.with(AddressBook{{id + 1, fmt.Sprint("a:", id), 1}})
	}
	if len(b) != maxAddresses {
		t.Errorf("it has %d places", len(b))
	}
}
