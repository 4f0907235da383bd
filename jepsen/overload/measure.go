//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"syscall"
	"time"

	"sqsd/jepsen/harness"
	"sqsd/jepsen/internal/testbed"
	"sqsd/jepsen/internal/traffic"
)

const (
	nodes = 3
	// maxConnections allows for a node's rule that one address gets at most half of them.
	maxConnections = 2*overloadFactor*maxRampClients/nodes + 100
	// balanceTime is how long a new cluster takes to elect its leaders and then move them to their preferred nodes.
	balanceTime = 6 * time.Second

	overloadFactor = 100
	maxRampClients = nodes << 7
	// saturation is the part of the peak at which the cluster counts as saturated.
	saturation = 0.8
	// spareFiles is how many file descriptors the generator needs besides its connections.
	spareFiles = 50

	rampTime = 800 * time.Millisecond
	peakTime = 6 * time.Second // long enough to include the stores' flushes

	lightSize  = 100
	lightPause = 20 * time.Millisecond
)

// measurement fills in a row.
type measurement struct {
	row
	cluster testbed.Cluster
	queues  int // created so far
}

func (m *measurement) run(ctx context.Context) error {
	firstTerms, err := m.terms()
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

	memory, err := m.cluster.PeakMiB()
	if err != nil {
		return err
	}
	terms, err := m.terms()
	m.memory = int(memory)
	m.elections = terms - firstTerms
	return err
}

// ramp is the rates with one client per node, then two, four and so on.
type ramp []float64

// done reports whether the ramp has reached its limit, or its last two steps gained less than a tenth.
func (r ramp) done() bool {
	n := len(r) - 2
	return nodes<<len(r) > maxRampClients || (n > 0 && slices.Max(r[n:]) < 1.1*slices.Max(r[:n]))
}

// clientsFor returns the fewest clients that reached a rate, which must not exceed the ramp's best.
func (r ramp) clientsFor(rate float64) int {
	return nodes << slices.IndexFunc(r, func(reached float64) bool { return reached >= rate })
}

// phase loads a new queue beside a light one, and adds their failures to the row. It returns the light queue's latencies under the load.
func (m *measurement) phase(ctx context.Context, clients int, d time.Duration) (rate float64, latencies []time.Duration, err error) {
	heavyQueue, err1 := m.newQueue(ctx, "heavy")
	lightQueue, err2 := m.newQueue(ctx, "light")
	if err := errors.Join(err1, err2); err != nil {
		return 0, nil, err
	}

	addresses := m.cluster.Layout.Clients
	light := &traffic.Load{Queue: lightQueue, Size: lightSize, Pause: lightPause}
	for _, address := range addresses {
		light.Add(address).Timed = true
	}
	light.Start(ctx)

	heavy, err := load{addresses, heavyQueue, m.size, clients, d}.spawn(ctx)
	lightCounts := light.Finish()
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
	return heavy.SendRate + heavy.ReceiveRate, latenciesOf(light, heavy.Start, heavy.End), nil
}

// newQueue creates a queue, always in the same shard. Its visibility timeout outlasts the run, so a lost response strands its messages.
func (m *measurement) newQueue(ctx context.Context, prefix string) (name string, err error) {
	ctx, cancel := context.WithTimeout(ctx, harness.WaitLimit)
	defer cancel()

	m.queues++
	names, err := m.cluster.OneQueuePerShard(fmt.Sprint(prefix, m.queues))
	if err != nil {
		return "", err
	}
	name = names[len(names)-1]
	return name, m.cluster.CreateQueue(ctx, name, 12*time.Hour)
}

var leaderLine = regexp.MustCompile(`is the leader for term (\d+).* ((?:shard|group)=\S+)`)

// terms counts the terms of all shards that have had a leader. Only the nodes' logs reveal them.
func (m *measurement) terms() (int, error) {
	terms := map[[2]string]bool{}
	for _, n := range m.cluster.Nodes {
		log, err := os.ReadFile(n.LogPath())
		if err != nil {
			return 0, err
		}
		for _, match := range leaderLine.FindAllStringSubmatch(string(log), -1) {
			terms[[2]string(match[1:])] = true
		}
	}

	if len(terms) == 0 {
		return 0, fmt.Errorf("cannot count elections: no log line matches %s", leaderLine)
	}
	return len(terms), nil
}

// latenciesOf returns the sorted latencies of the requests that overlap a period.
func latenciesOf(l *traffic.Load, from, to time.Time) (all []time.Duration) {
	for _, c := range l.Clients {
		for _, s := range c.Spans {
			if s.End.After(from) && s.Start.Before(to) {
				all = append(all, s.End.Sub(s.Start))
			}
		}
	}
	slices.Sort(all)
	return all
}
