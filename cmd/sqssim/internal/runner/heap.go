package runner

import (
	"runtime/debug"
	"sync"
)

// tuneHeap prepares a process for many runs. The heap then grows to 384 MiB plus three times the live data, and hardly shrinks between
// runs, so the process keeps its huge pages. OnceValue keeps the ballast live; it is never touched, so it takes no memory.
var tuneHeap = sync.OnceValue(func() []byte {
	ballast := make([]byte, 192<<20)
	debug.SetGCPercent(200)
	useHugePages()
	return ballast
})
