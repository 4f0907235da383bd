package membership

import (
	"encoding/binary"
	"sync"

	"sqsd/node/task"
)

// noToken is the fencing token of a command that has not been issued one yet.
const noToken = 1

// drainOrder keeps a delayed request to drain or undrain this node from overriding a later command. Each command first obtains a fencing
// token, and the node accepts none that is older than the last one it accepted.
type drainOrder struct {
	mu               sync.Mutex
	accepted, issued uint64
}

// apply calls change and returns 0 if a token is valid. Otherwise it returns a new token, which only a running command can use.
func (o *drainOrder) apply(rt task.Runtime, token uint64, change func()) (retryWith uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.issued == 0 { // a random start invalidates the tokens of earlier processes
		var start [8]byte
		_, _ = rt.Read(start[:]) // cannot fail
		o.issued = noToken + binary.LittleEndian.Uint64(start[:])>>1
		o.accepted = o.issued + 1
	}

	if token < o.accepted || token > o.issued {
		o.issued++
		return o.issued
	}

	o.accepted = token
	change()
	return 0
}
