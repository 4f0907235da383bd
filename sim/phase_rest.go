package sim

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/engine"
)

// restPhase checks a cluster that has converged and gets no more requests.
func restPhase(w *World) {
	undrainAll(w) // a request may have come after the operator had given it up
	checkCommandsSucceed(w)
	checkPreferredLeaders(w)
	checkLogsTrimmed(w)
	waits := func(op *operation) bool { return !op.ended } // for a response that was lost
	w.Until(w.Now()+time.Minute, func() bool { return !slices.ContainsFunc(w.clients.history, waits) })
	checkCallsForgotten(w)
	checkIdle(w)
	checkContacts(w)
	checkLegacyMarker(preferredLeader(w, 0))
	awaitQuarantinesReviewed(w)
	checkLeaks(w)
	checkCreditReturned(w)
}

// checkLogsTrimmed checks that logs do not grow without end. At the end they hold what is kept for nodes that lag, and what comes
// between two checkpoints.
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
	logSlack      = 150 // records of what is not durable yet, and of others than entries
)

// checkContacts checks that every node could rejoin through any other one if it lost its log.
func checkContacts(w *World) {
	for _, p := range w.cluster() {
		for _, q := range w.cluster() {
			knows := func() bool {
				return slices.Contains(p.marker.Contacts, q.address()) || slices.Contains(slices.Sorted(maps.Values(p.marker.Peers)), q.address())
			}
			if p != q && !w.Until(w.Now()+recoveryTime, knows) {
				engine.Violate(model.OneBadNode, "", "the marker of node %d lacks the address of node %d", p.id, q.id)
			}
		}
	}
}

// checkPreferredLeaders waits until every shard is led by its preferred node. So the work is spread over the nodes.
func checkPreferredLeaders(w *World) {
	// A probation doubles with each relapse, up to five minutes, so it can last as long as the faults did.
	timeout := catchingUp
	if !w.plan.faultFree {
		timeout = max(timeout, min(w.plan.Chaos, 5*time.Minute))
	}
	for _, g := range w.groups() {
		settled := func() bool {
			p := preferredLeader(w, g)
			return p.leads(g) || hasWrongClock(w, p, g) || isRemote(w, p) && p.daemon.Fitness.IsSlow(p.marker.Node)
		}
		if !w.Until(w.Now()+timeout, settled) {
			engine.Violate(model.Live, "", "%v is not led by its preferred node %d, %v after all faults ended",
				model.Shard(g), preferredLeader(w, g).id, timeout)
		}
	}
}

// hasWrongClock reports whether a machine's clock is far from those of most voters of a shard, so that it must not lead. Fault-free runs
// never correct their drift.
func hasWrongClock(w *World, p *process, shard int) bool {
	voters := w.seen.Members.Of[shard].Voters
	near := slices.DeleteFunc(slices.Clone(voters), func(id node.NodeID) bool { return w.causes.clocksAreApart(p, w.byNode(id)) })
	return len(near) < check.Quorum(len(voters))
}

func preferredLeader(w *World, shard int) *process {
	voters := w.seen.Members.Of[shard].Voters
	return w.byNode(voters[shard%len(voters)])
}

// checkIdle checks that a cluster without calls does next to nothing: clocks tick, nodes ask each other for the time, leaders
// send heartbeats. Whatever wakes up without end would keep a core busy.
func checkIdle(w *World) {
	const ticks = 20
	const most = 10 // events for each pair of nodes in each shard and tick; a healthy cluster has less than three
	c := &w.plan.cluster
	w.Until(w.Now()+ticks*c.tick, nil)
	before := w.Events()
	w.Until(w.Now()+ticks*c.tick, nil)
	nodes := len(w.cluster())
	absent := len(w.processes) - nodes // each node keeps probing the addresses in its settings, whatever the number of shards
	if n := int(w.Events() - before); n > ticks*nodes*(most*nodes*len(w.groups())+2*absent) {
		engine.Violate(model.Live, "", "%d idle nodes processed %d events in %d ticks: the cluster never becomes idle", nodes, n, ticks)
	}
}

// checkCallsForgotten checks that nodes forget a call some time after its client has given up.
func checkCallsForgotten(w *World) {
	const abandoned, released, late = 1, 1, 1 // call timeouts: of a call, of the release of what it got, and of their last answers
	c := &w.plan.cluster
	w.Until(w.Now()+(abandoned+released+late)*c.callTimeout+2*c.tick, nil)
	for _, p := range w.cluster() {
		for g, m := range p.replicas {
			if n := m.replica.Status().Forwarded; n > 0 {
				engine.Violate(model.Live, "", "node %d still tracks %d pending requests for %v, although all clients have timed out", p.id, n,
					model.Shard(g))
			}
		}
	}
}

