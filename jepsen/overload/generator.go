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
	Counts                counts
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
	ledger, clients := &ledger{}, make([]*client, l.Clients)
	for i := range clients { // one at a time, so that the nodes' accept queues do not overflow
		clients[i] = newClient(l.Addresses[i%len(l.Addresses)], l.Queue, l.Size, ledger)
		if err := clients[i].connect(); err != nil {
			return err
		}
	}
	r := result{Start: time.Now()}
	ledger.from = r.Start.Add(l.Duration / 4)
	ledger.to = ledger.from.Add(l.Duration)
	r.End = ledger.to
	ctx, cancel := context.WithDeadline(context.Background(), r.End)
	defer cancel()
	var all sync.WaitGroup
	for _, c := range clients {
		all.Go(func() {
			defer c.close()
			for ctx.Err() == nil {
				c.round(ctx)
			}
		})
	}
	all.Wait()
	clients[0].drain()
	r.SendRate, r.ReceiveRate = float64(ledger.sent)/l.Duration.Seconds(), float64(ledger.received)/l.Duration.Seconds()
	r.Counts = ledger.audit()
	return json.NewEncoder(os.Stdout).Encode(r)
}
