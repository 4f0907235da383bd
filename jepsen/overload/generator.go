//go:build linux

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"time"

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
	cmd.Env, cmd.Stderr = append(os.Environ(), generatorVariable+"="+string(text)), os.Stderr
	if text, err = cmd.Output(); err != nil {
		return r, fmt.Errorf("load generator: %w", err)
	}
	r.cpu = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	err = json.Unmarshal(text, &r)
	return r, err
}

func runGenerator() error {
	var l load
	if err := json.Unmarshal([]byte(os.Getenv(generatorVariable)), &l); err != nil {
		return err
	}
	ledger, clients := &traffic.Ledger{}, make([]*traffic.Client, l.Clients)
	for i := range clients { // one at a time, so that the nodes' accept queues do not overflow
		clients[i] = traffic.NewClient(l.Queue, l.Size, ledger, l.Addresses[i%len(l.Addresses)])
		if err := clients[i].Connect(); err != nil {
			return err
		}
	}
	r := result{Start: time.Now()}
	ledger.From = r.Start.Add(l.Duration / 4)
	ledger.To = ledger.From.Add(l.Duration)
	r.End = ledger.To
	ctx, cancel := context.WithDeadline(context.Background(), r.End)
	defer cancel()
	var all sync.WaitGroup
	for _, c := range clients {
		all.Go(func() {
			defer c.Close()
			for ctx.Err() == nil {
				c.Round(ctx)
			}
		})
	}
	all.Wait()
	clients[0].Drain()
	sent, received := ledger.Measured()
	r.SendRate, r.ReceiveRate = float64(sent)/l.Duration.Seconds(), float64(received)/l.Duration.Seconds()
	r.Counts = ledger.Audit()
	return json.NewEncoder(os.Stdout).Encode(r)
}
