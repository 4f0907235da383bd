package jepsen

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"sqsd/jepsen/harness"
	"sqsd/model"
)

var (
	kills     = flag.Int("kills", 2, "how often TestLeaderKill kills the leader; 10 is the long form")
	rounds    = flag.Int("rounds", 1, "how often TestFaultsInTurn goes through its faults; 5 is the long form")
	maxOutage = flag.Duration("max-outage", 15*time.Second, "how long sends may fail after a kill; make outage asks for 3s on an idle machine")
	program   = flag.String("sqsd", "", "program to test; empty builds cmd/sqsd")
)

const (
	// pause is the delay between a client's calls.
	pause = 5 * time.Millisecond
	// drainTime limits the final drain, and drainVisibility is its visibility timeout in seconds.
	drainTime       = 5 * time.Minute
	drainVisibility = 30
)

// scenario is a cluster of three under load, with a history of what the clients saw.
type scenario struct {
	*testing.T
	cluster   *Cluster
	history   *History
	load      Load
	running   *Running
	disturbed []model.Span
}

// sqsd builds the binary once for all tests.
var sqsd = sync.OnceValues(func() (string, error) {
	if *program != "" {
		return filepath.Abs(*program)
	}
	dir, err := os.MkdirTemp("", "jepsen")
	if err != nil {
		return "", err
	}
	buildDir = dir
	return Build(dir)
})

// buildDir is removed when all tests are over.
var buildDir string

// newScenario starts a cluster without load.
func newScenario(t *testing.T) *scenario {
	t.Helper()
	if testing.Short() {
		t.Skip("builds sqsd and runs a cluster for many seconds")
	}
	binary, err := sqsd()
	if err != nil {
		t.Fatal(err)
	}
	cluster, err := NewCluster(binary, t.TempDir(), t.ArtifactDir(), 3)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := cluster.Close(); err != nil {
			t.Error(err)
		}
		if t.Failed() {
			printLogs(t, cluster)
		}
	})
	if err := cluster.Start(withWaitLimit(t)); err != nil {
		t.Fatal(err)
	}
	return &scenario{T: t, cluster: cluster, history: NewHistory()}
}

// begin starts the load and waits until it makes progress.
func (s *scenario) begin(load Load) {
	s.Helper()
	var err error
	if s.running, err = load.Begin(s.Context(), s.cluster, s.history); err != nil {
		s.Fatal(err)
	}
	s.load = load
	s.carryOn("before any fault")
}

// loadOfAllShards has a queue in every shard, with a producer and a consumer each.
func (s *scenario) loadOfAllShards(timeout time.Duration) Load {
	s.Helper()
	queues, err := s.cluster.OneQueuePerShard("queue")
	if err != nil {
		s.Fatal(err)
	}
	return Load{Queues: queues, Producers: len(queues), Consumers: len(queues), Pause: pause, Visibility: 3, Timeout: timeout}
}

// carryOn waits until the load has sent at least twenty more messages to every queue.
func (s *scenario) carryOn(when string) {
	s.Helper()
	for range 20 {
		s.served(when)
	}
}

// served waits until every queue has acknowledged a send that started after this call.
func (s *scenario) served(when string) {
	s.Helper()
	now := s.history.Now()
	for _, queue := range s.load.Queues {
		if err := harness.Until(withWaitLimit(s.T), func() bool { return s.history.SentSince(queue, now) }); err != nil {
			s.Fatalf("no send to queue %s succeeds %s: %v\n%s", queue, when, errors.Join(err, s.cluster.Err()),
				SummarizeAttempts(s.history.Attempts()))
		}
	}
}

// disturb injects a fault, and waits until service resumes and runs for a while. It then heals the fault, and waits until all nodes are
// ready and the load has run for another while. It returns the outage.
func (s *scenario) disturb(name string, fault, repair func() error) Outage {
	s.Helper()
	from := s.history.Now()
	if err := fault(); err != nil {
		s.Fatalf("%s: %v", name, err)
	}
	s.served("after " + name)
	back := s.history.Now()
	s.carryOn("during " + name)
	if err := repair(); err != nil {
		s.Fatalf("repair after %s: %v", name, err)
	}
	if err := s.cluster.WaitReady(withWaitLimit(s.T)); err != nil {
		s.Fatalf("after %s: %v", name, err)
	}
	s.served("after the repair of " + name)
	s.disturbed = append(s.disturbed, model.Span{From: from, To: s.history.Now()})
	outage := WorstOutage(s.history.Attempts(), s.load.Queues, from, back)
	s.Logf("%s: no send to queue %s for %v", name, outage.Queue, outage.Gap.Round(time.Millisecond))
	s.carryOn("after the repair of " + name)
	return outage
}

