package world

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/engine"
)

// The load balancer follows /health/ready as docs/deploy/haproxy.cfg does. It reaches every machine, whatever the partitions between them.
// It retries only refused connections: the clients' own retries model HAProxy's other retries.
//
// Blind spots: readiness is sampled once a second, so few seeds see a node before it has found its leaders. Only unit tests have a follower
// that always trails its leader, a cold start in which every node is behind, or a rollout whose catch-up runs out of disk space.

var readinessWorkload = workload{
	setUp:  checkReadiness,
	probes: rarities{probeMarkedDown: common},
}

const probeMarkedDown replica.Probe = "load balancer: node marked down"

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

// server is the load balancer's state for a node.
type server struct {
	up, draining bool
	failures     int // consecutive failed checks
}

func newBalancer(w *World) *balancer {
	return &balancer{world: w, servers: make([]server, w.plan.cluster.nodes+w.plan.cluster.spares)}
}

func (b *balancer) start() {
	r := b.world.stream("health checks")
	for _, p := range b.world.processes {
		b.world.After(r.Duration(0, checkEvery), func() { b.check(p) })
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
	w := b.world
	boot := p.boot
	began := w.Now()
	ended := false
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
				w.findings.Tolerable(model.Live, "", "node %d is running, but fails its liveness check: %v", p.id, err)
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
			hasRunThroughout := p.isRunning() && p.boot == boot && p.silentSince < began && p.resumedAt < began
			if !ended && hasRunThroughout {
				w.findings.Tolerable(model.Live, "", "node %d is running, but does not respond to health checks", p.id)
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

// note records the result of a check, and returns the delay until the next one.
func (b *balancer) note(p *process, err error) time.Duration {
	w := b.world
	s := &b.servers[p.id-1]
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
		w.After(0, func() { w.clients.disconnect(p, err) })
	}
	if s.up && s.failures > 0 {
		return fastCheckEvery
	}
	return checkEvery
}

// awaitReady waits until all nodes are ready.
func (b *balancer) awaitReady() {
	w := b.world
	for start := w.Now(); !b.allReady(); w.Until(w.Now()+100*time.Millisecond, nil) {
		if w.Now() > start+w.plan.readinessLimit() {
			p := w.cluster()[slices.IndexFunc(w.cluster(), func(p *process) bool { return !p.wasReady || !b.isUp(p) })]
			engine.Violate(model.Live, "", "node %d is not ready %v after all faults ended", p.id, (w.Now() - start).Round(time.Second))
		}
	}
}

// readiness is a node's response to a readiness check.
type readiness struct {
	machine *process
	began   time.Duration
	err     error
}

// checkReadiness checks "Readiness" of docs/reference/cluster-rules.md in both directions.
func checkReadiness(w *World) {
	ready := newBootInvariant(w, model.Live, "it has had no reason since it became ready")
	w.on.Ready.Subscribe(func(machine topology.NodeID) {
		checkFirstReady(w, w.machine(machine))
		checkReplicatedFirst(w, w.machine(machine))
		ready.begin(w.machine(machine))
	})

	enforce(ready, &w.on.readiness, unlessReady)
	checkReasons(w)
	w.on.readiness.Subscribe(checkKeepsConnections)
	w.on.readiness.Subscribe(checkOutvotedIsReady)
	w.on.readiness.Subscribe(func(e readiness) {
		if p := e.machine; e.err == nil && (!p.open || isCutOff(p, e.began-partitionNoticed)) {
			w.findings.Unavailable("", "node %d is ready, although it can serve no shard", p.id)
		}
	})
}

// unlessReady checks that a member stays ready while one of its shards has a leader or transfers leadership, whatever nodes are down.
func unlessReady(p *process, _ time.Duration, e readiness) string {
	if e.machine != p || e.err == nil || p.stopping {
		return ""
	}

	w := p.world
	from := e.began - calmTime
	n := w.seen.Registry.Latest.Node(p.metadata.Node)
	isRecent := func(c *cause) bool {
		return c.to >= from && (c.what != downtime || c.from >= from || c.to != engine.Forever)
	}
	if n == nil || w.plan.cluster.moving > 0 || slices.ContainsFunc(w.causes.all, isRecent) {
		return ""
	}

	for shard := range w.shards() {
		ledThen := func(l leadership) bool { return l.from < from && from < l.to } // without a fault, only a transfer can have ended it
		if w.seen.Members.Of[shard].IsVoter(n.ID) && slices.ContainsFunc(w.causes.shards[shard].leaders, ledThen) &&
			w.wasConnected(topology.ShardID(shard), from) {
			if isExcused(w, e) {
				break
			}
			return fmt.Sprintf("node %d is not ready (%v)", p.id, e.err)
		}
	}
	return ""
}

// isJoiningOrLeaving includes a node that became ready before a new or recovered registry listed it as joining.
func (e readiness) isJoiningOrLeaving() bool {
	w := e.machine.world
	id := e.machine.metadata.Node
	return w.leavers.mayLeave(id) || (!w.seen.Registry.Latest.Node(id).Replicated && w.plan.joins(id) && w.causes.follows(catchingUp))
}

// checkKeepsConnections checks the reason of an unready node that can still forward requests to shards in which it has no replica. Unless
// that has the words "this node", the load balancer closes its connections, and fails requests for healthy shards.
func checkKeepsConnections(e readiness) {
	p := e.machine
	w := e.machine.world
	if e.err == nil || !p.wasReady || strings.Contains(e.err.Error(), "this node") || !strings.Contains(e.err.Error(), "no leader") {
		return
	}

	reached := 1 + p.transport.connected()
	hasNoReplica := func(m *member) bool { return m.status.Members.IsEmpty() }
	known := len(p.transport.table.Candidates()) + 1 // the transport dials a new node only once its address is durable
	if reached >= check.Quorum(known) && slices.ContainsFunc(p.members, hasNoReplica) &&
		w.verdicts.history.changedAt < e.began-time.Second && p.resumedAt < e.began {
		w.findings.Tolerable(model.Live, "",
			"node %d reaches a majority and can forward requests, but tells the load balancer: %v", p.id, e.err)
	}
}

// isCutOff reports whether a running machine needs peers for all its shards, and has heard from none since an instant.
func isCutOff(p *process, since time.Duration) bool {
	w := p.world
	for _, q := range w.processes {
		if l := w.network.link(q.id, p.id); q != p && (q.alive || q.silentSince > since) && (!l.Blocked || l.BlockedSince > since) {
			return false
		}
	}

	isAlone := func(m *member) bool { return len(m.status.Members.Voters) < 2 }
	isStalled := func(c *cause) bool { return c.at == p && c.peer == nil && c.kind() != lagging && c.to >= since }
	return !slices.ContainsFunc(p.members, isAlone) && !slices.ContainsFunc(w.causes.all, isStalled)
}

// checkReplicatedFirst checks that a new node of a cluster without a replication factor is ready only once it votes in the initial shards.
func checkReplicatedFirst(w *World, p *process) {
	n := w.seen.Registry.Latest.Node(p.metadata.Node)
	if n == nil || w.leavers.asked[n.ID] || p.boot > 1 || !w.plan.faultFree || w.plan.cluster.placement.replicas > 0 {
		return
	}

	for shard, m := range w.seen.Members.Of[:w.plan.cluster.first()] {
		if !m.IsVoter(n.ID) {
			w.findings.Unavailable("", "the new node %d is ready before it votes in %v", p.id, model.Shard(shard))
		}
	}
}

const (
	// A stopping node serves until it has failed failedChecks of a load balancer, which it recognizes after regularChecks.
	failedChecks, regularChecks = 3, 4
)

// checkShutdowns checks "Shutdown" of docs/reference/cluster-rules.md. It returns the invariant that is in force while a node with peers
// shuts down.
func checkShutdowns(w *World) *invariant[*process] {
	stopping := newBootInvariant(w, model.Live, "it began to shut down")
	stopping.probeNewGroups(probeGroupInShutdown)
	w.on.stopBegan.Subscribe(func(p *process) {
		// One of two other voters may be about to leave.
		stopping.follow(p, slices.ContainsFunc(p.members, func(m *member) bool { return len(m.status.Members.Voters) > 2 }))
	})

	failed := map[*process]int{} // consecutive failed checks
	w.on.readiness.Subscribe(func(e readiness) {
		failed[e.machine]++
		if e.err == nil {
			failed[e.machine] = 0
		}
	})

	enforce(stopping, &w.on.readiness, func(p *process, since time.Duration, e readiness) string {
		if e.machine == p && e.err == nil && e.began > since+w.plan.cluster.tick && w.wasFaultless([]*process{p}, since) {
			return fmt.Sprintf("node %d is ready", p.id)
		}
		return ""
	})
	enforce(stopping, &w.on.Leaving, func(p *process, since time.Duration, machine topology.NodeID) string {
		if machine == p.id && failed[p] < failedChecks && w.wasFaultless([]*process{p}, since-(regularChecks+1)*fastCheckEvery) {
			return fmt.Sprintf("node %d stops serving after only %d failed readiness checks", p.id, failed[p])
		}
		return ""
	})

	w.on.Leaving.Subscribe(func(machine topology.NodeID) {
		p := w.machine(machine)
		p.after(w.plan.failover(), func() { checkPollsEnded(w, p) })
		if stopping.since(p) != engine.Forever {
			checkLingers(w, p)
		}
	})
	return stopping
}

// checkLingers checks that a node outlasts the requests that peers have forwarded to it. Few runs have one in flight at that instant.
func checkLingers(w *World, p *process) {
	boot := p.boot
	w.After(w.plan.cluster.tick, func() {
		if p.boot == boot && !p.alive && p.closedAt != nil {
			w.findings.Unavailable("", "node %d exited right after it had handed over, while forwarded requests could be on their way", p.id)
		}
	})
}

// checkFirstReady checks that a rolling restart could continue: the node has found the leader of each of its shards that has had one.
func checkFirstReady(w *World, p *process) {
	for shard := range p.replicas {
		s := p.status(shard)
		leaders := w.causes.shards[shard].leaders
		switch {
		case s.Leader != 0 || p.member(shard).hadLeader: // it has found a leader
			continue
		case !isMember(&s) || !w.seen.Members.Of[shard].IsVoter(p.metadata.Node): // it need not wait for this shard
			continue
		case len(leaders) == 0: // there was none to find
			continue
		}

		l := leaders[len(leaders)-1]
		ledThroughout := l.to == engine.Forever && l.from < p.startedAt
		if ledThroughout && w.causes.latest[l.at.id-1] < p.startedAt-beatTimeout && w.Now() < p.startedAt+beatTimeout {
			w.findings.Unavailable("", "node %d became ready before its replica of %v had found the leader", p.id, model.Shard(shard))
		}
	}
}

// checkPollsEnded checks that a node that shuts down in a fault-free run no longer holds long polls.
func checkPollsEnded(w *World, p *process) {
	for _, op := range w.clients.inFlight[p.id-1] {
		if w.plan.faultFree && longestWait(op.Request) > 0 && op.step.Slow == 0 && time.Duration(op.Call) < w.Now()-w.plan.failover()/2 {
			w.findings.Tolerable(model.Live, op.Request.Resource().Key(),
				"node %d is shutting down, but has not ended the long poll of operation %d", p.id,
				model.OperationID(op.ID))
		}
	}
}
