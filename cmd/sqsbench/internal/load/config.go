package load

import (
	"crypto/tls"
	"fmt"
	"net/url"
	"strings"
	"time"

	"sqsd/cmd/sqsbench/internal/client"
)

// Config describes a workload. Start from [Default]; Endpoints is required, and so is Duration or Count.
type Config struct {
	// Endpoints are used in turn: connection i goes to endpoint i modulo their number.
	Endpoints []*url.URL
	// TLS configures connections to https endpoints; nil trusts the system's CAs.
	TLS *tls.Config
	// Signer signs requests; nil sends them unsigned.
	Signer *client.Signer
	// Queue is the queue's name; it is created if missing.
	Queue string
	// Queues is the number of queues, used round-robin. With more than one, each name gets a numeric prefix.
	Queues int
	// MessageGroups is the number of message groups, used round-robin; 0 sends messages without one. If it equals Clients, each
	// client has its own group.
	MessageGroups int
	// RandomGroups draws one of these groups for each message, instead of using one for a whole batch.
	RandomGroups bool
	// Mode is one of [Modes].
	Mode string
	// Clients is the number of connections. In cycle mode it counts the senders, and Consumers the receivers.
	Clients, Consumers int
	// Rate limits the calls per second of each connection; 0 means no limit.
	Rate float64
	// Body is the size of message bodies, in bytes.
	Body int
	// Documents makes the bodies JSON documents instead of random text.
	Documents bool
	// Style is the style of all connections.
	Style client.Style
	// Batch is the number of messages per call, 1 to 10.
	Batch int
	// Duration bounds the measured part; 0 means no limit. Warmup precedes it without a pause and is not measured.
	Duration, Warmup time.Duration
	// Count, if not 0, ends the run after that many messages; there is no warm-up then.
	Count int64
	// Wait is the WaitTimeSeconds of receives and Visibility their VisibilityTimeout, whole seconds.
	Wait, Visibility time.Duration
	// Backlog bounds how far cycle's producers run ahead of its consumers, in messages.
	Backlog int
	// Timeout bounds each call beyond its Wait.
	Timeout time.Duration
	// Track keeps all message ids to find duplicates and losses, in modes that receive from one queue; it costs memory in proportion
	// to the messages.
	Track bool
	// Fresh deletes the queues after the run.
	Fresh bool
	// ServerUsage, if not nil, returns the resources that the servers have used.
	ServerUsage func() Usage
	// OnError, if not nil, is called concurrently for every failed call, even one that ends after the deadline.
	OnError func(error)
	// IsDone, if not nil, is called concurrently before each call. Once it reports true, the run ends after the calls in progress.
	IsDone func() bool
	// Progress, if not nil, is called about every second with a status line.
	Progress func(line string)
}

// Default is the load that the project's benchmarks start from.
func Default() Config {
	return Config{Queue: "bench", Queues: 1, Mode: "loop", Clients: 16, Consumers: 16, Body: 1024, Batch: 1,
		Duration: 10 * time.Second, Warmup: 2 * time.Second, Wait: time.Second, Visibility: 30 * time.Second, Backlog: 2000,
		Timeout: 30 * time.Second, Track: true}
}

// check validates the configuration. Its errors name the flags of sqsbench.
func (c *Config) check() error {
	needsGroups := strings.HasSuffix(c.Queue, ".fifo") && c.Mode != "drain"
	lacksGroups := needsGroups && c.MessageGroups == 0
	switch {
	case modes[c.Mode].workers == nil:
		return fmt.Errorf("unknown mode %q; the modes are:\n%s", c.Mode, Modes())
	case len(c.Endpoints) == 0:
		return fmt.Errorf("-endpoint is empty")
	case c.Queue == "":
		return fmt.Errorf("-queue is empty")
	case c.Queues < 1 || (c.Queues > 1 && c.Mode == "cycle"):
		return fmt.Errorf("-queues is %d, want at least 1, and exactly 1 in cycle mode", c.Queues)
	case c.MessageGroups < 0 || lacksGroups:
		return fmt.Errorf("-message-groups is %d, want 0 or more, and at least 1 for a FIFO queue", c.MessageGroups)
	case c.Batch < 1 || c.Batch > 10:
		return fmt.Errorf("-batch is %d, want 1 to 10", c.Batch)
	case c.Clients < 1 || c.Consumers < 1:
		return fmt.Errorf("-clients is %d and -consumers is %d, want at least 1 of each", c.Clients, c.Consumers)
	case c.Rate < 0:
		return fmt.Errorf("-rate is %v, want 0 or more", c.Rate)
	case c.Body < 1 || c.Body*c.Batch > 1<<20:
		return fmt.Errorf("-body is %d with -batch %d, want at least 1 byte and at most %d bytes per batch", c.Body, c.Batch, 1<<20)
	case c.Duration <= 0 && c.Count <= 0:
		return fmt.Errorf("the run has no end: set -duration or -count")
	case c.Mode == "cycle" && c.Backlog < c.Clients*c.Batch:
		return fmt.Errorf("-backlog is %d, want at least clients × batch = %d", c.Backlog, c.Clients*c.Batch)
	case c.Visibility < time.Second || c.Wait < 0 || c.Wait > 20*time.Second:
		return fmt.Errorf("-visibility is %v and -wait is %v, want at least 1s and 0s to 20s", c.Visibility, c.Wait)
	case c.Timeout <= 0:
		return fmt.Errorf("-timeout is %v, want more than 0", c.Timeout)
	}
	return nil
}
