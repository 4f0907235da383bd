package sim

import (
	"time"

	"sqsd/node"
	"sqsd/wire"
)

// Script lists the requests and faults of a run, with no random choice left.
type Script struct {
	Steps  []Step       // in the order in which they begin
	Faults []FaultEvent // in the order of time
}

// Size is the number of steps and faults in a plan's script.
func (p *Plan) Size() (steps, faults int) { return len(p.Script.Steps), len(p.Script.Faults) }

// Step is one operation of a client.
type Step struct {
	// At is when it begins, unless the client is still busy then.
	At time.Duration
	// Number names the step within its script. It is also the operation's ID in the history.
	Number int
	// Client is who does it, Node whom it calls.
	Client int
	Node   node.NodeID
	// Loses is what the network drops between client and node, while the node has faults.
	Loses Loss
	// Timeout is how long the client waits for the response; 0 selects the default.
	Timeout time.Duration
	// Attempt is non-zero if the step retries the send of step Of; it is the attempt number.
	Attempt, Of int
	// Request is what the client asks for, with references in the place of handles: see reference.
	Request wire.Request
}

// Loss is a set of messages that the network drops between a client and a node.
type Loss uint8

// The messages that can be lost.
const (
	LoseRequest Loss = 1 << iota
	LoseResponse
	LoseHangUp // the node does not learn that the client has given up
)

// FaultEvent is one injected fault. Its kind determines which fields apply: see faultKind.fields.
type FaultEvent struct {
	At       time.Duration
	Kind     *faultKind
	Node     node.NodeID   // the victim; 0 for a fault of all nodes
	Duration time.Duration // until the fault ends
	Peer     node.NodeID   // the other end of a clogged link; the sender of a strange frame; who takes the place of a lost node
	// Side are the other nodes on the victim's side of a split or a bridge, those that a flapping node loses, or those that go
	// back at an upgrade.
	Side      []node.NodeID
	Times     []time.Duration // of a power loss: until each node restarts; of a flicker or flap: down, up, down and so on
	Delay     time.Duration   // what a slow node's rounds of work take longer
	Skew      time.Duration   // of the wall clock from now on
	SkewAfter time.Duration   // the same when the fault ends
	Drift     int             // of the clock in parts per million
	Age       time.Duration   // how much older the disk's copy is that comes back
	State     bool            // the state store cannot be read, not the log
	First     int             // of 1000 parts of its keys that cannot be read
	Last      int             // the one behind them
	// Persistent keeps the keys unreadable after a restart.
	Persistent bool
	Full       bool         // the device fails because it is full
	Shard      node.ShardID // that a strange frame is for
	Frame      []byte       // its content
}

// Name returns the keyword of the fault's kind in a plan file.
func (e *FaultEvent) Name() string { return e.Kind.word() }
