package host

import (
	"crypto/rand"
	"sync"
	"sync/atomic"

	"sqsd/node"
	"sqsd/node/identity"
)

// Identity lets many goroutines use the node's one [identity.Identity]. It is a peer.Identity.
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

// Greet implements peer.Identity.
func (i *Identity) Greet(id node.NodeID) identity.Greeting {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.node.Greet(id)
}

// Judge implements peer.Identity.
func (i *Identity) Judge(id node.NodeID, g identity.Greeting) (self bool, err error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.node.Judge(id, g)
}

// JudgeStranger implements peer.Identity.
func (i *Identity) JudgeStranger(id node.NodeID, g identity.Greeting) (self bool, err error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.node.JudgeStranger(id, g)
}

// JudgeSuccessor implements peer.Identity.
func (i *Identity) JudgeSuccessor(id node.NodeID, g identity.Greeting) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.node.JudgeSuccessor(id, g)
}

// Refuse stops the node for good. It does not wait.
func (i *Identity) Refuse(err error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.node.Refuse(err)
}

// Meet implements peer.Identity.
func (i *Identity) Meet(id node.NodeID, g identity.Greeting) error {
	judged := make(chan error, 1)
	i.mu.Lock()
	i.node.Meet(id, g, func(err error) { judged <- err })
	i.mu.Unlock()
	return <-judged
}

// Missing are the peers that the node waits to meet before it takes part.
func (i *Identity) Missing() []node.NodeID {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.node.Missing()
}

// Admitted implements peer.Identity.
func (i *Identity) Admitted() bool {
	if i.admitted.Load() {
		return true
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.admitted.Store(i.node.Admitted())
	return i.admitted.Load()
}

// Addresses implements peer.Identity.
func (i *Identity) Addresses() identity.AddressBook {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.node.Addresses()
}

// Forget implements peer.Identity.
func (i *Identity) Forget(id node.NodeID) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.node.Forget(id)
}
