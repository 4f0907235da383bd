package sim

import (
	"fmt"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/identity"
)

// Fault model of handshakes: before frames pass, two node incarnations exchange a hello, a reply, a confirmation and an acceptance,
// as on a new connection. Each may be lost or late. Meanwhile frames are queued, and the oldest are dropped if there are too many.
// A node accepts frames, even late ones, from every incarnation it has accepted. When a process ends, its peers know at once that
// the connection is closed.

const (
	// dialEvery is the time between two greetings if there is no answer.
	dialEvery = 100 * time.Millisecond
	mostHeld  = 100
)

// session is the state of the connection to a peer, in one boot.
type session struct {
	accepted map[uint64]bool // boots of the peer that were accepted
	open     uint64          // boot of the peer that accepts frames; 0 if none does
	dialled  time.Duration   // when the peer was greeted last
	held     []heldFrame
}

type heldFrame struct {
	shard node.ShardID
	frame []byte
}

// openIdentity begins the node's next incarnation.
func (p *process) openIdentity() (err error) {
	w := p.world
	p.sessions = make([]session, len(w.processes))
	for i := range p.sessions {
		p.sessions[i] = session{accepted: map[uint64]bool{}, dialled: -dialEvery}
	}
	p.identity, err = identity.Open(identity.Config{
		Node: p.id, Peers: w.plan.nodes(), Join: w.plan.joins(p.id), Address: p.address(),
		Store:  &store{volume: p.log, process: p, boot: p.boot, shard: ofNode},
		Random: newByteStream(w.plan.environment(), fmt.Sprintf("identity of node %d boot %d", p.id, p.boot)),
		Fail:   func(err error) { p.fail("identity", err) },
	}, p.dialRegularly)
	return err
}

// send sends a frame, or keeps it until there is a connection.
func (p *process) send(to node.NodeID, shard node.ShardID, frame []byte) {
	w := p.world
	if to == p.id || to == 0 || int(to) > len(w.processes) {
		w.network.send(p.id, to, shard, frame)
		return
	}
	w.network.checkMessage(p.id, shard, frame)
	if !p.identity.Admitted() {
		w.trace.hash(kindDrop, uint64(to), 3)
		p.dial(w.processes[to-1])
		return
	}
	if p.loss != nil && p.loss.expected == identity.ErrDataLost && p.loss.mustBeNoticed {
		w.violate(model.NoSilentCorruption, "", "node %d joined the cluster without detecting its data loss: %v", p.id, p.loss.expected)
	}
	if !p.admitted {
		p.admitted = true
		w.noteFormed()
	}
	s := &p.sessions[to-1]
	if s.open == w.processes[to-1].boot {
		w.network.send(p.id, to, shard, frame)
		return
	}
	if s.held = append(s.held, heldFrame{shard, frame}); len(s.held) > mostHeld {
		s.held = s.held[1:]
	}
	p.dial(w.processes[to-1])
}

// dial greets a peer whose address is known, unless that was done a moment ago.
func (p *process) dial(to *process) {
	w, s := p.world, &p.sessions[to.id-1]
	if to == p || !p.identity.Ready() || s.open == to.boot || w.now-s.dialled < dialEvery || !p.knowsAddress(to) {
		return
	}
	s.dialled = w.now
	boot, greeting := p.boot, p.identity.Hello(to.id)
	w.network.sendHandshake(p.id, to.id, func() { to.handleHandshake(p, boot, greeting) })
}

// handleHandshake checks a greeting and answers it.
func (p *process) handleHandshake(from *process, boot uint64, g identity.Hello) {
	p.handshake(boot, func() {
		if !p.identity.Ready() {
			return
		}
		self, err := p.identity.Verify(from.id, g)
		p.rejected(from, g, err)
		if self {
			return
		}
		own, answer := p.boot, p.identity.Hello(from.id)
		p.world.network.sendHandshake(p.id, from.id, func() {
			from.handleHandshakeReply(boot, p, answer, func() { p.confirmed(own, from, boot, g) })
		})
	})
}

// handleHandshakeReply checks the answer of a peer. confirm arrives at the peer.
func (p *process) handleHandshakeReply(own uint64, peer *process, g identity.Hello, confirm func()) {
	if p.boot != own {
		return
	}
	p.handshake(own, func() {
		p.meet(peer, g, func() { p.world.network.sendHandshake(p.id, peer.id, confirm) })
	})
}

// confirmed accepts a boot of a peer that has accepted this one, and says so.
func (p *process) confirmed(own uint64, peer *process, boot uint64, g identity.Hello) {
	if p.boot != own {
		return
	}
	p.handshake(boot, func() {
		p.meet(peer, g, func() {
			p.sessions[peer.id-1].accepted[boot] = true
			p.world.network.sendHandshake(p.id, peer.id, func() { peer.opened(boot, p, own) })
		})
	})
}

// opened sends the frames that were waiting.
func (p *process) opened(own uint64, peer *process, boot uint64) {
	if p.boot != own {
		return
	}
	p.handshake(boot, func() {
		s := &p.sessions[peer.id-1]
		s.open = boot
		held := s.held
		s.held = nil
		for _, f := range held {
			p.world.network.send(p.id, peer.id, f.shard, f.frame)
		}
	})
}

func (p *process) handshake(boot uint64, take func()) {
	if p.reachable() {
		p.trace(kindHandshake, boot)
		p.event(ofNode, take)
	}
}

// meet lets the node check and note a greeting. noted is called if it does not refuse it.
func (p *process) meet(peer *process, g identity.Hello, noted func()) {
	p.identity.Accept(peer.id, g, func(err error) {
		if err == nil {
			if peer.identity != nil && peer.identity.Incarnation() == g.Self { // and not one that has ended since
				p.noteAddress(peer)
			}
			noted()
		}
		p.rejected(peer, g, err)
	})
}

// rejected checks that a node has a good reason to refuse a greeting.
func (p *process) rejected(peer *process, g identity.Hello, err error) {
	if err == nil {
		return
	}
	p.printf("rejects node %d: %v", peer.id, err)
	if p.failure == nil && peer.loss == nil && p.loss == nil && peer.alive && peer.identity.Incarnation() == g.Self {
		p.world.violate(model.Live, "", "node %d was rejected although its disk is intact: %v", peer.id, err)
	}
}
