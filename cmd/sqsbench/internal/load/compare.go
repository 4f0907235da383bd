package load

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// Side is one of the systems in a comparison.
type Side struct {
	Name    string
	Measure func(ctx context.Context, round int) (Report, error)
}

// Comparison is the result of measuring a system (This) against a baseline (That), which Against names.
type Comparison struct {
	Against string `json:"against"`
	// Ratios are This's speed relative to That's, one per round.
	Ratios []float64 `json:"ratios"`
	This   Summary   `json:"this"`
	That   Summary   `json:"that"`
}

// Summary has the medians of all rounds of a side.
type Summary struct {
	MessagesPerSecond float64 `json:"messages_per_second,omitzero"` // 0 for a rate-limited workload
	// P50 and P99 are the latencies of the run's main operation, in microseconds; 0 if they were not measured.
	P50 float64 `json:"p50_us,omitzero"`
	P99 float64 `json:"p99_us,omitzero"`
	// SlowestRate and P999 are reported only for long runs; see [Report.SlowestRate].
	SlowestRate *float64 `json:"slowest_10s_messages_per_second,omitzero"`
	P999        float64  `json:"p999_us,omitzero"`
	// Written is per node and Allocated is of all nodes, both in bytes per byte of payload; 0 if unknown.
	Written   float64 `json:"written_per_byte,omitzero"`
	Allocated float64 `json:"allocated_per_byte,omitzero"`
	// ServerCPU is the servers' CPU time per message, in microseconds; 0 if unknown.
	ServerCPU float64 `json:"server_cpu_us,omitzero"`
	// ServerMemory is the peak of any server process, in bytes.
	ServerMemory int64 `json:"server_memory,omitzero"`
	// Faults counts failed requests and lost or duplicated messages. It should be 0.
	Faults int64 `json:"faults"`
}

// Compare measures a system and its baselines in turn, so that drift in a shared machine's speed cancels out of the ratios. Every other
// round reverses the order, which would otherwise favor one side. It returns one comparison for each baseline.
func Compare(ctx context.Context, rounds int, progress func(string), by Metric, this Side, baselines ...Side) ([]Comparison, error) {
	if rounds < 1 {
		return nil, fmt.Errorf("-rounds is %d, want at least 1", rounds)
	}

	sides := append([]Side{this}, baselines...)
	reports := make([][]Report, len(sides))
	for round := range rounds {
		turns := slices.All(sides)
		if round%2 == 1 {
			turns = slices.Backward(sides)
		}
		for i, side := range turns {
			report, err := side.Measure(ctx, round)
			if err == nil && report.speed(by) == 0 {
				err = errors.New("no message was processed")
			}
			if err != nil {
				return nil, fmt.Errorf("%s: %w", side.Name, err)
			}

			reports[i] = append(reports[i], report)
			progress(fmt.Sprintf("round %d of %d, %s: %.0f msgs/s", round+1, rounds, side.Name, report.MessagesPerSecond))
		}
	}

	var all []Comparison
	for i, baseline := range baselines {
		c := Comparison{Against: baseline.Name, This: summary(reports[0]), That: summary(reports[i+1])}
		for round, report := range reports[i+1] {
			c.Ratios = append(c.Ratios, reports[0][round].speed(by)/report.speed(by))
		}
		all = append(all, c)
	}
	return all, nil
}

// Metric is what a comparison measures.
type Metric int

const (
	// Throughput compares messages per second, except in a rate-limited workload, where only the latency can differ.
	Throughput Metric = iota
	// MedianLatency compares the reciprocals of the median latencies, so that a higher ratio is still better.
	MedianLatency
)

func (r *Report) speed(by Metric) float64 {
	if p50 := r.main().P50; (by == MedianLatency || r.Rate > 0) && p50 > 0 {
		return 1e6 / float64(p50)
	}
	return r.MessagesPerSecond
}

// main returns the latency of the run's main operation.
func (r *Report) main() Latency {
	op := opSend
	switch {
	case r.Mode == "drain":
		op = opReceive
	case r.Rate > 0 && r.Mode != "publish":
		op = opDwell
	case r.Mode == "loop":
		op = opLoop
	case r.Mode == "publish":
		op = opPublish
	}
	return r.Latencies[op]
}

func summary(reports []Report) Summary {
	var s Summary
	var rates, p50, p99, p999, slowest, cpu, written, allocated []float64
	for _, r := range reports {
		if r.Rate == 0 {
			rates = append(rates, r.MessagesPerSecond)
		}
		p50 = append(p50, float64(r.main().P50))
		p99 = append(p99, float64(r.main().P99))
		cpu = append(cpu, 1e6*r.ServerCPUSeconds/float64(max(1, r.Messages)))
		payload := float64(max(1, r.Messages*int64(r.BodyBytes)))
		written = append(written, float64(r.ServerBytesWritten)/payload)
		allocated = append(allocated, float64(r.ServerBytesAllocated)/payload)
		if r.SlowestRate != nil {
			slowest = append(slowest, *r.SlowestRate)
			p999 = append(p999, float64(r.main().P999))
		}

		s.ServerMemory = max(s.ServerMemory, r.ServerMemory)
		for _, n := range r.Errors {
			s.Faults += n
		}
		if r.Tally != nil {
			s.Faults += r.Tally.Duplicates + r.Tally.Lost
		}
	}

	s.MessagesPerSecond = Median(rates)
	s.P50 = Median(p50)
	s.P99 = Median(p99)
	s.ServerCPU = Median(cpu)
	s.Written = Median(written)
	s.Allocated = Median(allocated)
	if len(slowest) > 0 {
		s.SlowestRate = new(Median(slowest))
		s.P999 = Median(p999)
	}
	return s
}

// Median returns the median, or 0 for no values.
func Median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	if len(sorted) == 0 {
		return 0
	}
	middle := len(sorted) / 2
	if len(sorted)%2 == 0 {
		return (sorted[middle-1] + sorted[middle]) / 2
	}
	return sorted[middle]
}
