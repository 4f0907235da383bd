package suite

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"
	"golang.org/x/sync/errgroup"

	"sqsd/cmd/sqsbench/internal/client"
	"sqsd/cmd/sqsbench/internal/load"
	"sqsd/cmd/sqsbench/internal/volume"
	"sqsd/wire"
)

// sample is the result of one round of one side.
type sample struct {
	report     load.Report
	drained    atomic.Bool    // the backlog is empty, which ends the round
	neighbours []load.Latency // in the order of the variable neighbours
	elections  []string       // the shard of each
	failures   failures

	elapsed     time.Duration // of the load with its warm-up, which the next two fields cover
	devices     []volume.Usage
	emulatorCPU time.Duration

	restart      time.Duration // 0 unless the row restarts a node
	restartUsage volume.Usage
}

// failures counts failed requests, and those of them that may have taken effect.
type failures struct {
	mu           sync.Mutex
	all, unknown int
	example      error // with an unknown outcome, if there is any
}

func (f *failures) add(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.all++
	if !hadNoEffect(err) {
		f.unknown++
		f.example = err
	} else if f.example == nil {
		f.example = err
	}
}

func hadNoEffect(err error) bool {
	response, ok := errors.AsType[*client.Error](err)
	if !ok {
		return false
	}
	return response.Status < 500 || (&wire.Error{Code: wire.ServiceUnavailable, Text: response.Text}).Reason().HadNoEffect()
}

// takeSample runs a row once on new servers.
func (r *volumeRun) takeSample(ctx context.Context, row volumeRow, kind volumeKind, which side, d disks, round int) (s *sample, err error) {
	c, err := r.startCluster(fmt.Sprintf("%s-%s-round%d", row, kind, round+1), which, d)
	defer func() { err = errors.Join(err, c.Close()) }()
	if err != nil {
		return nil, err
	}
	if err := r.awaitSteady(ctx, c); err != nil {
		return nil, err
	}

	conn := c.connect(0, time.Minute)
	defer conn.Close()
	s = &sample{}
	if !row.versusNATS {
		s.neighbours = make([]load.Latency, len(neighbours))
		for _, n := range neighbours {
			if _, err := conn.CreateQueue(n.queue()); err != nil {
				return nil, err
			}
		}
		if err := c.evict(); err != nil {
			return nil, err
		}
	}

	before, err := c.terms()
	if err != nil {
		return nil, err
	}
	c.limit(kind.limits)
	if row.begin != nil {
		if err := row.begin(ctx, c, s); err != nil {
			return nil, err
		}
	}

	if row.backlog != (backlog{}) {
		queues := []string{row.backlog.queue()}
		if which.load.Mode == "drain" { // a redrive's consumers have another queue
			queues = append(queues, which.load.Queue)
		}
		watching, stop := context.WithCancel(ctx)
		defer stop()
		go func() { s.drained.Store(c.awaitEmpty(watching, queues...)) }()
	}

	if err := r.runLoads(ctx, c, s); err != nil {
		return nil, err
	}

	c.limit(volume.Limits{})
	after, err := c.terms()
	for t := range after {
		if !before[t] {
			s.elections = append(s.elections, t.shard)
		}
	}
	slices.Sort(s.elections)
	return s, err
}

// runLoads runs the side's load, the sample's neighbours and the profiles at the same time.
func (r *volumeRun) runLoads(ctx context.Context, c *volumeCluster, s *sample) error {
	group, ctx := errgroup.WithContext(ctx)
	for i := range s.neighbours {
		group.Go(func() (err error) {
			s.neighbours[i], err = neighbours[i].run(ctx, c, r.Load.Duration, s)
			return err
		})
	}

	if r.Profile && c.side.name == "" {
		for node := range volumeNodes {
			group.Go(func() error { return c.profile(ctx, node, min(r.Load.Duration, 30*time.Second)) })
		}
	}

	if c.side.load.Mode != "" {
		time.Sleep(200 * time.Millisecond) // the neighbours look up their queues before the load can stall the shard
		group.Go(func() error { return r.runMainLoad(ctx, c, s) })
	}
	return group.Wait()
}

