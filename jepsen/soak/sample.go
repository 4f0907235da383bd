//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const mib = 1 << 20

// watch samples the nodes for the length of the run, and saves profiles in its middle and at its end.
func (c *cluster) watch(ctx context.Context) (h history, err error) {
	h.length = *duration
	log, err := os.Create(filepath.Join(c.dir, "samples.txt"))
	if err != nil {
		return h, err
	}
	defer log.Close()

	start := time.Now()
	due := time.Tick(h.length / samplesPerRun)
	middle, end := time.After(h.length/2), time.After(h.length)
	for err == nil {
		select {
		case <-ctx.Done():
			err = ctx.Err()
		case <-middle:
			err = c.saveProfiles("middle")
		case <-end:
			return h, c.saveProfiles("end")
		case <-due:
			for node := 1; node <= nodes; node++ {
				s := sample{node: node, at: time.Since(start)}
				if err := c.measure(&s); err != nil { // the node may be down
					fmt.Fprintf(log, "%.0fs node %d %q\n", s.at.Seconds(), node, err)
					continue
				}
				h.samples = append(h.samples, s)
				fmt.Fprintf(log, "%.0fs node %d %.1f\n", s.at.Seconds(), node, s.values)
			}
			err = c.Err()
		}
	}
	return h, err
}

// measure fills in the values of a sample.
func (c *cluster) measure(s *sample) error {
	metrics, err1 := c.get(s.node, "/metrics")
	queues, err2 := c.get(s.node, "/metrics/queues")
	err := errors.Join(err1, err2)

	number := func(name string) (value float64) {
		_, rest, _ := bytes.Cut(metrics, []byte("\n"+name+" "))
		if _, failed := fmt.Fscan(bytes.NewReader(rest), &value); failed != nil && err == nil {
			err = fmt.Errorf("read %s: %w", name, failed)
		}
		return value
	}

	v := &s.values
	v[resident] = number("process_resident_memory_bytes") / mib
	v[liveHeap] = number("go_gc_heap_live_bytes") / mib
	v[descriptors] = number("process_open_fds")
	v[goroutines] = number("go_goroutines")
	v[shardsLed] = number("sqsd_shards_led")

	for line := range strings.Lines(string(metrics) + string(queues)) {
		if !strings.HasPrefix(line, "#") {
			v[metricSeries]++
		}
	}

	count, used, failed := c.DiskUsage(c.Nodes[s.node-1])
	v[files] = count
	v[diskUse] = used / mib
	return errors.Join(err, failed)
}

// saveProfiles saves profiles of the steady node, for "go tool pprof -diff_base".
func (c *cluster) saveProfiles(when string) error {
	for _, kind := range []string{"heap", "goroutine"} {
		profile, err := c.get(steadyNode, "/debug/pprof/"+kind+"?gc=1")
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(c.dir, kind+"-"+when+".pprof"), profile, 0o644); err != nil {
			return err
		}
	}
	return nil
}
