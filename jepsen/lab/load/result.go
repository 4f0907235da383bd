package main

import (
	"errors"
	"fmt"
	"log"
	"sync"
	"time"

	"sqsd/jepsen/internal/traffic"
)

// result records what the clients of one shard see.
type result struct {
	traffic.Ledger

	mu          sync.Mutex
	failures    []string
	available   time.Time // when the shard last acknowledged a probe
	outage      time.Duration
	outageStart time.Time
}

func (r *result) recordError(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failures = append(r.failures, fmt.Sprintf("%s %v", time.Now().Format(time.TimeOnly), err))
}

func (r *result) recordAvailable(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if gap := now.Sub(r.available); gap > r.outage {
		r.outage, r.outageStart = gap, r.available
	}
	r.available = now
}

// report prints the shards' results, and returns the limits that they exceed. All clients must have stopped.
func report(results []*result, maxErrors int, maxOutage time.Duration) (err error) {
	const failuresShown = 3 // for each shard
	var sent, lost, failed int
	var outages []time.Duration

	for shard, r := range results {
		sent += r.Sent()
		lost += r.Audit().Stranded
		failed += len(r.failures)
		for _, failure := range r.failures[:min(len(r.failures), failuresShown)] {
			log.Printf("shard %d: %s", shard, failure)
		}
		outages = append(outages, r.outage.Round(100*time.Millisecond))
		if r.outage > maxOutage {
			err = errors.Join(err, fmt.Errorf("shard %d was unavailable for %v from %s; -max-outage is %v",
				shard, r.outage.Round(time.Millisecond), r.outageStart.Format(time.TimeOnly), maxOutage))
		}
	}

	log.Printf("%d messages acknowledged, %d lost; %d calls failed; each shard's longest time without a send: %v", sent, lost, failed, outages)
	if lost > 0 {
		err = errors.Join(err, fmt.Errorf("%d acknowledged messages never arrived", lost))
	}
	if failed > maxErrors {
		err = errors.Join(err, fmt.Errorf("%d calls failed; -max-errors is %d", failed, maxErrors))
	}
	return err
}