func (r *volumeRun) runMainLoad(ctx context.Context, c *volumeCluster, s *sample) (err error) {
	for _, v := range c.volumes {
		v.TakeUsage()
		s.emulatorCPU -= cpuOf(fmt.Sprint(v.EmulatorPID))
	}

	start := time.Now()
	if c.side.name == natsServer {
		s.report, err = r.loadNATS(ctx, c.servers, c.side)
	} else {
		cfg := c.side.load
		cfg.Endpoints = c.endpoints
		cfg.TLS = c.tls
		cfg.Signer = c.signer
		cfg.OnError = s.failures.add
		cfg.IsDone = s.drained.Load
		cfg.ServerUsage = func() load.Usage { return c.usage(ctx, false) }
		s.report, err = load.Run(ctx, cfg)
	}

	s.elapsed = time.Since(start)
	for _, v := range c.volumes {
		s.devices = append(s.devices, v.TakeUsage())
		s.emulatorCPU += cpuOf(fmt.Sprint(v.EmulatorPID))
	}
	return err
}

// speed is what ratios compare. Higher is better.
func (s *sample) speed() float64 {
	if s.restart > 0 {
		return 1 / s.restart.Seconds()
	}
	return s.report.MessagesPerSecond
}

// verdict returns an error unless the cluster was steady. A restart transfers leadership by design.
func (s *sample) verdict() error {
	unplannedElection := len(s.elections) > 0 && s.restart == 0
	switch tally := s.report.Tally; {
	case unplannedElection || s.failures.unknown > 0:
		return fmt.Errorf("%d elections and %d unknown outcomes", len(s.elections), s.failures.unknown)
	case tally != nil && tally.Lost+tally.Duplicates > 0:
		return fmt.Errorf("%d lost and %d duplicated messages", tally.Lost, tally.Duplicates)
	case s.speed() == 0:
		return errors.New("no message was processed")
	}
	return nil
}

// describe returns a headline and indented details.
func (s *sample) describe(which side) string {
	text := humanize.Comma(int64(s.report.MessagesPerSecond)) + " messages/s"
	if s.drained.Load() {
		text += fmt.Sprintf(" (%s in the %.0f s that the backlog lasted)", humanize.Comma(int64(s.report.Messages)), s.report.Seconds)
	}
	if s.restart > 0 {
		text = fmt.Sprintf("ready in %.1f s, after %d reads of %d MB", s.restart.Seconds(), s.restartUsage.Reads, s.restartUsage.BytesRead/1e6)
	}

	if which.name != natsServer {
		text += fmt.Sprintf(", %d elections", len(s.elections))
		if len(s.elections) > 0 {
			text += fmt.Sprint(" in shards ", slices.Compact(slices.Clone(s.elections)))
		}
		text += fmt.Sprintf(", %d failed requests, %d unknown outcomes", s.failures.all, s.failures.unknown)
	}

	lines := []string{text}
	if s.neighbours != nil {
		var parts []string
		for i, l := range s.neighbours {
			parts = append(parts, fmt.Sprintf("%s %d/%d/%d", neighbours[i].label, l.P50/1000, l.P99/1000, l.Max/1000))
		}
		lines = append(lines, "neighbours, p50/p99/max ms: "+strings.Join(parts, ", "))
	}
	if s.devices != nil {
		lines = append(lines, s.describeDevices()...)
	}
	if s.failures.example != nil {
		lines = append(lines, fmt.Sprint("error: ", s.failures.example))
	}
	return strings.Join(lines, "\n    ")
}

func (s *sample) describeDevices() []string {
	var reads, megabytes, writes, perMessage []float64
	var requests int64
	var late time.Duration

	seconds := s.elapsed.Seconds()
	for _, d := range s.devices {
		reads = append(reads, float64(d.Reads)/seconds)
		writes = append(writes, float64(d.Writes)/seconds)
		megabytes = append(megabytes, float64(d.BytesRead)/1e6/seconds)
		perMessage = append(perMessage, float64(d.Reads)/seconds/s.report.MessagesPerSecond)
		requests += d.Reads + d.Writes
		late += d.Late
	}

	cost := fmt.Sprintf("emulators: %d µs late, %.2f cores", late.Microseconds()/max(1, requests), s.emulatorCPU.Seconds()/seconds)
	if r := &s.report; r.Seconds > 0 {
		cost += fmt.Sprintf("; servers: %.2f cores; clients: %.2f cores", r.ServerCPUSeconds/r.Seconds, r.ClientCPUSeconds/r.Seconds)
	}
	return []string{fmt.Sprintf("by node: reads/message %.2f, reads/s %.0f, MB read/s %.0f, writes/s %.0f",
		perMessage, reads, megabytes, writes), cost}
}
