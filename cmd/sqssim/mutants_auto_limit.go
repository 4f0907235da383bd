package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"sqsd/sim/mutants/auto/toggle"
)

const (
	mutantMemoryLimit = 2 * toggle.SoftMemoryLimit
	limitInterval     = 200 * time.Millisecond
	// deadlockLimit is how long a process may sleep without using the CPU.
	deadlockLimit = 20 * time.Second
)

var errOverLimit = errors.New("the process was killed")

// cpuLimit is generous because a harmless mutant can turn a seed into a different and longer run.
func cpuLimit(baseline time.Duration) time.Duration { return 5*time.Second + 8*baseline }

type processUsage struct {
	cpu    time.Duration
	memory int64
	asleep bool
}

// usageOf reads /proc/PID/stat; see proc(5). It returns false on other systems, and after the process has ended.
func usageOf(p *os.Process) (processUsage, bool) {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.Pid))
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	const state, userTicks, systemTicks, residentPages, tick = 0, 11, 12, 21, 10 * time.Millisecond
	if len(fields) <= residentPages {
		return processUsage{}, false
	}
	number := func(i int) int64 {
		n, _ := strconv.ParseInt(fields[i], 10, 64)
		return n
	}
	cpu := time.Duration(number(userTicks)+number(systemTicks)) * tick
	return processUsage{cpu, number(residentPages) * int64(os.Getpagesize()), fields[state] == "S"}, true
}

// supervise calls wait, and kills the process if it exceeds a limit or ctx ends first. The limit is on CPU time, so that a busy machine
// does not turn a survivor into a catch. Without /proc it is on wall time.
func supervise(ctx context.Context, p *os.Process, limit time.Duration, wait func() error) (used time.Duration, err error) {
	first, measurable := usageOf(p)
	began, last, idle := time.Now(), first, time.Duration(0)
	done, ticks := make(chan error), time.Tick(limitInterval)
	go func() { done <- wait() }()
	for err == nil {
		finished := false
		select {
		case err = <-done:
			finished = true
		case <-ticks:
		}
		if now, ok := usageOf(p); ok {
			if idle += limitInterval; !now.asleep || now.cpu != last.cpu {
				idle = 0
			}
			last, used = now, now.cpu-first.cpu
		} else if !measurable {
			used = time.Since(began)
		}
		switch {
		case finished:
			return used, err
		case used > limit:
			err = fmt.Errorf("%w after %v of CPU time", errOverLimit, limit)
		case last.memory > mutantMemoryLimit:
			err = fmt.Errorf("%w at %d MiB of memory", errOverLimit, last.memory>>20)
		case idle > deadlockLimit:
			err = fmt.Errorf("%w after blocking for %v", errOverLimit, deadlockLimit)
		default:
			err = ctx.Err()
		}
	}
	_ = p.Kill()
	<-done
	return used, err
}

// interruption returns an error if a process has ended for a reason that says nothing about its mutant. Ctrl+C can reach the process
// before it ends ctx, so a signal that supervise has not sent counts too.
func interruption(ctx context.Context, state *os.ProcessState, failure error) (err error) {
	if state != nil && !state.Exited() && !errors.Is(failure, errOverLimit) {
		err = failure
	}
	return cmp.Or(context.Cause(ctx), err)
}

// limitedWorker is a supervised worker process that starts on demand.
type limitedWorker struct {
	program string
	process *worker
}

// do runs a job. A crash or an exceeded limit is part of the outcome, not an error.
func (w *limitedWorker) do(ctx context.Context, j job, limit time.Duration) (o outcome, used time.Duration, err error) {
	if w.process == nil {
		if w.process, err = startWorker(w.program, false); err != nil {
			return o, 0, err
		}
	}
	o.job = j
	j.Limit = time.Hour // The limit on CPU time replaces the one on wall time.
	command := w.process.command
	used, o.err = supervise(ctx, command.Process, limit, func() (err error) {
		o.result, err = w.process.do(j)
		return err
	})
	if o.err != nil {
		w.stop()
	}
	return o, used, interruption(ctx, command.ProcessState, o.err)
}

func (w *limitedWorker) stop() {
	if w.process != nil {
		w.process.stop()
		w.process = nil
	}
}
