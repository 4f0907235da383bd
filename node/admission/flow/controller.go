package flow

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"sqsd/node/task"
	"sqsd/node/topology"
	"sqsd/wire"
)

// DefaultBudget suits a container with 1 GiB of memory.
const DefaultBudget = 256 << 20

// Config configures a [Controller].
type Config struct {
	// Budget is the memory for requests in progress, in bytes; 0 means DefaultBudget.
	Budget int
	// CallTimeout is that of the replicas. All waiting times derive from it.
	CallTimeout time.Duration
	Runtime     task.Runtime
	Logger      *slog.Logger
	Tracer      Tracer // nil in production
}

// Tracer receives the decisions about slow clients, for the simulator. It can read their location from the stack.
type Tracer interface {
	Decide(conn Conn, text string)
}

// Controller owns the pools of one node, for one incarnation. It is safe for concurrent use.
type Controller struct {
	cfg      Config
	rt       task.Runtime
	patient  context.Context // canceled by EndWaits
	endWaits context.CancelCauseFunc
	// minTicket is the least that a ticket counts, so that a pool also bounds the number of small requests.
	minTicket                    int
	requests, filters, responses *Pool
	// unauthenticated limits a part of requests. It has no memory of its own, and so is not in pools.
	unauthenticated *Pool
	reads           *Pool // stands for no memory, and so is not in pools

	mu              sync.Mutex
	pools           []*Pool
	sendWindows     map[route]*Pool
	responseWindows map[topology.NodeID]*Pool
	copyWindows     map[topology.ShardID]*Pool
	leaders         map[topology.ShardID]topology.NodeID
	bodies          bodyList
	stats           Stats
	overload        overload
	callbacks       []func() // unlock runs them after releasing mu
}

// route identifies a send window. The shards of one leader share its link, and so its window. A shard without a leader has its own, and
// delays no other.
type route struct {
	leader topology.NodeID
	shard  topology.ShardID // only if leader is 0
	class  trafficClass
}

// trafficClass separates the windows of a route. A Publish holds its capacity while it waits for transfers, so it must not delay those, or
// sends.
type trafficClass uint8

const (
	sendTraffic trafficClass = iota
	publishTraffic
	transferTraffic
)

// New returns a controller with empty pools.
func New(cfg Config) *Controller {
	cfg.Budget = cmp.Or(cfg.Budget, DefaultBudget)
	c := &Controller{
		cfg: cfg, rt: cfg.Runtime, copyWindows: map[topology.ShardID]*Pool{},
		sendWindows: map[route]*Pool{}, responseWindows: map[topology.NodeID]*Pool{}, leaders: map[topology.ShardID]topology.NodeID{},
	}
	c.patient, c.endWaits = c.rt.WithCancel(context.Background())
	c.minTicket = c.scaled(16 << 10)

	memory := cfg.Budget / 10 * 3 // with its express allowance, each pool takes 3/8 of the budget
	c.requests = c.newPool(memory, memory)
	c.responses = c.newPool(memory, memory)
	c.filters = c.newPool(cfg.Budget/8, cfg.Budget/8)
	c.unauthenticated = &Pool{c: c, limit: limit{floor: memory / 2, ceiling: memory / 2}, shares: map[string]*share{}}
	c.reads = c.newReadWindow()
	return c
}

// Budget returns the size of the budget in bytes.
func (c *Controller) Budget() int { return c.cfg.Budget }

// scaled returns a size that shrinks with a budget below the default.
func (c *Controller) scaled(bytes int) int {
	return max(1, min(c.cfg.Budget, DefaultBudget)/(DefaultBudget/bytes))
}

func (c *Controller) newPool(floor, ceiling int) *Pool {
	p := &Pool{c: c, limit: limit{floor: floor, ceiling: ceiling}, shares: map[string]*share{}}
	c.pools = append(c.pools, p)
	return p
}

// minWindow is the size of an idle window under the default budget.
const minWindow = 2 << 20

func window[K comparable](c *Controller, windows map[K]*Pool, key K, floor int) *Pool {
	p := windows[key]
	if p == nil {
		p = c.newPool(c.scaled(floor), c.cfg.Budget/32)
		windows[key] = p
	}
	return p
}

func (c *Controller) unlock() {
	due := c.callbacks
	c.callbacks = nil
	c.mu.Unlock()
	for _, f := range due {
		f()
	}
}

// ResponseMemory returns the pool for the responses that this node is writing to its clients.
func (c *Controller) ResponseMemory() *Pool { return c.responses }

// ResponseWindow returns the pool for the responses that this node's leaders produce for a node's clients. That may be the node itself.
func (c *Controller) ResponseWindow(to topology.NodeID) *Pool {
	c.mu.Lock()
	defer c.unlock()
	return window(c, c.responseWindows, to, minWindow)
}

// CopyWindow returns the pool for the copies that a shard's topics have yet to deliver.
func (c *Controller) CopyWindow(shard topology.ShardID) *Pool {
	c.mu.Lock()
	defer c.unlock()
	return window(c, c.copyWindows, shard, 2*minWindow) // a copy takes three log entries, not one
}

// ReadWindow returns the pool for the disk reads of receives, in the unit of queue.Machine.ReadCost. All shards share the disk, and so this
// window.
func (c *Controller) ReadWindow() *Pool { return c.reads }

