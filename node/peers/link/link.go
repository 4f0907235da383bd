// Package link decides how frames wait for a peer: in which lane, and which ones are discarded. The server's transport and the simulator
// both send through an [Outbox], and only move the bytes.
//
// Each lane has its own connection, so a frame waits only for frames of its own lane. Frames of different lanes may overtake each other.
//
// An outbox never blocks, because its callers are event loops. Flow control bounds requests and responses before they are produced, and
// raft's window bounds appends. The limits here are for peers that those do not cover: disconnected, or far behind.
package link

import (
	"cmp"
	"time"

	"sqsd/node/admission/flow"
	"sqsd/node/replica"
	"sqsd/node/topology"
)

// Frame is what one replica of a shard sends to another.
type Frame struct {
	Shard topology.ShardID
	Body  []byte
	// Tail continues the body of an outgoing frame. Other frames may share it, so it must not be modified.
	Tail []byte
}

// Len returns the size of the whole body.
func (f Frame) Len() int { return len(f.Body) + len(f.Tail) }

// Lane is an ordered queue of frames to a peer.
type Lane int

const (
	// Control carries heartbeats, votes and pings.
	Control Lane = iota
	// Small carries all other small frames, so that ordinary load needs one write for each turn of an event loop.
	Small
	// Log carries large appends, and the appends that must not overtake them.
	Log
	// Bulk carries large requests, responses and snapshot chunks.
	Bulk
	// Lanes is the number of lanes.
	Lanes
)

// logLinger is how long a shard's appends stay in the Log lane after a large one was written, which may still be in a socket's buffer.
const logLinger = 2 * time.Second

// backlogAge returns how long a lane keeps a frame for a disconnected peer. That outlasts a redial, and for requests also their timeout.
func (l Lane) backlogAge() time.Duration {
	if l == Control {
		return 2 * time.Second
	}
	return 10 * time.Second
}

// usage counts bytes separately for requests and responses, and for the frames that their senders retransmit.
type usage struct{ requests, retransmitted int }

func (u *usage) of(class replica.FrameClass) *int {
	if class == replica.RequestFrame {
		return &u.requests
	}
	return &u.retransmitted
}

// limits are an outbox's sizes in bytes. The frame that crosses a limit is still accepted, so no frame is too large for one.
type limits struct {
	small                   int // the largest frame of the Small lane
	batch                   int // what a lane writes at a time
	reserved                int // what a lane may hold however full the others are, so that appends cannot displace heartbeats
	connected, disconnected usage
}

func limitsFor(budget int) limits {
	budget = cmp.Or(budget, flow.DefaultBudget)
	small := min(max(budget/256, 256), 32<<10)
	// The limit must exceed what flow control admits. A peer's windows hold under a quarter of the budget, but each also admits two tickets
	// of any size: 24 MiB of responses, sends and publishes, even under the smallest budget of 32 MiB. Only simulations go below that.
	requests := max(budget/2, min(budget, 32<<20)*3/2)
	return limits{
		small: small, batch: 8 * small, reserved: 16 * small,
		connected:    usage{requests: requests, retransmitted: budget / 8},
		disconnected: usage{requests: budget / 16, retransmitted: budget / 64}, // a send window and a response window fit
	}
}
