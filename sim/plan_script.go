package sim

import (
	"time"

	"sqsd/node"
	"sqsd/sim/internal/simdisk"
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
	// Client is who does it, Node whom it calls: 0 for the load balancer.
	Client int
	Node   node.NodeID
	// Loses is what the network drops between client and node, while the node has faults.
	Loses Loss
	// Timeout is how long the client waits for the response; 0 selects the default.
	Timeout time.Duration
	// Slow is how long the client takes to send or read a large body.
	Slow time.Duration
	// Size is the length to which the body of each message is padded.
	Size int
	// Attempt is non-zero if the step retries the send of step Of; it is the attempt number.
	Attempt, Of int
	// Replay means that the load balancer repeats the HTTP request of step Of, which was a first attempt.
	Replay bool
	// Request is what the client asks for, with references in the place of handles: see reference.
	Request wire.Request
}

// isRetry reports whether a node should recognize the step as an earlier send.
func (s *Step) isRetry() bool { return s.Attempt > 1 || s.Replay }

// Loss is a set of messages that the network drops between a client and a node.
type Loss uint8

// The messages that can be lost.
const (
	LoseRequest Loss = 1 << iota
	LoseResponse
	LoseHangUp // the node does not learn that the client has given up
)

// FaultEvent is one injected fault or admin command. Its kind determines which fields apply: see faultKind.fields.
type FaultEvent struct {
	At       time.Duration
	Kind     *faultKind
	Node     node.NodeID // the target; 0 if the fault hits all nodes
	Duration time.Duration
	// Peer is the other end of a link, the sender of a bad frame, or the replacement of a lost node.
	Peer node.NodeID
	// Side lists the other nodes on the target's side of a partition, those that a flapping node loses, or those that are downgraded
	// during an upgrade.
	Side []node.NodeID
	// Times holds each node's restart delay after a power loss, or the alternating down and up times of a crash loop or flap.
	Times []time.Duration

	Delay     time.Duration // added to each round of work of a slow node, or the time until imported messages expire
	Skew      time.Duration // the wall clock's offset during the fault
	SkewAfter time.Duration // the offset after the fault
	Drift     int           // clock drift in parts per million

	Age         time.Duration // how old the copy is that a disk is rolled back to
	State       bool          // the corruption is in the state store instead of the log
	First, Last int           // the unreadable range [First, Last), in thousandths of the keys
	Persistent  bool          // the range stays unreadable after a restart
	Full        bool          // the disk fails because it is full
	damage      simdisk.Damage

	Count int // the number of shards to grow to, or of messages to import

	Shard node.ShardID // the destination of a bad frame
	Frame []byte       // its content
}

// Name returns the keyword of the fault's kind in a plan file.
func (e *FaultEvent) Name() string { return e.Kind.word() }