// newReadWindow admits between 32 and 512 scattered reads, whatever the budget. A cached backlog can turn cold at any message, so the
// ceiling is what a slow volume reads in a second, however fast the reads have been.
func (c *Controller) newReadWindow() *Pool {
	// A receive is replicated and prefetched before its messages are read, so a shorter horizon leaves the disk idle in between.
	size := limit{floor: minWindow, ceiling: 16 * minWindow, leastHorizon: 2 * minHorizon}
	// Small portions cost more reads per message, so they begin only when the line would take most of a second.
	return &Pool{c: c, limit: size, slack: 7, shares: map[string]*share{}}
}

// SetLeader records a shard's leader, or 0 if it has none.
func (c *Controller) SetLeader(shard topology.ShardID, leader topology.NodeID) {
	c.mu.Lock()
	defer c.unlock()
	c.leaders[shard] = leader
}

// HasLeader reports whether this node knows a shard's leader.
func (c *Controller) HasLeader(shard topology.ShardID) bool {
	c.mu.Lock()
	defer c.unlock()
	return c.leaders[shard] != 0
}

// TransferWindow returns the pool for the messages that this node's leaders transfer to a shard.
func (c *Controller) TransferWindow(to topology.ShardID) *Pool {
	return c.sendWindow(to, transferTraffic)
}

func (c *Controller) sendWindow(shard topology.ShardID, class trafficClass) *Pool {
	c.mu.Lock()
	defer c.unlock()

	r := route{leader: c.leaders[shard], class: class}
	if r.leader == 0 {
		r.shard = shard
	}

	p := window(c, c.sendWindows, r, minWindow)
	p.quiet = r.leader == 0 || class == transferTraffic
	return p
}

// Patience is how long a request may wait in total before its last attempt begins. All its waits for admission share this time.
// The file call_deadline.go of package replica has the rest of a request's timeline.
func Patience(callTimeout time.Duration) time.Duration { return 2 * callTimeout }

// AdmitSend waits until the window of a shard's leader has capacity for a send, and reports whether it had to wait. It rejects a send whose
// [Patience] is over even if there is capacity, because the client's retry might then come too late to be deduplicated.
func (c *Controller) AdmitSend(ctx context.Context, shard topology.ShardID, req wire.Request) (t *Ticket, waited bool, err *wire.Error) {
	return c.AdmitSendAfter(ctx, req.By().Waited, shard, req)
}

// AdmitSendAfter is AdmitSend for a request of the given age.
func (c *Controller) AdmitSendAfter(
	ctx context.Context, age time.Duration, shard topology.ShardID, req wire.Request,
) (t *Ticket, waited bool, err *wire.Error) {
	class, why := classOf(req)
	p := c.sendWindow(shard, class)
	queue := req.Resource().Key()
	bytes := SendBytes(req)
	if age > Patience(c.cfg.CallTimeout) {
		return nil, false, c.reject(p, queue, why.Err(shard.Name()))
	}

	t = p.Try(queue, bytes)
	if t != nil {
		return t, false, nil
	}

	if client := ClientOf(ctx); client != nil {
		client.conn.Watch()
	}
	t, err = c.await(ctx, p, queue, bytes, age, why.Err(shard.Name()))
	return t, true, err
}

// Covers reports whether a send's ticket is in the window of a shard's leader. The ticket may be nil.
func (c *Controller) Covers(t *Ticket, shard topology.ShardID, req wire.Request) bool {
	class, _ := classOf(req)
	return t != nil && t.pool == c.sendWindow(shard, class)
}

// RejectSend returns the error for a send that has not reached its shard's leader within its [Patience].
func RejectSend(shard topology.ShardID, req wire.Request) *wire.Error {
	_, why := classOf(req)
	return why.Err(shard.Name())
}

// classOf returns the class of a send, and the reason for its rejection by a full window.
func classOf(req wire.Request) (trafficClass, wire.Reason) {
	if req.Resource().Kind == wire.TopicKind {
		return publishTraffic, wire.ReasonPublishWindow
	}
	return sendTraffic, wire.ReasonSendWindow
}

// EndWaits rejects the requests that wait for admission, now or later. The node calls it at shutdown, so that their outcome is known.
func (c *Controller) EndWaits() { c.endWaits(nil) }

// await blocks until a ticket is granted. It rejects the request at the end of its [Patience], or if the client leaves.
func (c *Controller) await(
	ctx context.Context, p *Pool, queue string, bytes int, waited time.Duration, overload *wire.Error,
) (*Ticket, *wire.Error) {
	waiting, cancel := c.rt.WithTimeout(ctx, max(0, Patience(c.cfg.CallTimeout)-waited), nil)
	defer cancel()

	granted := c.rt.NewSignal()
	t := p.Wait(queue, bytes, granted.Notify)
	if granted.Wait(waiting, c.patient) && ctx.Err() == nil {
		return t, nil
	}

	defer t.Release()
	if ctx.Err() != nil {
		return nil, wire.ReasonWaitAbandoned.Err()
	}
	if c.patient.Err() != nil { // not an overload, so that a load balancer retries it on another node
		return nil, wire.ReasonShuttingDown.Err()
	}
	return nil, c.reject(p, queue, overload)
}

// reject counts a rejection, and returns its error.
func (c *Controller) reject(p *Pool, queue string, overload *wire.Error) *wire.Error {
	c.mu.Lock()
	defer c.unlock()
	c.stats.Rejections++
	if !p.quiet {
		c.noteOverload(queue)
	}
	return overload
}
