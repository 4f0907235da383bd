//go:build linux

package main

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"flag"
	"fmt"
	"log"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"

	"sqsd/jepsen/harness"
	"sqsd/jepsen/internal/testbed"
	"sqsd/wire"
)

var groupCount = flag.Int("groups", 2_000_000, "`number` of message groups in the backlog of the cases fifo and fair")

const (
	groupBaseline  = "0.4.0"
	groupBodyBytes = 400
	groupRounds    = 4
	// groupSample is the backlog divided by the messages of a measurement, which must span several compactions.
	groupSample = 5
	minGroups   = groupSample * groupRounds * batchSize
)

// manyGroups returns a case that compares one node with one of release groupBaseline, behind a backlog with a group for each message.
func manyGroups(kind, queue string) func(context.Context, *bench) error {
	return func(ctx context.Context, b *bench) (err error) {
		if b.size != b.table.sizes[0] {
			return nil // the backlog is the same for all sizes
		}
		if *groupCount < minGroups {
			return fmt.Errorf("-groups is %d, want at least %d", *groupCount, minGroups)
		}

		release := harness.Releases[slices.IndexFunc(harness.Releases, func(r harness.Release) bool { return r.Version == groupBaseline })]
		programs := filepath.Join(b.programs, release.Version)
		if err := errors.Join(b.release(), release.Build(programs, "sqsd")); err != nil {
			return err
		}

		var servers [2]*groupServer
		for i, program := range []string{*testbed.Binary, filepath.Join(programs, "sqsd")} {
			s := new(groupServer)
			servers[i] = s
			s.Program = program
			s.queue = queue
			defer func() { err = errors.Join(err, s.Close()) }()
			if err := s.start(ctx, b.dir); err != nil {
				return err
			}
			if err := errors.Join(s.createQueue(ctx), s.Nodes[0].Pause()); err != nil {
				return err
			}
		}

		return compareGroups(ctx, b, fmt.Sprintf("%s queue behind %d groups", kind, *groupCount), servers)
	}
}

func compareGroups(ctx context.Context, b *bench, name string, servers [2]*groupServer) error {
	// Filling in turns gives both servers deduplication records of similar ages.
	rates, err := alternate(ctx, servers, *groupCount, (*groupServer).send)
	if err != nil {
		return err
	}
	log.Printf("%s: filled at %.0f/s, and %s at %.0f/s", name, rates[0], groupBaseline, rates[1])

	for _, phase := range []struct {
		name string
		step groupStep
	}{{"send", (*groupServer).send}, {"drain", (*groupServer).drain}} {
		if rates, err = alternate(ctx, servers, *groupCount/groupSample, phase.step); err != nil {
			return err
		}
		b.record(name+": "+phase.name, "%.0f/s", rates[0], noTarget)
		b.record(name+": "+phase.name+", relative to "+groupBaseline, "%.2f", rates[0]/rates[1], atLeast(1.5))
	}

	peak, err := servers[0].PeakMiB()
	b.record(name+": peak memory", "%.0f MiB", peak, atMost(1024))
	return err
}

// groupStep processes one batch of messages.
type groupStep func(*groupServer, context.Context) error

// alternate has both servers process the same number of messages in alternating rounds, and returns their rates.
func alternate(ctx context.Context, servers [2]*groupServer, messages int, step groupStep) (rates [2]float64, err error) {
	var seconds [2]float64
	batches := messages / batchSize / groupRounds
	for turn := range 2 * groupRounds {
		i := (turn + 1) / 2 % 2 // each goes first in every other round
		took, err := timed(func() error { return servers[i].round(ctx, batches, step) })
		if err != nil {
			return rates, err
		}
		seconds[i] += took
	}

	total := float64(groupRounds * batches * batchSize)
	return [2]float64{total / seconds[0], total / seconds[1]}, nil
}

// groupServer is suspended between its rounds, so that its compactions count against its own rate.
type groupServer struct {
	server
	sent atomic.Uint64
}

func (s *groupServer) round(ctx context.Context, batches int, step groupStep) error {
	s.client.CloseIdleConnections() // the server may time them out when it resumes
	if err := s.Nodes[0].Resume(); err != nil {
		return err
	}
	err := share(int64(batches), serverClients, func(int) error { return step(s, ctx) })
	return errors.Join(err, s.Nodes[0].Pause())
}

// send sends a batch of incompressible messages, each to a new group.
func (s *groupServer) send(ctx context.Context) error {
	const scatter = 0x9e3779b97f4a7c15 // IDs in ascending order would be much cheaper to store
	body := make([]byte, groupBodyBytes*3/4)
	return s.postBatch(ctx, "SendMessageBatch", 2*groupBodyBytes, func(request []byte, _ int) []byte {
		id := s.sent.Add(1) * scatter
		if wire.IsFIFO(s.queue) {
			request = fmt.Appendf(request, `"MessageDeduplicationId":"purchase-%016x",`, id*scatter)
		}
		rand.Read(body)
		request = fmt.Appendf(request, `"MessageGroupId":"customer-%016x","MessageBody":"`, id)
		return append(base64.StdEncoding.AppendEncode(request, body), '"')
	})
}

// drain receives and deletes a batch.
func (s *groupServer) drain(ctx context.Context) error {
	got, err := s.receive(ctx)
	if err != nil || len(got) != batchSize {
		return errors.Join(err, fmt.Errorf("received %d messages, want %d", len(got), batchSize))
	}
	return s.postBatch(ctx, "DeleteMessageBatch", 2*groupBodyBytes, func(request []byte, i int) []byte {
		return strconv.AppendQuote(append(request, `"ReceiptHandle":`...), got[i].ReceiptHandle)
	})
}
