//go:build linux

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"time"

	"sqsd/jepsen/internal/testbed"
	"sqsd/jepsen/internal/traffic"
)

// generatorVariable holds a load in JSON, and makes this program its generator. The generator has a process of its own, so that the links
// and the light queue's clients do not wait behind its thousands of goroutines.
const generatorVariable = "OVERLOAD_GENERATOR"

// load is a number of clients on one queue, spread over the nodes.
type load struct {
	Addresses     []string
	Queue         string
	Size, Clients int
	Duration      time.Duration // of the measurement, which follows a warm-up of a quarter of that
}

type result struct {
	Start, End            time.Time // including the warm-up
	SendRate, ReceiveRate float64   // messages per second
	Counts                traffic.Counts
	cpu                   time.Duration
}

// spawn runs the load in a child process.
func (l load) spawn(ctx context.Context) (r result, err error) {
	text, err := json.Marshal(l)
	if err != nil {
		return r, err
	}

	cmd := exec.CommandContext(ctx, "/proc/self/exe")
	cmd.Env = append(os.Environ(), generatorVariable+"="+string(text))
	cmd.Stderr = os.Stderr
	if text, err = cmd.Output(); err != nil {
		return r, fmt.Errorf("load generator: %w", err)
	}

	r.cpu = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	err = json.Unmarshal(text, &r)
	return r, err
}

func runGenerator(ctx context.Context) error {
	var l load
	if err := json.Unmarshal([]byte(os.Getenv(generatorVariable)), &l); err != nil {
		return err
	}

	clients := &traffic.Load{Queue: l.Queue, Size: l.Size}
	for i := range l.Clients { // one at a time, so that the nodes' accept queues do not overflow
		if err := clients.Add(l.Addresses[i%len(l.Addresses)]).Connect(); err != nil {
			return err
		}
	}

	r := result{Start: time.Now()}
	clients.From = r.Start.Add(l.Duration / 4)
	clients.To = clients.From.Add(l.Duration)
	r.End = clients.To

	clients.Start(ctx)
	testbed.Sleep(ctx, time.Until(r.End))
	if ctx.Err() != nil {
		return ctx.Err()
	}

	r.Counts = clients.Finish()
	sent, received := clients.Measured()
	r.SendRate = float64(sent) / l.Duration.Seconds()
	r.ReceiveRate = float64(received) / l.Duration.Seconds()
	return json.NewEncoder(os.Stdout).Encode(r)
}