// leader is the node that leads most shards.
func (s *scenario) leader() *Node {
	s.Helper()
	leader, err := s.cluster.Leader(withWaitLimit(s.T))
	if err != nil {
		s.Fatal(err)
	}
	return leader
}

// leaderOf is the node that leads a queue's shard.
func (s *scenario) leaderOf(queue string) *Node {
	s.Helper()
	leader, err := s.cluster.LeaderOf(withWaitLimit(s.T), queue)
	if err != nil {
		s.Fatal(err)
	}
	return leader
}

// finish ends the load, drains the queues and checks the history.
func (s *scenario) finish() {
	s.Helper()
	if err := s.running.End(); err != nil {
		s.Error(err)
	}
	s.check(s.drain(s.newClient(0)))
}

// newClient returns a client that is not part of the load.
func (s *scenario) newClient(i int) *Client {
	c := NewClient(1+s.load.clients()+i, s.cluster.Nodes, i, s.history)
	s.Cleanup(c.Close)
	return c
}

// drain empties the queues, and returns the time at which they were empty.
func (s *scenario) drain(c *Client) int64 {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), drainTime)
	defer cancel()
	drained, err := Drain(ctx, c, s.load.messageQueues(), drainVisibility)
	if err != nil {
		s.Error(err)
	}
	return drained
}

// check checks the history.
func (s *scenario) check(drained int64) {
	s.Helper()
	if err := s.cluster.Err(); err != nil {
		s.Error(err)
	}
	attempts := s.history.Attempts()
	s.Logf("%d requests:\n%s", len(attempts), SummarizeAttempts(attempts))
	verdict := Check(s.history, s.disturbed, drained)
	for _, wrong := range verdict.Failures {
		s.Error(wrong)
	}
	s.Logf("%d messages and queue names searched, %d of them without a verdict", verdict.Partitions, verdict.Unknown)
	if s.Failed() {
		s.keep(attempts, verdict)
	}
}

// printLogs prints the tail of each node's log.
func printLogs(t *testing.T, cluster *Cluster) {
	const enough = 4 << 10
	for _, n := range cluster.Nodes {
		log, err := os.ReadFile(n.LogPath())
		if err != nil {
			t.Error(err)
			continue
		}
		t.Logf("the end of node %d's log:\n%s", n.ID, log[max(0, len(log)-enough):])
	}
}

// keep saves the history beside the logs, one attempt per line, with porcupine's visualizations of the violations.
func (s *scenario) keep(attempts []*Attempt, verdict Verdict) {
	s.Helper()
	err := s.write("history.txt", func(out io.Writer) error {
		for _, a := range attempts {
			if _, err := fmt.Fprintf(out, "%d client %d node %d %.6f..%.6f %s %+v: %v %+v %v\n", a.ID, a.Client, a.Node,
				float64(a.Call)/1e9, float64(a.Return)/1e9, a.Request.Action(), a.Request, a.Outcome, a.Response, a.Problem); err != nil {
				return err
			}
		}
		return nil
	})
	for i, p := range verdict.Offending[:min(maxFailures, len(verdict.Offending))] {
		err = errors.Join(err, s.write(fmt.Sprintf("illegal%d.html", i), p.WriteHTML))
	}
	if err != nil {
		s.Error(err)
	}
	s.Logf("history and logs are in %s (kept if the test runs with -artifacts)", s.ArtifactDir())
}

func (s *scenario) write(name string, content func(io.Writer) error) error {
	file, err := os.Create(filepath.Join(s.ArtifactDir(), name))
	if err != nil {
		return err
	}
	out := bufio.NewWriter(file)
	return errors.Join(content(out), out.Flush(), file.Close())
}
