//go:build interop && linux

package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"golang.org/x/sys/unix"

	"sqsd/jepsen/harness"
)

// These tests show what it is like to run a cluster whose shards live on three of its nodes each. They take minutes: make spread.

const (
	spreadShards = 64
	spreadQueues = 48
	// recovery is how long a node has that comes back without its data, until all shards are in order again.
	recovery = 60 * time.Second
)

// startSpread starts nodes whose shards live on three of them, and waits until these are in their places.
func startSpread(t *testing.T, nodes int, more ...string) (*membership, []*child) {
	t.Helper()
	m := newMembership(t, nodes)
	all := m.bootstrap(t, os.Args[0], nodes, spreadShards, append(more, "--replicas", "3")...)
	t.Logf("%d nodes have their shares after %v", nodes, m.waitSpread(t, 1, nodes, 4*waitLimit))
	return m, all
}

func (m *membership) spread(id int, more ...string) []string {
	return m.BootstrapArgs(id, len(m.Dirs), append(more, "--shards", fmt.Sprint(spreadShards), "--replicas", "3")...)
}

// waitSpread waits until so many nodes share the shards evenly, and returns how long it took. No node has any besides them.
func (m *membership) waitSpread(t *testing.T, asked, nodes int, within time.Duration) time.Duration {
	t.Helper()
	began, out := time.Now(), ""
	for time.Since(began) < within {
		var now struct {
			Nodes []struct {
				Voter, Learner   int
				UnreachableSince *time.Time
			}
		}
		var code int
		if code, out, _ = m.ask(t, asked, "--output", "json"); code == exitOK {
			must(t, json.Unmarshal([]byte(out), &now))
			least, have, even := 3*spreadShards/nodes, 0, 0
			for _, n := range now.Nodes {
				if n.Voter+n.Learner > 0 {
					have++
				}
				if n.UnreachableSince == nil && n.Learner == 0 && (n.Voter == least || n.Voter == least+1) {
					even++
				}
			}
			if have == nodes && even == nodes {
				return time.Since(began)
			}
		}
		time.Sleep(harness.PollInterval)
	}
	_, table, _ := m.ask(t, asked)
	t.Fatalf("after %v %d nodes do not have their shares:\n%s", within, nodes, table)
	return 0
}

// paces are clients with a queue each and an even load, together on most shards.
type paces []*load

func startPaces(t *testing.T, client *sqs.Client) (all paces) {
	t.Helper()
	for i := range spreadQueues {
		ticker := time.NewTicker(time.Second)
		t.Cleanup(ticker.Stop)
		all = append(all, startLoadOn(t, []*sqs.Client{client}, fmt.Sprintf("load-%d", i), 1, time.Hour, ticker.C))
	}
	return all
}

// wantNoFailure wants that no call has failed since it was asked last, and returns how long the slowest send took.
func (all paces) wantNoFailure(t *testing.T, when string) (slowest time.Duration) {
	t.Helper()
	for _, l := range all {
		l.forgetProgress()
	}
	for _, l := range all {
		l.waitProgress(t)
		l.wantNoFailure(t, when)
		l.mu.Lock()
		slowest = max(slowest, l.slowest)
		l.mu.Unlock()
		l.time()
	}
	return slowest
}

func (all paces) finish(t *testing.T) {
	t.Helper()
	for _, l := range all {
		l.mu.Lock()
		l.stopping = true
		l.mu.Unlock()
	}
	for _, l := range all {
		l.finish(t)
	}
}

// work is what a node has done.
type work struct{ cpu, written float64 } // seconds, bytes

// cpu is how many seconds a process has had.
func (c *child) cpu(t *testing.T) (seconds float64) {
	t.Helper()
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", c.PID()))
	must(t, err)
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	for _, ticks := range fields[11:13] { // user and system
		n, err := strconv.ParseFloat(ticks, 64)
		must(t, err)
		seconds += n / 100
	}
	return seconds
}

// written is what the disk of the tests has written. What Linux counts for a process is far more: pages that lie together count as
// written when one of them is.
func written(t *testing.T) float64 {
	t.Helper()
	var dir unix.Stat_t
	must(t, unix.Stat(os.TempDir(), &dir))
	stat, err := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(dir.Dev), unix.Minor(dir.Dev)))
	must(t, err)
	sectors, err := strconv.ParseFloat(strings.Fields(string(stat))[6], 64)
	must(t, err)
	return 512 * sectors
}

