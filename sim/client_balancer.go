package sim

import (
	"context"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/sim/internal/engine"
)

// The load balancer follows /health/ready as docs/deploy/haproxy.cfg does. It reaches every machine, whatever the partitions between them.
// It retries only refused connections: the clients' own retries stand for its others.

const (
	checkEvery     = time.Second
	fastCheckEvery = 1500 * time.Millisecond // after the first failure
	checkTimeout   = time.Second
	checksToFall   = 2
)

// balancer is the load balancer.
type balancer struct {
	world   *World
	servers []server // by machine
}

// server is what the load balancer knows of a node.
type server struct {
	up, draining bool
	failures     int // consecutive
}

func newBalancer(w *World) *balancer {
	return &balancer{world: w, servers: make([]server, w.plan.cluster.nodes+w.plan.cluster.spares)}
}

func (b *balancer) start() {
	for _, p := range b.world.processes {
		b.world.After(b.world.random.balancer.Duration(0, checkEvery), func() { b.check(p) })
	}
}

// isUp reports whether a node gets new requests.
func (b *balancer) isUp(p *process) bool { return b.servers[p.id-1].up && !b.servers[p.id-1].draining }

// allReady reports whether all nodes are ready, as far as the load balancer knows.
func (b *balancer) allReady() bool {
	return !slices.ContainsFunc(b.world.cluster(), func(p *process) bool { return !p.wasReady || p.stopping || !b.isUp(p) })
}

// choose returns the node for a request, or nil if none is ready.
func (b *balancer) choose(operation int) *process {
	ready := slices.DeleteFunc(b.world.cluster(), func(p *process) bool { return !b.isUp(p) || !p.acceptsClients() })
	if len(ready) == 0 {
		return nil
	}
	return oneOf(engine.NewNumberedRandom(b.world.plan.environment(), "balancer", operation), ready...)
}

// check checks a node, and schedules the next check.
func (b *balancer) check(p *process) {
	w, boot, began, ended := b.world, p.boot, b.world.Now(), false
	end := func(err error) {
		if !ended {
			ended = true
			w.After(b.note(p, err), func() { b.check(p) })
		}
	}
	switch {
	case p.retired:
		b.servers[p.id-1] = server{}
		w.After(checkEvery, func() { b.check(p) }) // it may return
	case !p.alive || p.closed:
		end(errRefused)
	default:
		p.tasks.Go(func() {
			w.task.checksHealth = true
			if err := p.daemon.Live(); err != nil && !p.paused && p.resumedAt < began && !p.hasFailedReplica() {
				w.findings.Unavailable("", "node %d is running, but fails its liveness check: %v", p.id, err)
			}
			err := p.daemon.Ready("balancer")
			w.on.readiness.Publish(readiness{p, began, err})
			if err == nil && !p.wasReady {
				p.wasReady = true
				w.on.Ready.Publish(p.id)
			}
			end(err)
		})
		w.After(checkTimeout, func() {
			if !ended && p.alive && p.boot == boot && p.silentSince < began && !p.paused && p.resumedAt < began {
				w.findings.Unavailable("", "node %d is running, but does not respond to health checks", p.id)
			}
			end(context.DeadlineExceeded)
		})
	}
}

func (p *process) hasFailedReplica() bool {
	for _, m := range p.replicas {
		if m.replica.BasicStatus().Failed != nil {
			return true
		}
	}
	return false
}

// note takes the result of a check, and returns the pause until the next one.
func (b *balancer) note(p *process, err error) time.Duration {
	w, s := b.world, &b.servers[p.id-1]
	before := *s
	switch {
	case err == nil:
		*s = server{up: true}
	case strings.Contains(err.Error(), "this node"):
		*s = server{up: true, draining: true}
	default:
		s.failures = min(s.failures+1, checksToFall)
		s.up = s.up && s.failures < checksToFall
	}
	if *s != before {
		w.Trace.Hash(engine.KindHealth, uint64(p.id), uint64(s.failures))
		text := "ready"
		if err != nil {
			text = "not ready: " + err.Error()
		}
		p.printf("is %s", text)
		e := Event{Kind: EventHealth, Node: p.id, Text: text}
		if b.isUp(p) {
			e.Number = 1
		}
		w.record(e)
	}
	if before.up && !s.up {
		w.probe(probeMarkedDown)
		w.After(0, func() { w.clients.disconnect(p) })
	}
	if s.up && s.failures > 0 {
		return fastCheckEvery
	}
	return checkEvery
}

// awaitReady waits until all nodes are ready.
func (b *balancer) awaitReady() {
	w := b.world
	for end := w.Now() + recoveryTime; !b.allReady(); w.Until(w.Now()+100*time.Millisecond, nil) {
		if w.Now() > end {
			p := w.cluster()[slices.IndexFunc(w.cluster(), func(p *process) bool { return !p.wasReady || !b.isUp(p) })]
			engine.Violate(model.Live, "", "node %d is not ready %v after all faults ended", p.id, recoveryTime)
		}
	}
}
