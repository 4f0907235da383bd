package sim

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"sqsd/model"
	"sqsd/sim/internal/engine"
)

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
