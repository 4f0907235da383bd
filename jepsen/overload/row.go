//go:build linux

package main

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"sqsd/jepsen/internal/traffic"
)

const (
	minRatio     = 0.8
	maxMemoryMiB = 1024
	maxLightP99  = 250 * time.Millisecond
)

// row is the result of a scenario. The package comment explains its columns.
type row struct {
	scenario
	saturating, clients int
	before, rate, after float64
	heavy, light        traffic.Counts  // of all phases
	latencies           []time.Duration // of the light queue during the overload, sorted
	elections, memory   int
}

const rowFormat = "%-13v %9v %11v %6v %5v %8v %7v %8v %7v %9v %5v %13v %7v %7v\n"

func printHeader() {
	fmt.Printf(rowFormat, "case", "clients", "peak", "rate", "ratio", "rejected", "unknown", "stranded", "phantom", "elections", "MiB",
		"light: failed", "p99", "max")
}

func (r *row) print() {
	fmt.Printf(rowFormat, r.name, fmt.Sprintf("%d/%d", r.saturating, r.clients), fmt.Sprintf("%.0f/%.0f", r.before, r.after),
		fmt.Sprintf("%.0f", r.rate), fmt.Sprintf("%.2f", r.ratio()), r.heavy.Rejected, r.heavy.Unknown, r.heavy.Stranded, r.heavy.Phantom,
		r.elections, r.memory, r.light.Total(), r.percentile(99), r.percentile(100))
}

func (r *row) ratio() float64 { return 2 * r.rate / (r.before + r.after) }

func (r *row) percentile(p int) time.Duration {
	if len(r.latencies) == 0 {
		return traffic.RequestTimeout
	}
	return r.latencies[(len(r.latencies)*p-1)/100].Truncate(time.Millisecond)
}

// check reports the requirements that the row misses.
func (r *row) check() error {
	var missed []string
	require := func(met bool, format string, args ...any) {
		if !met {
			missed = append(missed, fmt.Sprintf(format, args...))
		}
	}

	require(r.clients == overloadFactor*r.saturating, "the open file limit allows only %d clients: raise ulimit -Hn", r.clients)
	require(r.ratio() >= minRatio, "the rate is below %v of the peak", minRatio)
	require(r.after >= r.before/2, "the peak after the overload is below half of the peak before it") // that would flatter the ratio
	require(r.heavy.Unknown == 0, "unknown outcomes")
	require(r.heavy.Stranded == 0, "stranded messages")
	require(r.heavy.Phantom == 0, "phantom deliveries")
	require(r.elections == 0, "elections")
	require(r.memory < maxMemoryMiB, "a node reached %d MiB", r.memory)
	require(r.light.Total() == 0, "failures on the light queue")
	require(r.bitsPerSecond > 0 || r.percentile(99) < maxLightP99, "the light queue's p99 is not below %v", maxLightP99)

	if missed == nil {
		return nil
	}
	return errors.New(strings.Join(missed, "; "))
}
