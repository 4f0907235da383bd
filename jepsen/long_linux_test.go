package jepsen

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"sqsd/jepsen/harness"
	"sqsd/node/topology"
)

var (
	long    = flag.Duration("long", 0, "duration of TestLong; 0 skips it")
	bug     = flag.String("bug", "", "mutant to build into the nodes of TestLong")
	busy    = flag.Int("busy", 3, "producers of each queue in TestLong")
	large   = flag.Int("large", 10, "one in so many messages of TestLong is large; 0 for none")
	release = flag.String("release", "", "binary that the nodes of TestLong run before the upgrade; if empty, the previous release")
	rest    = flag.Duration("rest", pause, "pause between the requests of a client in TestLong")
	seed    = flag.Uint64("seed", 0, "seed of TestLong's faults; 0 picks a random one")
)

const (
	longHosts = 7
	// waveTime is how long a wave of queues is used, and longShards the number of shards.
	waveTime     = time.Minute
	longShards   = 16
	longReplicas = 3
)

// TestLong is meant to run for hours: seven nodes on separate hosts, SDK clients, and all kinds of faults at once.
func TestLong(t *testing.T) {
	if *long == 0 {
		t.Skip("takes -long, such as 60m")
	}
	if *seed == 0 {
		*seed = rand.Uint64()
	}

	// The sandbox has no network, and a build may have to download modules.
	binary := buildUnless(t, *program, func(dir string) (string, error) { return BuildFaulty(dir, *bug) })
	first := buildUnless(t, *release, func(dir string) (string, error) { return buildAs(harness.PreviousRelease().Build, dir) })
	os.Args = append(os.Args, "-seed", fmt.Sprint(*seed), "-sqsd", binary, "-release", first) // for the process in the sandbox

	inside, err := Sandboxed(t.Output())
	if err != nil {
		t.Fatal(err)
	}
	if !inside {
		return
	}

	t.Logf("-seed %d", *seed)
	l := newLongRun(t, first, binary)
	ctx, stop := context.WithCancel(t.Context()) // cancelled at the first failure
	defer stop()
	check := func(err error) {
		if err != nil && ctx.Err() == nil {
			t.Error(err)
		}
		if t.Failed() {
			stop()
		}
	}
	go func() { check(l.cluster.died(ctx)) }()
	var all sync.WaitGroup
	all.Go(func() { check(l.nemesis.Run(ctx, *long)) })
	for i := 0; ctx.Err() == nil && time.Since(l.page.start) < *long; i++ {
		name := fmt.Sprintf("wave%d", i)
		wave, err := BeginWave(ctx, name, l.cluster, longLoad(name))
		if check(err); err != nil {
			break
		}
		sleep(ctx, min(waveTime, *long-time.Since(l.page.start)))
		all.Go(func() { check(l.end(ctx, wave)) })
	}
	all.Wait()
	if !t.Failed() {
		check(errors.Join(l.cluster.WaitReady(withWaitLimit(t)), l.cluster.Err()))
	}
	l.page.Faults = l.nemesis.Faults()
	l.writePage()
	t.Logf("%d requests succeeded, %d per second", l.page.Succeeded, l.page.Rate())
}

// died waits until a node exits unexpectedly, or ctx ends.
func (c *Cluster) died(ctx context.Context) (err error) {
	_ = harness.Until(ctx, func() bool {
		err = c.Err()
		return err != nil
	})
	return err
}

// longRun is a cluster for TestLong.
type longRun struct {
	*testing.T
	cluster *Cluster
	nemesis *Nemesis

	mu   sync.Mutex
	page *Page
}

// newLongRun starts a cluster on the binary first, which the nemesis later upgrades to binary.
func newLongRun(t *testing.T, first, binary string) *longRun {
	network, err := NewNetwork(longHosts)
	if err != nil {
		t.Fatal(err)
	}
	l := &longRun{T: t, cluster: &Cluster{}, page: NewPage(fmt.Sprintf("jepsen-long, seed %d", *seed))}
	hosts, err := NewHosts(network, first, t.TempDir(), t.ArtifactDir(), "--shards", fmt.Sprint(longShards), "--deleted-queue-window", "0s",
		"--purge-window", "0s")
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range hosts {
		l.cluster.Nodes = append(l.cluster.Nodes, h.Node)
	}
	t.Cleanup(func() {
		if err := l.cluster.Close(); err != nil {
			t.Error(err)
		}
		for _, h := range hosts {
			if err := h.unmount(); err != nil {
				t.Error(err)
			}
		}
		if t.Failed() {
			printLogs(t, l.cluster)
		}
	})
	if err := l.cluster.Start(withWaitLimit(t)); err != nil {
		t.Fatal(err)
	}
	l.nemesis = &Nemesis{
		Hosts: hosts, Network: network, Seed: *seed, Start: l.page.start, Logf: t.Logf, Shards: longShards, Replicas: longReplicas,
		Upgrade: &Upgrade{binary, []string{"--replicas", fmt.Sprint(longReplicas)}},
	}
	return l
}

