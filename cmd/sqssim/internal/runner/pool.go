// Package runner executes simulator runs in worker processes, and has the flags and output that the commands of sqssim share.
//
// A process can execute only one run at a time, because raft draws its randomness from a global variable. Parallel runs therefore
// need several processes.
package runner

import (
	"sync"
	"time"
)

// Outcome is a job with its result.
type Outcome struct {
	Job    Job
	Result Result
	Err    error         // set if the run did not finish
	CPU    time.Duration // set only by [RunLimited]
}

// RunJobs runs jobs in worker processes, several at a time, until jobs or cancel is closed. The outcomes arrive in any order.
func RunJobs(program string, workers int, jobs <-chan Job, cancel <-chan struct{}) <-chan Outcome {
	outcomes := make(chan Outcome)
	var all sync.WaitGroup
	for range workers {
		all.Go(func() {
			worker := slot{program: program}
			defer worker.stop()
			for {
				select {
				case <-cancel:
					return
				case j, ok := <-jobs:
					if !ok {
						return
					}
					outcomes <- worker.do(j)
				}
			}
		})
	}

	go func() {
		all.Wait()
		close(outcomes)
	}()
	return outcomes
}

// slot runs one job at a time, in one of two processes with different Go runtime settings.
type slot struct {
	program string
	workers [2]*worker
}

func (l *slot) do(j Job) Outcome {
	which := 0
	if j.Other {
		which = 1
	}

	if l.workers[which] == nil {
		w, err := startWorker(l.program, RuntimeSettings(j.Other))
		if err != nil {
			return Outcome{Job: j, Err: err}
		}
		l.workers[which] = w
	}

	r, err := l.workers[which].do(j)
	if err != nil {
		l.workers[which].stop()
		l.workers[which] = nil
	}
	return Outcome{Job: j, Result: r, Err: err}
}

func (l *slot) stop() {
	for _, w := range l.workers {
		if w != nil {
			w.stop()
		}
	}
}
