package host

import (
	"crypto/rand"
	"sync"
	"sync/atomic"

	"sqsd/node"
	"sqsd/node/identity"
)

// Identity makes the node's identity safe for concurrent use. It implements transport.Identity.
type Identity struct {
	mu       sync.Mutex
	node     *identity.Identity
	admitted atomic.Bool
}

// OpenIdentity begins the node's next incarnation, which is on stable storage when it returns. Store and Random are filled in. Fail is
// called when the node must stop, and must not wait.
func OpenIdentity(d Disk, c identity.Config) (i *Identity, err error) {
	i = &Identity{}
	failed, ready, fail := make(chan error, 1), make(chan struct{}), c.Fail
	c.Store, c.Random = d.Shard(i.complete).Log, rand.Reader
	c.Fail = func(err error) {
		select {
		case failed <- err:
		default:
		}
		fail(err)
	}
	i.mu.Lock()
	i.node, err = identity.Open(c, func() { close(ready) })
	i.mu.Unlock()
	if err != nil {
		return nil, err
	}
	select {
	case <-ready:
		return i, nil
	case err = <-failed:
		return nil, err
	}
}

// complete runs the completion of a write, on the goroutine of the disk: it takes no time, and nobody who has the lock waits for the disk.
func (i *Identity) complete(completed func()) {
	i.mu.Lock()
	defer i.mu.Unlock()
	completed()
}

// Incarnation is the number of the node's incarnation.
func (i *Identity) Incarnation() uint64 { return i.node.Incarnation().Number }

// Hello implements transport.Identity.
func (i *Identity) Hello(id node.NodeID) identity.Hello {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.node.Hello(id)
}

// Verify implements transport.Identity.
func (i *Identity) Verify(id node.NodeID, g identity.Hello) (self bool, err error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.node.Verify(id, g)
}

// VerifyForeign implements transport.Identity.
func (i *Identity) VerifyForeign(id node.NodeID, g identity.Hello) (self bool, err error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.node.VerifyForeign(id, g)
}

// VerifyReplacement implements transport.Identity.
func (i *Identity) VerifyReplacement(id node.NodeID, g identity.Hello) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.node.VerifyReplacement(id, g)
}

// Fence stops the node permanently because its data is unusable. It does not block.
func (i *Identity) Fence(err error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.node.Fence(err)
}

// Accept implements transport.Identity.
func (i *Identity) Accept(id node.NodeID, g identity.Hello) error {
	verified := make(chan error, 1)
	i.mu.Lock()
	i.node.Accept(id, g, func(err error) { verified <- err })
	i.mu.Unlock()
	return <-verified
}

// Missing returns the bootstrap members that a new node must connect to before it takes part in raft.
func (i *Identity) Missing() []node.NodeID {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.node.Missing()
}

// Admitted implements transport.Identity.
func (i *Identity) Admitted() bool {
	if i.admitted.Load() {
		return true
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.admitted.Store(i.node.Admitted())
	return i.admitted.Load()
}

// Addresses implements transport.Identity.
func (i *Identity) Addresses() identity.AddressBook {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.node.Addresses()
}

// Forget implements transport.Identity.
func (i *Identity) Forget(id node.NodeID) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.node.Forget(id)
}
