package world

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"sqsd/model"
	"sqsd/sim/internal/engine"
)

// A run is too short for a leak to exhaust anything. The simulator therefore takes a census of each node at rest. It finds the fields by
// reflection, so that a new package, table or counter is checked by default:
//
//   - An unexported signed integer is a counter, and must be zero. Exported ones are settings and records, and unsigned ones only grow.
//   - A map or slice may have a few elements for each node and group. It must be empty if it is within one of emptyAtRest.
//
// Blind spots: the census also skips counters of a named type, and what only an interface, a closure or an atomic pointer refers to. A
// cluster that has lost a majority's data never comes to rest.

var emptyAtRest = []string{
	"replica.Replica.service", "replica.Replica.catchUps", "replica.Replica.unsynced", "replica.snapshotTable.outgoing",
	"replica.Replica.committed", "replica.Replica.background",
	"flow.Pool.shares", "flow.Pool.large", "flow.Pool.blocked", "link.Outbox.lanes", "membership.Reconciler.asks",
}

// keptAtRest are the fields that the census skips.
var keptAtRest = []string{
	// Sizes and settings.
	"flow.Controller.minTicket", "flow.Pool.limit", "link.Outbox.limits", "fitness.probation.tolerated", "flow.Pool.slack",
	// Numbers of shards.
	"host.Host.shards", "membership.Reconciler.opened", "membership.openProgress.shards",
	// Buffers.
	"replica.Replica.state", "replica.Replica.appending", "replica.Replica.coder",
	// A cache of users' documents, which has its own limit.
	"iam.Cache.policies",
	// Historical records.
	"replica.checkpointer.logBytes", "replica.checkpointer.entries", "divergence.Detector.sends",
	"daemon.Daemon.dropped", "daemon.balancer.checks", "daemon.balancer.failures",
	"fitness.probation.incidents", "fitness.Monitor.samples", "identity.Identity.incarnations",
	"replica.service.sessions", // only later calls remove its tombstones
	"replica.Replica.log",      // see countLog
	"replica.Replica.machine",  // see countTransfers; the specification and the comparison of replicas cover the rest
}

// These fields count a node's replicas or shards, not its requests.
const (
	replicaCounter = "budget.Budget.replicas"
	shardOffsets   = "replica.service.offsets"
)

// restingTasks exceeds the number of a node's permanent tasks.
const restingTasks = 12

// checkLeaks reports a field only if it is wrong in every census for a while, because background tasks make requests too.
func checkLeaks(w *World) {
	for _, p := range w.cluster() {
		leaks := takeCensus(p)
		for end := w.Now() + recoveryTime; len(leaks) > 0 && w.Now() < end; {
			w.Until(w.Now()+w.plan.cluster.tick*13/8, nil) // out of step with the heartbeats
			now := takeCensus(p)
			maps.DeleteFunc(leaks, func(name string, _ int) bool { return now[name] == 0 })
		}
		if names := slices.Sorted(maps.Keys(leaks)); len(names) > 0 {
			engine.Violate(model.GracefulOverload, "", "idle node %d has a leak: %s is off by %d", p.id, names[0], leaks[names[0]])
		}
		p.disk.CheckAtRest()
	}
}

type census struct {
	excess   map[string]int
	visited  map[[2]any]bool // by type and address
	replicas int
}

// takeCensus returns how far each wrong field is from its value at rest, by names such as replica.callTable.parked.
func takeCensus(p *process) map[string]int {
	c := census{excess: map[string]int{}, visited: map[[2]any]bool{}}
	limit := 8*(len(p.world.processes)+len(p.world.groups())) + 16 // a few elements for each node and group
	c.note("the number of its tasks", max(0, len(p.tasks.blocked)-restingTasks))
	c.note("the number of open snapshots of its stores", p.disk.OpenSnapshots())

	roots := []any{p.daemon, p.flow}
	for _, m := range p.replicas {
		roots = append(roots, m.replica)
		c.replicas++
		c.countLog(fieldOf(reflect.ValueOf(m.replica), "log"), p.world.plan.cluster.logCache)
		c.countTransfers(fieldOf(reflect.ValueOf(m.replica), "machine", "outboxes", "boxes"))
	}
	for _, to := range p.transport.outgoing {
		if to.peer != nil { // an absent peer has a bounded backlog
			roots = append(roots, to.outbox)
		}
	}

	for _, root := range roots {
		c.walk(reflect.ValueOf(root), "", limit)
	}
	return c.excess
}

func fieldOf(v reflect.Value, path ...string) reflect.Value {
	for _, name := range path {
		v = reflect.Indirect(v).FieldByName(name)
	}
	return v
}

// note keeps the largest value for a name, so that the result does not depend on map order.
func (c *census) note(name string, excess int) {
	if before, known := c.excess[name]; excess != 0 && (!known || excess > before) {
		c.excess[name] = excess
	}
}

// countLog measures the cached entries. A single one may exceed the limit.
func (c *census) countLog(log reflect.Value, limit int) {
	cache := fieldOf(log, "cache")
	bytes := 0
	for _, entry := range cache.Seq2() {
		bytes += fieldOf(entry, "Data").Len()
	}
	c.note("store.Log.bytes", int(fieldOf(log, "bytes").Int())-bytes)
	if cache.Len() > 1 {
		c.note("the size of store.Log.cache", max(0, bytes-limit))
	}
}

func (c *census) countTransfers(outboxes reflect.Value) {
	for _, box := range outboxes.Seq2() {
		c.note("the length of a queue.outbox", int(fieldOf(box, "next").Uint()-fieldOf(box, "first").Uint()))
	}
}

func (c *census) walk(v reflect.Value, field string, limit int) {
	switch v.Kind() {
	case reflect.Pointer:
		if key := [2]any{v.Type(), v.Pointer()}; !c.visited[key] {
			c.visited[key] = true
			c.walk(v.Elem(), field, limit)
		}
	case reflect.Struct:
		c.walkStruct(v, field, limit)
	case reflect.Int, reflect.Int32, reflect.Int64:
		if field == replicaCounter {
			c.note(field, int(v.Int())-c.replicas)
		} else if v.Type().PkgPath() == "" { // not a time or an enumeration
			c.note(field, int(v.Int()))
		}
	case reflect.Array, reflect.Slice, reflect.Map:
		switch {
		case v.Type().Elem().Kind() == reflect.Uint8 && v.Kind() != reflect.Map: // a buffer
		case v.Len() > limit && v.Kind() != reflect.Array:
			c.note(field, v.Len()-limit)
		default:
			for _, element := range v.Seq2() {
				c.walk(element, field, limit)
			}
		}
	}
}

func (c *census) walkStruct(v reflect.Value, field string, limit int) {
	switch t := v.Type(); {
	case t.PkgPath() == "sync/atomic":
		c.walk(fieldOf(v, "v"), field, limit)
	case t.PkgPath() == "container/list":
		c.walk(fieldOf(v, "len"), field, limit)
	case strings.HasPrefix(t.PkgPath(), "sqsd/node"):
		for i := range t.NumField() {
			switch name := t.String() + "." + t.Field(i).Name; {
			case slices.Contains(keptAtRest, name), t.Field(i).IsExported() && v.Field(i).CanInt():
			case slices.Contains(emptyAtRest, name):
				c.walk(v.Field(i), name, 0)
			case name == shardOffsets:
				c.walk(v.Field(i), name, c.replicas)
			default:
				c.walk(v.Field(i), name, limit)
			}
		}
	}
}
