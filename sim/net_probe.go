package sim

import (
	"context"
	"time"

	"sqsd/node/peers"
	"sqsd/node/task"
)

// Fault model of probes: a hello and its reply travel like the bytes of a stream. A machine without a process refuses the connection. A
// node that is paused, cut off or still opening its disk is silent, and the probe times out.

// probeTimeout is the handshake timeout of the server's transport.
const probeTimeout = 5 * time.Second

// sendProbe implements peers.Probe.
func (p *process) sendProbe(ctx context.Context, address string, h peers.Hello) (peers.Hello, error) {
	w, peer := p.world, p.world.byAddress(address)
	if peer == nil {
		return peers.Hello{}, errRefused
	}
	ctx, cancel := p.tasks.WithTimeout(ctx, probeTimeout, nil)
	defer cancel()
	travel := func(isBlocked func() bool) error {
		err := task.Sleep(ctx, &p.tasks, w.network.link(p.id, peer.id).Latency)
		for err == nil && (!w.network.connects(p, peer) || isBlocked()) {
			err = task.Sleep(ctx, &p.tasks, retransmitEvery)
		}
		return err
	}
	if err := travel(func() bool { return peer.paused || peer.opening && peer.answerProbe == nil }); err != nil {
		return peers.Hello{}, err
	}
	var reply peers.Hello
	switch {
	case peer.answerProbe != nil:
		reply = peer.answerProbe(h)
	case !peer.open:
		return reply, errRefused
	default:
		if respond, _ := peer.daemon.Peers.CheckHello(h); !respond {
			return reply, errReset
		}
		reply = peer.daemon.Peers.Hello(h.From)
	}
	return reply, travel(func() bool { return false })
}

// answerProbes implements daemon.Config.AnswerProbes.
func (p *process) answerProbes(reply func(peers.Hello) peers.Hello) (stop func()) {
	p.answerProbe = reply
	return func() { p.answerProbe = nil }
}
