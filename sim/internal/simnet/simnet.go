// Package simnet simulates the links between machines. It carries opaque frames, and knows nothing of connections or nodes.
//
// # Fault model
//
// A frame takes the link's base latency plus jitter. It may be lost or duplicated, and the duplicate may arrive seconds late. Some links,
// and some frames, are many times slower than others. Frames are reordered unless links are ordered. With limited bandwidth frames are
// queued, and dropped when the queue is full. A link can be blocked in one or both directions, which drops frames on arrival; it can also
// be slow, or clogged, which delays all frames for a while. Frames are never corrupted.
//
// A narrow link is not a fault. It has no queue that could overflow: its connections share the bandwidth, and their senders wait.
package simnet

import (
	"slices"
	"strings"
	"time"

	"sqsd/sim/internal/engine"
)

// Config describes the links of a run in the absence of injected faults.
type Config struct {
	Latency     time.Duration // the mean base latency of a link
	Jitter      time.Duration // the mean random delay of a frame
	Loss        int           // per mille of frames that are lost
	Duplication int           // per mille of frames that arrive twice
	Tail        int           // per mille of frames that take up to two hundred times as long
	Ordered     bool          // frames never overtake each other, as on one connection
	Far         int           // percent of links whose base latency is at least FarLatency
	// FarZones names zones by their letters. Each link between one of them and another zone is far too.
	FarZones   string
	FarLatency time.Duration
	Bandwidth  int // bytes per second; 0 is unlimited
	// Narrow is a bandwidth in bytes per second for which senders wait (see [Network.Transmit]); 0 is unlimited. It overrides Bandwidth.
	Narrow int
}

// DrawLatency draws the base latency of a link between two zones.
func (c *Config) DrawLatency(r engine.Random, from, to string) time.Duration {
	latency := r.Duration(c.Latency/2, c.Latency*3/2)
	joinsSites := from != to && strings.ContainsAny(from+to, c.FarZones)
	if joinsSites || (c.Far > 0 && r.Chance(c.Far)) {
		return max(latency, c.FarLatency)
	}
	return latency
}

const (
	linkQueue     = 8 << 10 // bytes that may wait for a link
	frameOverhead = 64      // bytes of headers per frame
	slowness      = 10      // how many times longer a frame takes on a slow link
)

// The trace hash includes where a frame was dropped.
const dropOnSend, dropOnArrival, dropOnOverflow = 0, 1, 3

// Link is one direction between two machines.
type Link struct {
	Latency      time.Duration
	Blocked      bool
	BlockedSince time.Duration // valid while Blocked
	Healed       bool          // the link no longer loses, duplicates or delays frames at random
	CloggedUntil time.Duration // no frame arrives before then
	SlowUntil    time.Duration // frames that are sent before then are slow

	receiver    uint64        // the machine's number in the trace
	idleFrom    time.Duration // when the queue will be empty
	lastArrival time.Duration
	sharing     sharing
}

// Network has a link for each ordered pair of machines.
type Network struct {
	// Links is indexed by sender and receiver, from 0.
	Links [][]Link
	// Overflowed is called when a full queue drops a frame.
	Overflowed func()

	engine *engine.Engine
	config Config
	// undisturbed is a period in which no link loses, duplicates or delays frames.
	undisturbed struct{ from, until time.Duration }
}

// New returns a network whose links have the given base latencies.
func New(e *engine.Engine, c Config, machines int, latency func(from, to int) time.Duration) *Network {
	n := &Network{engine: e, config: c, Links: make([][]Link, machines), Overflowed: func() {}}
	for from := range machines {
		for to := range machines {
			n.Links[from] = append(n.Links[from], Link{Latency: latency(from, to), receiver: uint64(to + 1)})
		}
	}
	return n
}

// Send sends a frame of some size, and calls take each time that it arrives. It reports whether a link without an injected fault has
// lost or delayed the frame, and until when.
func (n *Network) Send(l *Link, r engine.Random, bytes int, take func()) (until time.Duration, disturbed bool) {
	const promptDuplicatePercent = 50
	now := n.engine.Now()
	if l.Blocked || n.drawFault(l, r, n.config.Loss) {
		n.engine.Trace.Hash(engine.KindDrop, l.receiver, dropOnSend)
		return now, !l.Blocked
	}

	at, fits := n.carry(l, r, bytes, take)
	switch {
	case !n.drawFault(l, r, n.config.Duplication):
	case n.config.Ordered || r.Chance(promptDuplicatePercent):
		n.carry(l, r, bytes, take)
	default:
		n.Arrive(l, now+l.Latency+r.Spread(500*time.Millisecond), take)
	}

	return max(at, now), !fits || (at-now > l.Latency+5*n.config.Jitter && max(l.CloggedUntil, l.SlowUntil) <= now)
}

