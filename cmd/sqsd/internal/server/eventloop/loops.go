package eventloop

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"sqsd/cmd/sqsd/internal/server/transport"
	"sqsd/node/admission/flow"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/replica/clocks"
	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
)

// Config configures the loops. All fields but Budget and Runtime are required.
type Config struct {
	// Count is the number of event loops. Shards are assigned to them in turn.
	Count int
	// Budget is the node's memory budget in bytes. The inboxes share an eighth of it.
	Budget int
	// Runtime has the wall clock of the replicas.
	Runtime goroutine.Runtime
	// Disk returns the node's disk as one shard sees it; post runs completions as events of the shard.
	Disk  func(post func(func())) disk.Disk
	Peers Sender
	// OnFail is called when a replica has stopped permanently. It runs on an event loop and must not block.
	OnFail func(error)
	Logger *slog.Logger
}

// Sender sends frames to other nodes. It is unreliable and never waits.
type Sender interface {
	// Send takes ownership of the frames' bodies, but not of the slice.
	Send(to topology.NodeID, frames []transport.Frame)
}

// Loops is the set of a node's event loops.
type Loops struct {
	cfg      Config
	clocks   *sharedClocks
	replicas atomic.Pointer[members] // copied on write
	loops    []*loop
	failing  sync.Once
	failed   chan struct{} // closed when a replica has failed
}

// New returns loops that queue events but do not run them until Start.
func New(cfg Config) *Loops {
	cfg.Budget = cmp.Or(cfg.Budget, flow.DefaultBudget)
	s := &Loops{cfg: cfg, clocks: &sharedClocks{table: clocks.Table{}}, failed: make(chan struct{})}
	s.replicas.Store(&members{})
	for range max(1, cfg.Count) {
		s.loops = append(s.loops, newLoop(cfg.Peers, cfg.Budget))
	}
	return s
}

// Start runs the loops.
func (s *Loops) Start() {
	for _, l := range s.loops {
		go l.run(s.failed, s.broken)
	}
}

// Stop saves the replicas' state and stops the loops. The caller may then close the disk.
func (s *Loops) Stop() {
	for _, l := range s.loops {
		close(l.stop)
	}
	for _, l := range s.loops {
		<-l.ended
	}
}

// Open implements host.Loops, as do the next four methods.
func (s *Loops) Open(cfg replica.Config) (err error) {
	l := s.loops[int(cfg.Shard)%len(s.loops)]
	if cfg.Shard == topology.ControlShard { // it is nearly idle, and needs no thread of its own
		l = s.loops[0]
	}

	m := &member{loop: l, runtime: s.cfg.Runtime, shard: cfg.Shard, wakeAt: never}
	m.replica, err = replica.Open(cfg, replica.Env{
		Clock: m, Network: network{s, l, cfg.Node}, Host: reports{s}, Random: rand.Reader, Clocks: s.clocks,
		Disk: s.cfg.Disk(func(f func()) { l.post(event{member: m, run: f}) }),
	})
	if err != nil {
		return err
	}

	l.post(event{member: m, run: func() { l.members = append(l.members, m) }})
	s.replicas.Store(s.replicas.Load().with(m))
	return nil
}

func (s *Loops) Submit(shard topology.ShardID, c *replica.Call) { s.post(shard, event{submit: c}) }

func (s *Loops) Cancel(shard topology.ShardID, c *replica.Call) { s.post(shard, event{cancel: c}) }

func (s *Loops) Run(shard topology.ShardID, f func(*replica.Replica)) {
	s.post(shard, event{run: func() { f(s.replicas.Load().of(shard).replica) }})
}

func (s *Loops) Inspect(shards []topology.ShardID, f func(int, *replica.Replica), done func()) {
	members := s.replicas.Load()
	loops := s.loopsOf(members)
	var left atomic.Int64
	left.Store(int64(len(loops)))

	for _, l := range loops {
		l.post(event{look: func() {
			for i, shard := range shards {
				if m := members.of(shard); m.loop == l {
					l.working = m
					f(i, m.replica)
				}
			}
			if left.Add(-1) == 0 {
				done()
			}
		}})
	}
}