// measure is what a node does on average for some work.
func measure(t *testing.T, nodes []*child, do func()) (mean work) {
	t.Helper()
	sum := func(sign float64) {
		unix.Sync()
		mean.written += sign * written(t) / float64(len(nodes))
		for _, c := range nodes {
			mean.cpu += sign * c.cpu(t) / float64(len(nodes))
		}
	}
	sum(-1)
	do()
	sum(1)
	return mean
}

// Each of 16 clients sends messages of 1 KiB ten times a second, receives and deletes them, in one of 256 queues after the other.
//
// Single messages take as many syncs and wake-ups as batches do, and a node of six has fewer calls to share these among. So their figures
// are only told.
func TestSixNodesHaveHalfTheWorkOfThree(t *testing.T) {
	bench := filepath.Join(t.TempDir(), "sqsbench")
	must(t, harness.Build(filepath.Dir(bench), "sqsbench"))
	seen := map[int][]work{} // by the size of batches
	for _, nodes := range []int{3, 6} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			m, all := startSpread(t, nodes)
			endpoints := "http://" + strings.Join(m.Clients, ",http://")
			load := func(batch, seconds int) {
				cmd := exec.Command(bench, "-quiet", "-endpoint", endpoints, "-queues", "256", "-clients", "16", "-rate", "10",
					"-batch", fmt.Sprint(batch), "-count", fmt.Sprint(16*10*batch*seconds), "-duration", "0")
				if out, err := cmd.CombinedOutput(); err != nil || !bytes.Contains(out, []byte("errors none")) {
					t.Fatalf("%v: %s", err, out)
				}
			}
			load(1, 5) // leaders go to their places meanwhile
			for _, batch := range []int{1, 10} {
				did := measure(t, all, func() { load(batch, 15) })
				t.Logf("a node of %d, %d at a time: %+v", nodes, batch, did)
				seen[batch] = append(seen[batch], did)
			}
		})
	}
	if t.Failed() {
		return
	}
	for batch, of := range seen {
		cpu, disk := of[1].cpu/of[0].cpu, of[1].written/of[0].written
		t.Logf("%d at a time: a node of six has %.2f of the CPU and %.2f of the disk bytes of a node of three", batch, cpu, disk)
		if batch > 1 && max(cpu, disk) > 0.65 {
			t.Error("six nodes have too much work")
		}
	}
}

// Clients are behind HAProxy, and have an SDK with its defaults. Each node in turn loses its data.
func TestClientsSeeNothingOfShardsThatMove(t *testing.T) {
	const nodes = 6
	more := []string{"--replace-after", "10s", "--trust-forwarded"}
	m, all := startSpread(t, nodes, more...)
	proxy := startHAProxy(t, m.Clients)
	l := startPaces(t, proxy.client())
	l.wantNoFailure(t, "at the beginning")
	said := func(what string, took time.Duration) {
		t.Helper()
		t.Logf("%s: all in order after %v, the slowest send took %v", what, took.Round(time.Second/10), l.wantNoFailure(t, what))
	}
	for place := range nodes {
		all[place].end(t, syscall.SIGKILL)
		must(t, os.RemoveAll(m.Dirs[place]))
		began := time.Now()
		all[place] = startChild(t, m.spread(place+1, more...)...)
		if place%2 == 0 {
			m.waitSpread(t, (place+1)%nodes+1, nodes, recovery)
		} else {
			all[place].waitReady(t) // whoever restarts nodes in turn looks at nothing else
		}
		said(fmt.Sprintf("node %d comes back without its data", place+1), time.Since(began))
	}
	all[0].end(t, syscall.SIGKILL)
	said("a node stays away", m.waitSpread(t, 2, nodes-1, recovery))
	began := time.Now()
	eventually(t, func() bool { // which may take longer than a test waits for a command
		code, _, _ := m.ask(t, 3, "drain", "8", "--empty") // the second one, by its new number
		return code == exitOK
	})
	m.waitSpread(t, 3, nodes-2, recovery)
	said("a node is emptied", time.Since(began))
	l.finish(t)
}
