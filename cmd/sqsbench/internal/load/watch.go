package load

import (
	"fmt"
	"time"

	"sqsd/cmd/internal/system"
)

// watch reports progress until the workers have finished. It returns the usage at the end of the warm-up.
func (r *run) watch(finished <-chan struct{}) totalUsage {
	used := r.usage()
	warm := time.After(time.Until(r.begin))
	progress := time.NewTicker(time.Second)
	defer progress.Stop()

	before := r.messages.Load()
	for {
		select {
		case now := <-progress.C:
			total := r.messages.Load()
			if r.cfg.Progress != nil {
				r.cfg.Progress(fmt.Sprintf("%3.0fs %s: %d msgs/s, %d total, %d errors",
					now.Sub(r.start).Seconds(), r.cfg.Mode, total-before, total, r.errors.Load()))
			}
			before = total
		case <-warm:
			used = r.usage()
		case <-finished:
			return used
		}
	}
}

// Usage is what a set of servers has used since they started. Unknown values are 0.
type Usage struct {
	CPU       time.Duration // of all nodes, user and system
	Written   int64         // bytes written to disk, the mean of the nodes
	Allocated int64         // bytes allocated on the heap, by all nodes
}

type totalUsage struct {
	Usage
	clientCPU time.Duration
}

func (r *run) usage() (used totalUsage) {
	used.clientCPU = system.CPUTime()
	if r.cfg.ServerUsage != nil {
		used.Usage = r.cfg.ServerUsage()
	}
	return used
}
