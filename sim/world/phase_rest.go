package world

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/topology"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/engine"
)

// restPhase checks a cluster that has converged and gets no more requests.
func restPhase(w *World) {
	undrainAll(w) // a drain request may have arrived after the operator gave up on it
	w.runStage(func(l workload) stage { return l.resting })
	checkLeadersPlaced(w)
	checkLogsTrimmed(w)

	waits := func(op *operation) bool { return !op.ended } // its response was lost
	w.Until(w.Now()+time.Minute, func() bool { return !slices.ContainsFunc(w.clients.history, waits) })
	checkCallsForgotten(w)

	checkIdle(w)
	checkContacts(w)
	checkLegacyMetadata(voterInTurn(w, 0))
	awaitQuarantinesReviewed(w)
	checkLeaks(w)
	checkCreditReturned(w)
}

// checkLogsTrimmed checks that logs are bounded. At the end they hold only the entries retained for lagging nodes, plus one checkpoint
// interval.
func checkLogsTrimmed(w *World) {
	c := &w.plan.cluster
	most := len(w.groups()) * (int(c.keep) + c.checkpoint/smallestEntry + logSlack)
	for _, p := range w.cluster() {
		w.Until(w.Now()+recoveryTime, func() bool { return p.disk.Log.Visible.Tree.Len() <= most }) // heartbeats release retained entries
		if n := p.disk.Log.Visible.Tree.Len(); n > most {
			engine.Violate(model.Live, "", "the logs of node %d hold %d records, want at most %d after truncation: the disk would fill up", p.id,
				n, most)
		}
	}
}

const (
	smallestEntry = 16  // bytes
	logSlack      = 150 // records that are not durable yet, or are not entries
)

// checkContacts checks that every node could rejoin through any other one if it lost its log.
func checkContacts(w *World) {
	for _, p := range w.cluster() {
		for _, q := range w.cluster() {
			knows := func() bool {
				return slices.Contains(p.metadata.Contacts, q.address()) || slices.Contains(slices.Sorted(maps.Values(p.metadata.Peers)), q.address())
			}
			if p != q && !w.Until(w.Now()+recoveryTime, knows) {
				engine.Violate(model.OneBadNode, "", "the metadata of node %d lacks the address of node %d", p.id, q.id)
			}
		}
	}
}

// checkLeadersPlaced waits until the leaders are where they belong.
func checkLeadersPlaced(w *World) {
	// A probation doubles with each relapse, up to five minutes, so it can last as long as the faults did.
	timeout := catchingUp
	if !w.plan.faultFree {
		timeout = max(timeout, min(w.plan.Chaos, 5*time.Minute))
	}

	if !w.Until(w.Now()+timeout, func() bool { return misplacedLeader(w).Words == "" }) {
		engine.Violate(model.Live, "", "%v, %v after all faults ended", misplacedLeader(w), timeout)
	}
}

// hasWrongClock reports whether a machine's clock is far from those of most voters of a shard, so that it must not lead. Fault-free runs
// never correct their drift.
func hasWrongClock(w *World, p *process, shard int) bool {
	voters := w.seen.Members.Of[shard].Voters
	near := slices.DeleteFunc(slices.Clone(voters), func(id topology.NodeID) bool { return w.causes.clocksAreApart(p, w.byNode(id)) })
	return len(near) < check.Quorum(len(voters))
}

// voterInTurn returns the voter that should lead a shard without leader zones.
func voterInTurn(w *World, shard int) *process {
	voters := w.seen.Members.Of[shard].Voters
	return w.byNode(voters[shard%len(voters)])
}

// checkIdle checks that an idle cluster does almost no work: only ticks, clock measurements and heartbeats. A wakeup loop would keep a core
// busy.
func checkIdle(w *World) {
	const ticks = 20
	const most = 10 // events per pair of nodes, shard and tick; a healthy cluster has fewer than three
	c := &w.plan.cluster
	w.Until(w.Now()+ticks*c.tick, nil)

	nodes := len(w.cluster())
	absent := len(w.processes) - nodes // each node keeps probing the addresses in its settings, whatever the number of shards
	var events int
	for range 3 { // unlike a wakeup loop, due work ends, such as the expiry of a queue's last messages
		before := w.Events()
		w.Until(w.Now()+ticks*c.tick, nil)
		events = int(w.Events() - before)
		if events <= ticks*nodes*(most*nodes*len(w.groups())+2*absent) {
			return
		}
	}
	engine.Violate(model.Live, "", "%d idle nodes processed %d events in %d ticks: the cluster never becomes idle", nodes, events, ticks)
}

// checkCallsForgotten checks that nodes forget a call some time after its client has given up.
func checkCallsForgotten(w *World) {
	const abandoned, released, late = 1, 1, 1 // call timeouts for a call, the release of its messages, and their last responses
	c := &w.plan.cluster
	w.Until(w.Now()+(abandoned+released+late)*c.callTimeout+2*c.tick, nil)

	w.Until(w.Now()+c.callTimeout, func() bool { return pendingCalls(w) == "" }) // the controller may have just made a call
	if pending := pendingCalls(w); pending != "" {
		engine.Violate(model.Live, "", "%s, although all clients have timed out", pending)
	}
}

// pendingCalls describes a replica that still tracks calls, or returns "".
func pendingCalls(w *World) string {
	for _, p := range w.cluster() {
		for g, m := range p.replicas {
			if n := m.replica.Status().Forwarded; n > 0 {
				return fmt.Sprintf("node %d still tracks %d pending requests for %v", p.id, n, model.Shard(g))
			}
		}
	}
	return ""
}