// A run is too short for a leak to exhaust anything. The simulator therefore counts the elements of the maps and slices of a node at rest.
// It finds them by reflection, so that a new table is checked by default. The request layer of a replica must be empty, and other tables
// may have a few elements for each node and group.

const (
	requestLayer = "node.Replica.service"
	tombstones   = "node.service.sessions" // of forwarded calls; only later calls remove them
	timeOffsets  = "node.service.offsets"  // one for each shard, not for a request
	// restingTasks exceeds the number of a node's permanent tasks.
	restingTasks = 12
)

// countedPackages are below node. The specification and the comparison of replicas cover the state machine.
var countedPackages = []string{"", "/flow", "/host", "/gather", "/membership", "/users", "/daemon", "/task", "/recovery"}

// checkLeaks reports a table only if it is too large at every tick of a while, because background tasks make requests too.
func checkLeaks(w *World) {
	for _, p := range w.cluster() {
		checkLogCaches(p)
		leaks := oversizedTables(p)
		for end := w.Now() + recoveryTime; len(leaks) > 0 && w.Now() < end; {
			w.Until(w.Now()+w.plan.cluster.tick, nil)
			now := oversizedTables(p)
			maps.DeleteFunc(leaks, func(name string, _ int) bool { return now[name] == 0 })
		}
		if names := slices.Sorted(maps.Keys(leaks)); len(names) > 0 {
			engine.Violate(model.GracefulOverload, "", "idle node %d leaks memory: %s has %d elements", p.id, names[0], leaks[names[0]])
		}
	}
}

// checkLogCaches measures the cached entries, because a log's own count may be wrong. A single entry may exceed the limit.
func checkLogCaches(p *process) {
	field := func(pointer reflect.Value, name string) reflect.Value { return pointer.Elem().FieldByName(name) }
	for group, m := range p.replicas {
		if m.replica == nil {
			continue
		}
		cache, bytes := field(field(reflect.ValueOf(m.replica), "log"), "cache"), 0
		for i := range cache.Len() {
			bytes += field(cache.Index(i), "Data").Len()
		}
		if limit := p.world.plan.cluster.logCache; bytes > limit && cache.Len() > 1 {
			engine.Violate(model.GracefulOverload, "", "node %d caches %d bytes of the log of %v, but the limit is %d", p.id, bytes,
				model.Shard(group), limit)
		}
	}
}

// oversizedTables returns sizes by type and field, such as node.callTable.parked.
func oversizedTables(p *process) map[string]int {
	c, limit := census{map[string]int{}, map[[2]any]bool{}, p.world.shards()}, 8*(len(p.world.processes)+len(p.world.groups()))+16
	if n := len(p.tasks.blocked); n > restingTasks {
		c.oversized["the list of its tasks"] = n
	}
	c.walk(reflect.ValueOf(p.daemon), "", limit)
	for _, m := range p.replicas {
		c.walk(reflect.ValueOf(m.replica), "", limit)
	}
	return c.oversized
}

type census struct {
	oversized map[string]int
	visited   map[[2]any]bool // by type and address
	shards    int
}

func (c *census) walk(v reflect.Value, field string, limit int) {
	switch field {
	case tombstones:
		return
	case requestLayer:
		limit = 0
	case timeOffsets:
		limit = c.shards
	}
	switch v.Kind() {
	case reflect.Pointer:
		if key := [2]any{v.Type(), v.Pointer()}; !c.visited[key] {
			c.visited[key] = true
			c.walk(v.Elem(), field, limit)
		}
	case reflect.Struct:
		t := v.Type()
		if name, ok := strings.CutPrefix(t.PkgPath(), "sqsd/node"); ok && slices.Contains(countedPackages, name) {
			for i := range t.NumField() {
				c.walk(v.Field(i), t.String()+"."+t.Field(i).Name, limit)
			}
		}
	case reflect.Slice, reflect.Map:
		switch {
		case v.Type() == reflect.TypeFor[[]byte](): // a buffer
		case v.Len() > limit:
			c.oversized[field] = max(c.oversized[field], v.Len())
		default:
			for _, element := range v.Seq2() {
				c.walk(element, field, limit)
			}
		}
	}
}
