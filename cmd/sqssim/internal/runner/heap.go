package runner

import (
	"runtime/debug"
	"sync"
)

// ballast is never touched, so it takes no memory. The garbage collector counts it as live.
var ballast []byte

// tuneHeap prepares a process for many runs. The heap then grows to 384 MiB plus three times the live data, and hardly shrinks between
// runs, so the process keeps its huge pages.
var tuneHeap = sync.OnceFunc(func() {
	ballast = make([]byte, 192<<20)
	debug.SetGCPercent(200)
	useHugePages()
})
