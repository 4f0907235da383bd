//go:build linux

package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"

	"sqsd/jepsen/harness"
	"sqsd/wire"
)

var groupCount = flag.Int("groups", 2_000_000, "`number` of message groups in the backlog of the cases fifo and fair")

const (
	groupBaseline  = "0.4.0"
	groupClients   = 16
	groupBatch     = 10
	groupBodyBytes = 400
	groupRounds    = 4
	// groupSample is the backlog divided by the messages of a measurement, which must span several compactions.
	groupSample = 5
	minGroups   = groupSample * groupRounds * groupBatch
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
		for i, program := range []string{*binary, filepath.Join(programs, "sqsd")} {
			if servers[i], err = newGroupServer(b.dir, program, queue); err != nil {
				return err
			}
			defer func() { err = errors.Join(err, servers[i].close()) }()
			if err := servers[i].start(ctx); err != nil {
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
	peak, err := servers[0].PeakMemory()
	b.record(name+": peak memory", "%.0f MiB", float64(peak)/(1<<20), atMost(1024))
	return err
}

// groupStep processes one batch of messages.
type groupStep func(*groupServer, context.Context) error

// alternate has both servers process the same number of messages in alternating rounds, and returns their rates.
func alternate(ctx context.Context, servers [2]*groupServer, messages int, step groupStep) (rates [2]float64, err error) {
	var seconds [2]float64
	batches := messages / groupBatch / groupRounds
	for turn := range 2 * groupRounds {
		i := (turn + 1) / 2 % 2 // each goes first in every other round
		took, err := timed(func() error { return servers[i].round(ctx, batches, step) })
		if err != nil {
			return rates, err
		}
		seconds[i] += took
	}
	total := float64(groupRounds * batches * groupBatch)
	return [2]float64{total / seconds[0], total / seconds[1]}, nil
}

// groupServer is a single node with one queue. It is suspended between its rounds, so that its compactions count against its own rate.
type groupServer struct {
	*harness.Process
	dir, endpoint, queue string
	client               http.Client
	sent                 atomic.Uint64
}

func newGroupServer(parent, program, queue string) (*groupServer, error) {
	dir, err1 := os.MkdirTemp(parent, "groups")
	addresses, err2 := harness.FreeAddresses(1)
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}
	return &groupServer{
		Process: harness.NewProcess(program, []string{"--data-dir", dir, "--listen", addresses[0], "--admin-listen", "127.0.0.1:0"}, dir+".log"),
		dir:     dir, endpoint: "http://" + addresses[0], queue: queue,
		client: http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: groupClients}},
	}, nil
}

func (s *groupServer) start(ctx context.Context) error {
	if err := s.Start(); err != nil {
		return err
	}
	var attributes string
	if wire.IsFIFO(s.queue) {
		attributes = `,"Attributes":{"FifoQueue":"true"}`
	}
	return errors.Join(await(ctx, s.Err, func() error {
		_, err := s.call(ctx, "CreateQueue", fmt.Appendf(nil, `{"QueueName":%q%s}`, s.queue, attributes))
		return err
	}), s.Signal(syscall.SIGSTOP))
}

func (s *groupServer) close() error { return errors.Join(s.Err(), s.Kill(), os.RemoveAll(s.dir)) }

func (s *groupServer) round(ctx context.Context, batches int, step groupStep) error {
	s.client.CloseIdleConnections() // the server may time them out when it resumes
	if err := s.Signal(syscall.SIGCONT); err != nil {
		return err
	}
	var claimed atomic.Int64
	var all sync.WaitGroup
	failures := make([]error, groupClients)
	for i := range groupClients {
		all.Go(func() {
			for failures[i] == nil && claimed.Add(1) <= int64(batches) {
				failures[i] = step(s, ctx)
			}
		})
	}
	all.Wait()
	return errors.Join(cmp.Or(failures...), s.Signal(syscall.SIGSTOP))
}

// send sends a batch of incompressible messages, each to a new group.
func (s *groupServer) send(ctx context.Context) error {
	const scatter = 0x9e3779b97f4a7c15 // IDs in ascending order would be much cheaper to store
	body := make([]byte, groupBodyBytes*3/4)
	return s.callBatch(ctx, "SendMessageBatch", func(request []byte, _ int) []byte {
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
	response, err := s.call(ctx, "ReceiveMessage", fmt.Appendf(nil, `{"QueueUrl":%q,"MaxNumberOfMessages":%d}`, s.queue, groupBatch))
	if err != nil {
		return err
	}
	var got struct {
		Messages []struct{ ReceiptHandle string }
	}
	if err := json.Unmarshal(response, &got); err != nil || len(got.Messages) != groupBatch {
		return errors.Join(err, fmt.Errorf("received %d messages, want %d", len(got.Messages), groupBatch))
	}
	return s.callBatch(ctx, "DeleteMessageBatch", func(request []byte, i int) []byte {
		return strconv.AppendQuote(append(request, `"ReceiptHandle":`...), got.Messages[i].ReceiptHandle)
	})
}

// callBatch sends a batch request, in which every entry must succeed. appendFields appends the fields of an entry.
func (s *groupServer) callBatch(ctx context.Context, action string, appendFields func(request []byte, i int) []byte) error {
	request := fmt.Appendf(make([]byte, 0, 2*groupBatch*groupBodyBytes), `{"QueueUrl":%q,"Entries":[`, s.queue)
	for i := range groupBatch {
		request = append(appendFields(fmt.Appendf(request, `{"Id":"%d",`, i), i), "},"...)
	}
	response, err := s.call(ctx, action, append(request[:len(request)-1], "]}"...))
	if err == nil && bytes.Contains(response, []byte(`"SenderFault"`)) {
		err = fmt.Errorf("%s: an entry failed: %s", action, response)
	}
	return err
}

// call sends a request without an SDK, which would take most of the processor time that the clients share with the server.
func (s *groupServer) call(ctx context.Context, action string, body []byte) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, s.endpoint, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/x-amz-json-1.0")
	request.Header.Set("X-Amz-Target", "AmazonSQS."+action)
	response, err := s.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if body, err = io.ReadAll(response.Body); err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %s", action, response.Status, body)
	}
	return body, err
}
