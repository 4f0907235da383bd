package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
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

// ErrOverLimit is the failure of a process that has used too much CPU time or memory, or is deadlocked.
var ErrOverLimit = errors.New("the process was killed")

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
	began := time.Now()
	last := first
	idle := time.Duration(0)
	done := make(chan error)
	ticks := time.Tick(limitInterval)
	go func() { done <- wait() }()

	for err == nil {
		finished := false
		select {
		case err = <-done:
			finished = true
		case <-ticks:
		case <-ctx.Done():
		}

		if now, ok := usageOf(p); ok {
			idle += limitInterval
			if !now.asleep || now.cpu != last.cpu {
				idle = 0
			}
			last = now
			used = now.cpu - first.cpu
		} else if !measurable {
			used = time.Since(began)
		}

		switch {
		case finished:
			return used, err
		case used > limit:
			err = fmt.Errorf("%w after %v of CPU time", ErrOverLimit, limit)
		case last.memory > mutantMemoryLimit:
			err = fmt.Errorf("%w at %d MiB of memory", ErrOverLimit, last.memory>>20)
		case idle > deadlockLimit:
			err = fmt.Errorf("%w after blocking for %v", ErrOverLimit, deadlockLimit)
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
	if state != nil && !state.Exited() && !errors.Is(failure, ErrOverLimit) {
		err = failure
	}
	return cmp.Or(context.Cause(ctx), err)
}

// RunLimited runs a job in a new worker process. A crash or an exceeded limit is part of the outcome, not an error.
func RunLimited(ctx context.Context, program string, j Job, cpu time.Duration) (o Outcome, err error) {
	w, err := startWorker(program, append(RuntimeSettings(j.Other), fmt.Sprintf("GOMEMLIMIT=%d", int64(toggle.SoftMemoryLimit))))
	if err != nil {
		return o, err
	}

	o.Job = j
	j.Alone = true
	j.Limit = time.Hour // The limit on CPU time replaces the one on wall time.
	o.CPU, o.Err = supervise(ctx, w.command.Process, cpu, func() (err error) {
		o.Result, err = w.do(j)
		return err
	})
	w.stop()
	return o, interruption(ctx, w.command.ProcessState, o.Err)
}

// ExecLimited is like [RunLimited] for any command.
func ExecLimited(ctx context.Context, command *exec.Cmd, cpu time.Duration) (failure, err error) {
	if err := command.Start(); err != nil {
		return nil, err
	}
	_, failure = supervise(ctx, command.Process, cpu, command.Wait)
	return failure, interruption(ctx, command.ProcessState, failure)
}