// drawFault draws whether a frame suffers a random fault.
func (n *Network) drawFault(l *Link, r engine.Random, perMille int) bool {
	return !l.Healed && n.engine.Now() >= n.undisturbed.until && r.PerMille(perMille)
}

func (n *Network) carry(l *Link, r engine.Random, bytes int, take func()) (at time.Duration, fits bool) {
	sent, fits := n.transmit(l, bytes+frameOverhead)
	if !fits {
		n.engine.Trace.Hash(engine.KindDrop, l.receiver, dropOnOverflow)
		n.Overflowed()
		return 0, false
	}

	at = max(sent+n.travelTime(l, r), l.CloggedUntil)
	if n.config.Ordered {
		at = max(at, l.lastArrival)
	}
	l.lastArrival = max(at, l.lastArrival)
	n.Arrive(l, at, take)
	return at, true
}

// transmit puts bytes into the queue of a link and returns when they have been sent. It returns false if the queue is full.
func (n *Network) transmit(l *Link, bytes int) (sent time.Duration, fits bool) {
	now := n.engine.Now()
	if n.config.Bandwidth == 0 || n.config.Narrow > 0 || now < n.undisturbed.until {
		return now, true
	}

	start := max(now, l.idleFrom)
	if !l.Healed && start-now > n.sendTime(linkQueue) {
		return 0, false
	}
	l.idleFrom = start + n.sendTime(bytes)
	return l.idleFrom, true
}

func (n *Network) sendTime(bytes int) time.Duration {
	return time.Duration(bytes) * time.Second / time.Duration(n.config.Bandwidth)
}

func (n *Network) travelTime(l *Link, r engine.Random) time.Duration {
	d := l.Latency + r.Spread(n.config.Jitter)
	if n.drawFault(l, r, n.config.Tail) {
		d += 50 * r.Spread(n.config.Latency+n.config.Jitter)
	}
	if l.SlowUntil > n.engine.Now() {
		d *= slowness
	}
	return d
}

// Arrive schedules a frame's arrival. The frame is dropped if the link is blocked at that time.
func (n *Network) Arrive(l *Link, at time.Duration, take func()) {
	n.engine.At(at, func() {
		if l.Blocked {
			n.engine.Trace.Hash(engine.KindDrop, l.receiver, dropOnArrival)
			return
		}
		take()
	})
}

// Partition blocks the links for which lost is true and unblocks all others.
func (n *Network) Partition(lost func(from, to int) bool) {
	for from := range n.Links {
		for to := range n.Links[from] {
			l := &n.Links[from][to]
			blocked := from != to && lost(from, to)
			if blocked && !l.Blocked {
				l.BlockedSince = n.engine.Now()
			}
			l.Blocked = blocked
		}
	}
}

// Heal ends the faults of the links between some nodes. Frames that a clog has delayed still arrive late.
func (n *Network) Heal(nodes func(i int) bool) {
	for from := range n.Links {
		for to := range n.Links[from] {
			if l := &n.Links[from][to]; nodes(from) && nodes(to) {
				l.Healed = true
				l.Blocked = false
				l.CloggedUntil, l.SlowUntil = 0, 0
				l.lastArrival = 0
			}
		}
	}
}

// IsHealthy reports whether no link is blocked, clogged or slow.
func (n *Network) IsHealthy() bool {
	return !slices.ContainsFunc(n.Links, func(links []Link) bool {
		return slices.ContainsFunc(links, func(l Link) bool { return l.Blocked || max(l.CloggedUntil, l.SlowUntil) > n.engine.Now() })
	})
}

// SuspendFaults keeps links from losing, duplicating and delaying frames for a while. It reports whether that has lasted long
// enough for all nodes to hear from each other.
func (n *Network) SuspendFaults(long time.Duration) bool {
	now := n.engine.Now()
	if now >= n.undisturbed.until {
		n.undisturbed.from = now
		for _, links := range n.Links {
			for i := range links {
				links[i].lastArrival, links[i].idleFrom = 0, 0
			}
		}
	}

	n.undisturbed.until = max(n.undisturbed.until, now+long)
	return now >= n.undisturbed.from+100*time.Millisecond
}