func (s *Loops) post(shard topology.ShardID, e event) {
	e.member = s.replicas.Load().of(shard)
	e.member.loop.post(e)
}

// members are the open replicas.
type members struct {
	shards  []*member
	control *member
}

// of returns the replica of a group, or nil if it is not open.
func (all *members) of(shard topology.ShardID) *member {
	switch {
	case int(shard) < len(all.shards):
		return all.shards[shard]
	case shard == topology.ControlShard:
		return all.control
	}
	return nil
}

// with returns a copy that also has m.
func (all *members) with(m *member) *members {
	if m.shard == topology.ControlShard {
		return &members{all.shards, m}
	}
	return &members{append(slices.Clip(all.shards), m), all.control}
}

// loopsOf returns the loops that run the given replicas. The others are idle, and waking them would only cost time.
func (s *Loops) loopsOf(all *members) []*loop { return s.loops[:min(len(s.loops), len(all.shards))] }

// broken stops the loops because a replica panicked.
func (s *Loops) broken(m *member, p any, stack []byte) {
	applying := m.replica.Applying()
	s.cfg.Logger.Error("a replica stopped on an invariant violation", groupAttr(m.shard), "panic", p,
		"applying", applying, "stack", string(stack))
	err := fmt.Errorf("%w: %v", queue.ErrInvariant, p)
	if applying != "" {
		err = fmt.Errorf("apply %s: %w", applying, err)
	}
	reports{s}.Fail(m.shard, err)
}

// Load is how busy the loops are.
type Load struct {
	Waiting int    // events that wait in inboxes
	Dropped uint64 // frames dropped because a loop was stuck or had stopped, since the start
}

// Load reports how busy the loops are.
func (s *Loops) Load() Load {
	var sum Load
	for _, l := range s.loops {
		waiting, dropped := l.load()
		sum.Waiting += waiting
		sum.Dropped += dropped
	}
	return sum
}

// network implements replica.Network for the replicas of one loop.
type network struct {
	loops *Loops
	loop  *loop
	self  topology.NodeID
}

func (n network) Send(to topology.NodeID, shard topology.ShardID, frame []byte) {
	if to == n.self {
		n.loops.deliverLocal(to, transport.Frame{Shard: shard, Body: frame})
		return
	}
	n.loop.send(to, transport.Frame{Shard: shard, Body: frame})
}

func (n network) SendParts(to topology.NodeID, shard topology.ShardID, head, tail []byte) {
	n.loop.send(to, transport.Frame{Shard: shard, Body: head, Tail: tail})
}

// reports implements replica.Host.
type reports struct{ *Loops }

func (r reports) Fail(shard topology.ShardID, err error) {
	r.failing.Do(func() { close(r.failed) })
	r.cfg.OnFail(fmt.Errorf("replica of %s: %w", shard.Name(), err))
}

func (r reports) Warnf(shard topology.ShardID, format string, args ...any) {
	r.cfg.Logger.Warn(fmt.Sprintf(format, args...), groupAttr(shard))
}

func (r reports) Logf(shard topology.ShardID, format string, args ...any) {
	r.cfg.Logger.Info(fmt.Sprintf(format, args...), groupAttr(shard))
}

func (r reports) Debugf(shard topology.ShardID, format string, args ...any) {
	r.cfg.Logger.Debug(fmt.Sprintf(format, args...), groupAttr(shard))
}

func (r reports) Probe(name string) { r.cfg.Logger.Debug(name) }

// groupAttr names a replica's group in a log line.
func groupAttr(shard topology.ShardID) slog.Attr {
	if shard == topology.ControlShard {
		return slog.String("group", "control")
	}
	return slog.Any("shard", shard)
}
