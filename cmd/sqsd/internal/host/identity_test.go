package host

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/identity"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// openTestIdentity opens an identity of node 1 of two on a disk in memory.
func openTestIdentity(t *testing.T, fs vfs.FS, fail func(error)) (*Identity, func()) {
	t.Helper()
	d, err := pebbledisk.OpenDisk(pebbledisk.Settings{Dir: "disk", FS: fs, CacheBytes: 1 << 20})
	must(t, err)
	i, err := OpenIdentity(d, identity.Config{Node: 1, Peers: []node.NodeID{1, 2}, Fail: fail})
	must(t, err)
	return i, func() { must(t, d.Close()) }
}

func TestAnIdentityIsKeptOnTheDisk(t *testing.T) {
	fs := vfs.NewMem()
	peer := identity.Incarnation{Data: identity.DataID{2}, Number: 3, Boot: 4}
	first, closeFirst := openTestIdentity(t, fs, func(err error) { t.Error(err) })
	if first.Incarnation() != 1 || first.Admitted() {
		t.Errorf("a new node is in incarnation %d, admitted %t", first.Incarnation(), first.Admitted())
	}
	must(t, first.Accept(2, identity.Hello{Self: peer, New: true}))
	closeFirst()

	stopped := make(chan error, 1)
	second, closeSecond := openTestIdentity(t, fs, func(err error) { stopped <- err })
	defer closeSecond()
	if second.Incarnation() != 2 || !second.Admitted() || second.Hello(2).Peer != peer || second.Hello(2).Self.Data != first.Hello(2).Self.Data {
		t.Errorf("after a restart: incarnation %d, greets with %+v, before with %+v", second.Incarnation(), second.Hello(2), first.Hello(2))
	}
	err := second.Accept(2, identity.Hello{Self: peer, Peer: identity.Incarnation{Data: identity.DataID{9}, Number: 1}})
	if got := <-stopped; !errors.Is(err, identity.ErrDataLost) || !errors.Is(got, identity.ErrDataLost) {
		t.Errorf("a node that is known with other data goes on: %v, %v", err, got)
	}
}
