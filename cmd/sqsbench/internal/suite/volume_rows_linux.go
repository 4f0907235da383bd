package suite

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"syscall"
	"time"

	"sqsd/cmd/sqsbench/internal/load"
	"sqsd/cmd/sqsbench/internal/volume"
	"sqsd/jepsen/harness"
)

type volumeKind struct {
	name   string
	limits volume.Limits
}

func (k volumeKind) String() string { return k.name }

var volumeKinds = []volumeKind{
	{"fast", volume.Limits{IOPS: 3000, BytesPerSecond: 125 << 20, Latency: time.Millisecond}},
	{"slow", volume.Limits{IOPS: 500, BytesPerSecond: 60 << 20, Latency: 5 * time.Millisecond}},
}

// volumeRow is a workload of the benchmark on volumes.
type volumeRow struct {
	name    string
	side    side
	backlog backlog
	// versusNATS adds that baseline, and omits the neighbours, which NATS would not have.
	versusNATS bool
	// begin, if not nil, runs under the volume's limits before the load.
	begin func(context.Context, *volumeCluster, *sample) error
}

func (r volumeRow) String() string { return r.name }

const backlogGroups = 5000

var (
	standardBacklog = backlog{name: "standard"}
	fifoBacklog     = backlog{name: "groups.fifo", groups: backlogGroups}
)

// volumeRows lists the rows. Those that share a backlog are adjacent, so that it is filled once.
func volumeRows(base load.Config) []volumeRow {
	const consumers = 200
	base.Queue = queueIn(0, base.Queue)
	cold := with(base, func(c *load.Config) { c.Warmup, c.Track = 0, false })

	drainOf := func(queue string) side {
		return side{load: with(workload(cold, "drain", consumers, maxBatch), func(c *load.Config) { c.Queue = queue })}
	}
	drain := func(name string, b backlog) volumeRow {
		return volumeRow{name: name, side: drainOf(b.queue()), backlog: b}
	}

	production := productionRows(volumeNodes, base)
	return []volumeRow{
		{name: "send-1", side: side{load: workload(base, "send", 1, 1)}, versusNATS: true},
		{name: "send-64", side: side{load: workload(base, "send", 64, 1)}, versusNATS: true},
		{name: "batches", side: side{load: workload(base, "send", 16, maxBatch)}, versusNATS: true},
		{name: "loop", side: side{load: workload(base, "loop", 64, 1)}, versusNATS: true},
		{name: "production", side: production[0].this, versusNATS: true},
		{name: "flood", side: side{load: with(workload(cold, "send", 64, 1), func(c *load.Config) { c.Body = 64_000 })}},
		drain("fifo", fifoBacklog),
		{name: "expiry", side: side{load: workload(cold, "loop", 1, 1)}, backlog: fifoBacklog, begin: beginExpiry},
		drain("fair", backlog{name: "fair", groups: backlogGroups}),
		drain("redelivered", backlog{name: "redelivered", redelivered: true}),
		drain("standard", standardBacklog),
		{name: "redrive", side: drainOf(queueIn(1, "source")), backlog: standardBacklog, begin: beginRedrive},
		{name: "restart", backlog: standardBacklog, begin: restartLeader},
	}
}

// beginRedrive makes the backlog the dead-letter queue of the consumers' queue, and starts to move it there.
func beginRedrive(_ context.Context, c *volumeCluster, _ *sample) error {
	conn := c.connect(0, time.Minute)
	defer conn.Close()
	queue, err1 := conn.CreateQueue(c.side.load.Queue)
	from, err2 := conn.Attribute(standardBacklog.queue(), "QueueArn")
	to, err3 := conn.Attribute(queue, "QueueArn")
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}

	policy := map[string]string{"RedrivePolicy": fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":10}`, from)}
	if err := conn.Do("SetQueueAttributes", map[string]any{"QueueUrl": queue, "Attributes": policy}, nil); err != nil {
		return err
	}
	return conn.Do("StartMessageMoveTask", map[string]any{"SourceArn": from, "DestinationArn": to}, nil)
}

// beginExpiry lowers the backlog's retention period to the minimum.
func beginExpiry(_ context.Context, c *volumeCluster, _ *sample) error {
	conn := c.connect(0, time.Minute)
	defer conn.Close()
	retention := map[string]string{"MessageRetentionPeriod": "60"}
	return conn.Do("SetQueueAttributes", map[string]any{"QueueUrl": fifoBacklog.queue(), "Attributes": retention}, nil)
}

// restartLeader times a start of the backlog's leader with an empty page cache.
func restartLeader(ctx context.Context, c *volumeCluster, s *sample) error {
	node := c.processes[0]
	disk := c.volumes[0]
	_, err := node.Stop(syscall.SIGTERM)
	if err := errors.Join(err, disk.Evict()); err != nil {
		return err
	}

	disk.TakeUsage()
	start := time.Now()
	if err := node.Start(); err != nil {
		return err
	}
	err = harness.WaitReady(ctx, &http.Client{Timeout: 5 * time.Second}, c.endpoints[0].String())
	s.restart = time.Since(start)
	s.restartUsage = disk.TakeUsage()
	return err
}

// neighbour is a light load beside a row's own. Its clients each call once a second, so that a stall delays calls instead of omitting them.
type neighbour struct {
	label          string
	mode           string
	shard, clients int
}

// On two cores, shard 2 shares its event loop with shard 0, and shard 1 does not.
var neighbours = []neighbour{{"send", "send", 0, 21}, {"receive", "loop", 0, 12}, {"shard 1", "send", 1, 3}, {"shard 2", "send", 2, 3}}

func (n neighbour) queue() string { return queueIn(n.shard, "neighbour-"+n.mode) }

// run ends after a number of calls, because a deadline would omit the latency of those that are still waiting.
func (n neighbour) run(ctx context.Context, c *volumeCluster, duration time.Duration, s *sample) (load.Latency, error) {
	cfg := workload(load.Default(), n.mode, n.clients, 1)
	cfg.Endpoints = c.endpoints
	cfg.Queue = n.queue()
	cfg.Track = false
	cfg.OnError = s.failures.add
	cfg.IsDone = s.drained.Load
	cfg.Body = 100
	cfg.Rate = 1
	cfg.Duration = 0
	cfg.Count = int64(duration.Seconds() * float64(n.clients))
	report, err := load.Run(ctx, cfg)
	if n.mode == "loop" {
		return report.Latencies["receive"], err
	}
	return report.Latencies["send"], err
}