// buildUnless builds a binary unless one is given.
func buildUnless(t *testing.T, program string, build func(dir string) (string, error)) string {
	t.Helper()
	if program != "" {
		return program
	}
	program, err := build(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return program
}

// metadataShards are the first shards, which have only metadata queues.
const metadataShards = 4

// longLoad uses standard queues, FIFO queues, queues whose dead letters go to other shards, metadata queues, bursts, and topics.
func longLoad(wave string) Load {
	load := Load{Pause: *rest, LargeEvery: *large, Visibility: 4, Timeout: 2 * time.Second, SDK: true, DeadLetters: map[string]string{}}
	number := 0
	name := func(kind, end string, fits func(topology.ShardID) bool) string {
		for {
			number++
			if name := fmt.Sprintf("%s-%s%d%s", wave, kind, number, end); fits(topology.ShardOf(name, longShards)) {
				return name
			}
		}
	}
	hasMessages := func(shard topology.ShardID) bool { return shard >= metadataShards }
	for i := range 4 {
		source := name("source", "", hasMessages)
		target := name("dead", "", func(shard topology.ShardID) bool {
			return hasMessages(shard) && shard != topology.ShardOf(source, longShards)
		})
		load.DeadLetters[source] = target
		load.Queues = append(load.Queues, target, source, name("jobs", "", hasMessages), name("jobs", ".fifo", hasMessages))
		load.MetadataQueues = append(load.MetadataQueues, name("metadata", "", func(shard topology.ShardID) bool {
			return int(shard) == i%metadataShards
		}))
	}
	q := load.Queues // the queues come in fours, and the last two of each have no redrive policy
	load.Topics = []Topic{
		{name("events", "", hasMessages), []string{q[2], q[6], q[10]}}, {name("events", ".fifo", hasMessages), []string{q[3], q[7], q[14]}},
	}
	load.Producers, load.Consumers = *busy*len(load.Queues), (*busy+1)*len(load.Queues)
	load.MetadataClients = clientsPerMetadataQueue * len(load.MetadataQueues)
	// All waves burst in one shard, because each shard retains up to 64 MB of log, and the hosts' disks are in memory.
	bursts := name("bursts", "", func(shard topology.ShardID) bool { return shard == longShards-1 })
	load.Bursts = Bursts{Queue: bursts, Clients: 18, Sizes: []int{64e3, 250e3, 1e6}, Pause: 15 * time.Second}
	return load
}

// end checks a wave.
func (l *longRun) end(ctx context.Context, w *Wave) error {
	ctx, cancel := context.WithTimeout(ctx, drainTime)
	defer cancel()
	j, err := w.End(ctx, 10, l.nemesis.Disturbed)
	if err != nil {
		err = fmt.Errorf("%s: %w", w.Name, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, h := range l.nemesis.Hosts {
		said := h.SafetyAlarms()
		j.Failures = append(j.Failures, said[:min(maxFailures, len(said))]...)
	}
	attempts := w.History.Attempts()
	large := slices.DeleteFunc(slices.Clone(attempts), func(a *Attempt) bool { return !receivedLarge(a) })
	l.Logf("%s: %d topics, %d attempts, %d large receives, %d failures, %d of %d searches without a verdict", w.Name, len(w.Load.Topics),
		len(attempts), len(large), len(j.Failures), j.Unknown, j.Partitions)
	for _, wrong := range j.Failures {
		l.Errorf("%s: %v", w.Name, wrong)
	}
	l.page.Faults = l.nemesis.Faults()
	l.page.Add(w, &j)
	l.writePage()
	if len(j.Failures) > 0 {
		(&scenario{T: l.T}).keep(attempts, j)
	}
	return err
}

func (l *longRun) writePage() {
	if err := (&scenario{T: l.T}).write("page.html", l.page.Write); err != nil {
		l.Error(err)
	}
}
