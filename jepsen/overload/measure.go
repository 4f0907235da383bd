//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"
)

const (
	overloadFactor = 100
	maxRampClients = nodes << 7
	// saturation is the part of the peak at which the cluster counts as saturated.
	saturation = 0.8
	// spareFiles is how many file descriptors the generator needs besides its connections.
	spareFiles = 50

	rampTime = 800 * time.Millisecond
	peakTime = 6 * time.Second // long enough to include the stores' flushes
)

// measurement fills in a row.
type measurement struct {
	row
	cluster cluster
}

func (m *measurement) run(ctx context.Context) error {
	firstTerms, err := m.cluster.terms()
	if err != nil {
		return err
	}
	var steps ramp
	for !steps.done() {
		rate, _, err := m.phase(ctx, nodes<<len(steps), rampTime)
		if err != nil {
			return err
		}
		steps = append(steps, rate)
	}
	// The maximum of the ramp's short samples would overstate the peak, so it is measured again.
	best := steps.clientsFor(slices.Max(steps))
	if m.before, _, err = m.phase(ctx, best, peakTime); err != nil {
		return err
	}
	m.saturating = steps.clientsFor(saturation * min(m.before, slices.Max(steps)))
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		return err
	}
	m.clients = int(min(uint64(overloadFactor*m.saturating), files.Cur-spareFiles))
	if m.rate, m.latencies, err = m.phase(ctx, m.clients, *duration); err != nil {
		return err
	}
	if m.after, _, err = m.phase(ctx, best, peakTime); err != nil {
		return err
	}
	if m.memory, err = m.cluster.peakMemory(); err != nil {
		return err
	}
	terms, err := m.cluster.terms()
	m.elections = terms - firstTerms
	return err
}

// ramp is the rates with one client per node, then two, four and so on.
type ramp []float64

// done reports whether the ramp has reached its limit, or its last two steps gained less than a tenth.
func (r ramp) done() bool {
	n := len(r) - 2
	return nodes<<len(r) > maxRampClients || n > 0 && slices.Max(r[n:]) < 1.1*slices.Max(r[:n])
}

// clientsFor returns the fewest clients that reached a rate, which must not exceed the ramp's best.
func (r ramp) clientsFor(rate float64) int {
	return nodes << slices.IndexFunc(r, func(reached float64) bool { return reached >= rate })
}

// phase loads a new queue beside a light one, and adds their failures to the row. It returns the light queue's latencies under the load.
func (m *measurement) phase(ctx context.Context, clients int, d time.Duration) (rate float64, latencies []time.Duration, err error) {
	heavyQueue, err1 := m.cluster.newQueue(ctx, "heavy")
	lightQueue, err2 := m.cluster.newQueue(ctx, "light")
	if err := errors.Join(err1, err2); err != nil {
		return 0, nil, err
	}
	addresses := m.cluster.layout.Clients
	light := startLight(addresses, lightQueue)
	heavy, err := load{addresses, heavyQueue, m.size, clients, d}.spawn(ctx)
	lightCounts := light.stop()
	if err != nil {
		return 0, nil, err
	}
	m.heavy.Add(heavy.Counts)
	m.light.Add(lightCounts)
	if *verbose {
		fmt.Fprintf(os.Stderr, "%6d clients: %.0f sent/s, %.0f received/s, %d stranded; drained in %.1f s; generator CPU %.1f s\n",
			clients, heavy.SendRate, heavy.ReceiveRate, heavy.Counts.Stranded, time.Since(heavy.End).Seconds(), heavy.cpu.Seconds())
		heavy.Counts.PrintErrors("heavy")
		lightCounts.PrintErrors("light")
	}
	return heavy.SendRate + heavy.ReceiveRate, light.latencies(heavy.Start, heavy.End), nil
}
