package server

import (
	"cmp"
	"errors"
	"log/slog"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"sqsd/node/admission/flow"
	"sqsd/node/replica"
	"sqsd/node/task/goroutine"
)

const (
	// softLimitBytes makes the garbage collector work harder before a busy node's resident set passes it. The stores' memtables and the
	// cached state take about 150 MB; the rest is requests in progress and messages in flight.
	softLimitBytes = 320 << 20
	// minGarbageBytes keeps collections rare when a full block cache brings live memory close to softLimitBytes.
	minGarbageBytes = 160 << 20
	// gcPercent lets the collector run less often below the limit than Go's 100 would. A send costs a tenth less.
	gcPercent = 300
)

const (
	// MinMemoryBudget fits the largest request and the largest response.
	MinMemoryBudget = 32 << 20
	// maxDefaultBudget caps the default, because more memory only lets more requests wait inside the node.
	maxDefaultBudget = 1 << 30
	minCacheBytes    = 24 << 20
)

// containerLimit returns the lowest memory limit of the process's cgroup and its ancestors, or 0 if there is none or it is unreadable.
var containerLimit = sync.OnceValues(func() (uint64, error) {
	limit, err := memlimit.FromCgroup()
	if errors.Is(err, memlimit.ErrNoLimit) || errors.Is(err, memlimit.ErrNoCgroup) || errors.Is(err, memlimit.ErrCgroupsNotSupported) {
		return 0, nil
	}
	return limit, err
})

// newFlow returns the flow controller, and logs a container limit that is unknown or too low for its budget.
func (c *Config) newFlow(logger *slog.Logger) *flow.Controller {
	container, err := containerLimit()
	switch {
	case c.MemoryBudget == 0 && err != nil:
		logger.Info("cannot read the container's memory limit; if there is one, set --memory-budget to a quarter of it", "reason", err)
	case container > 0 && uint64(c.MemoryBudget) > container/2:
		logger.Warn("--memory-budget exceeds half of the container's memory limit, so a burst can exhaust the memory; use a quarter",
			"budget", c.MemoryBudget, "limit", container)
	}
	budget := c.budget()
	return flow.New(flow.Config{Budget: budget, CallTimeout: replica.DefaultConfig().CallTimeout, Runtime: goroutine.Runtime{},
		Logger: logger})
}

// budget returns the memory budget in effect.
func (c *Config) budget() int {
	container, _ := containerLimit() // newFlow logs the error
	return cmp.Or(c.MemoryBudget, defaultBudget(container))
}

// cacheBytes returns the size of the block cache. It follows the budget, which stands for a quarter of the node's memory.
func cacheBytes(budget int) int64 { return int64(max(budget/2, minCacheBytes)) }

// defaultBudget leaves three quarters of a container for the stores, connections and garbage.
func defaultBudget(container uint64) int {
	if container == 0 {
		return flow.DefaultBudget
	}
	return int(min(max(container/4, MinMemoryBudget), maxDefaultBudget))
}

// LimitMemory tunes the garbage collector, unless GOMEMLIMIT or GOGC is set.
func LimitMemory() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(gcPercent)
	}
	if os.Getenv("GOMEMLIMIT") == "" {
		adjustSoftLimit()
	}
}

// softLimit returns the memory limit for a process that cannot free some bytes. Under a fixed limit, a node with many queues, connections
// or messages in flight would collect garbage continuously and still exceed it.
//
// In a container, garbage must leave a fifth for the binary and the kernel's socket buffers, as long as the collector has some headroom.
func softLimit(heap, stacks, container uint64) int64 {
	live := heap + stacks
	garbage := max(minGarbageBytes, live/2+2*stacks) // scanning the stacks of many connections makes each collection expensive
	limit := max(softLimitBytes, live+garbage)
	if container > 0 {
		limit = min(limit, max(container-container/5, live+live/8))
	}
	return int64(limit)
}

// adjustSoftLimit sets the memory limit now and after every garbage collection.
func adjustSoftLimit() {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"}}
	metrics.Read(live)
	container, _ := containerLimit() // newFlow logs the error
	debug.SetMemoryLimit(softLimit(live[0].Value.Uint64(), live[1].Value.Uint64(), container))
	// The next collection frees the object. It holds a pointer, because the runtime may batch small objects without one.
	runtime.AddCleanup(new(*int), func(struct{}) { adjustSoftLimit() }, struct{}{})
}
