package replica

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/cryptotest"
	"time"

	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/topology"
	"sqsd/wire"
)

// world is a deterministic test cluster with one shard. Nodes are numbered from 1, and node 1 is the first leader. The network drops only
// the frames that lose selects, and time advances only when the test advances it.
type world struct {
	t           *testing.T
	now         time.Duration
	replicas    []*Replica
	inFlight    []packet
	lose        func(packet) bool
	warnings    []string
	clockJump   time.Duration                     // offset added to every node's wall clock
	wrongClocks map[topology.NodeID]time.Duration // further offsets of single nodes
}

type packet struct {
	from, to topology.NodeID
	frame    []byte
}

// nodeEnv is one node's clock, network and host in a world.
type nodeEnv struct {
	stubEnv
	world *world
	node  topology.NodeID
}

func (s nodeEnv) Now() wire.Time {
	return wire.Time(1_000_000 + (s.world.now + s.world.clockJump + s.world.wrongClocks[s.node]).Milliseconds())
}
func (s nodeEnv) Elapsed() time.Duration { return time.Hour + s.world.now }
func (s nodeEnv) Send(to topology.NodeID, _ topology.ShardID, frame []byte) {
	s.world.inFlight = append(s.world.inFlight, packet{s.node, to, frame})
}

func (s nodeEnv) Warnf(_ topology.ShardID, format string, args ...any) {
	s.world.warnings = append(s.world.warnings, fmt.Sprintf("node %d: ", s.node)+fmt.Sprintf(format, args...))
}

func newWorld(t *testing.T, nodes int) *world {
	t.Helper()
	return newConfiguredWorld(t, nodes, func(*Config) {})
}

// newConfiguredWorld is like newWorld, but applies configure to each node's configuration.
func newConfiguredWorld(t *testing.T, nodes int, configure func(*Config)) *world {
	t.Helper()
	w := openWorld(t, nodes, configure)
	w.run(3 * DefaultConfig().Tick) // long enough to exchange pings, but shorter than an election timeout
	w.elect(w.replicas[0])
	return w
}

// openWorld returns a world that has not run yet.
func openWorld(t *testing.T, nodes int, configure func(*Config)) *world {
	t.Helper()
	cryptotest.SetGlobalRandom(t, 1) // raft draws its election timeouts from crypto/rand
	w := &world{t: t, lose: func(packet) bool { return false }}
	c := DefaultConfig()
	c.Incarnation, c.Shards, c.Account, c.Region = 1, 1, "000000000000", "us-east-1"
	for i := range nodes {
		c.Peers = append(c.Peers, topology.NodeID(i+1))
	}
	for _, c.Node = range c.Peers {
		own := c
		configure(&own)
		w.open(own)
	}
	return w
}

// open adds the next node.
func (w *world) open(c Config) *Replica {
	w.t.Helper()
	s := nodeEnv{stubEnv{w.t}, w, c.Node}
	r, err := Open(c, Env{
		Clock: s, Network: s, Random: rand.NewChaCha8([32]byte{byte(c.Node)}), Host: s,
		Disk: disk.Disk{Log: openTestStore(w.t, pebbledisk.Log), State: openTestStore(w.t, pebbledisk.State)},
	})
	if err != nil {
		w.t.Fatal(err)
	}
	w.replicas = append(w.replicas, r)
	return r
}

// reconfigure restarts a node with a changed configuration.
func (w *world) reconfigure(id topology.NodeID, configure func(*Config)) *Replica {
	w.t.Helper()
	old := w.replicas[id-1]
	old.Save()
	c := old.cfg
	c.Incarnation++
	configure(&c)
	env := old.env
	env.Clocks = nil
	r, err := Open(c, env)
	if err != nil {
		w.t.Fatal(err)
	}
	w.replicas[id-1] = r
	return r
}

// elect makes a replica the leader. It must be able to reach a quorum.
func (w *world) elect(next *Replica) {
	w.t.Helper()
	w.campaign(next)
	w.run(2 * next.cfg.Tick)
	if !next.Status().Leading {
		w.t.Fatalf("node %d was not elected", next.cfg.Node)
	}
}

// campaign runs an election without advancing time.
func (w *world) campaign(next *Replica) {
	w.t.Helper()
	for _, r := range w.replicas {
		if err := r.raft.ForgetLeader(); err != nil { // a follower with a live leader ignores vote requests
			w.t.Fatal(err)
		}
	}
	if err := next.raft.Campaign(); err != nil {
		w.t.Fatal(err)
	}
	w.settle()
}

// round advances every replica and then delivers the frames in flight. It reports whether there were any.
func (w *world) round() bool {
	for _, r := range w.replicas {
		r.Advance()
	}
	packets := w.inFlight
	w.inFlight = nil
	for _, f := range packets {
		if int(f.to) <= len(w.replicas) && !w.lose(f) {
			w.replicas[f.to-1].Deliver(f.from, f.frame)
		}
	}
	return len(packets) > 0
}

// settle runs rounds until no frames are in flight, without advancing time.
func (w *world) settle() {
	w.t.Helper()
	for range 200 {
		if !w.round() {
			return
		}
	}
	w.t.Fatal("the replicas are still sending frames after 200 rounds")
}

// run advances time by d, rounded up to whole ticks, and settles after each tick.
func (w *world) run(d time.Duration) {
	w.t.Helper()
	tick := DefaultConfig().Tick
	for ; d > 0; d -= tick {
		w.now += tick
		w.settle()
	}
}

// isolate drops all frames from and to a node.
func (w *world) isolate(id topology.NodeID) {
	w.lose = func(p packet) bool { return p.from == id || p.to == id }
}

// hold delays the matching frames until release is called.
func (w *world) hold(match func(packet) bool) (release func()) {
	var held []packet
	w.lose = func(p packet) bool {
		if match(p) {
			held = append(held, p)
		}
		return match(p)
	}
	return func() { w.lose, w.inFlight = func(packet) bool { return false }, append(held, w.inFlight...) }
}

// leader returns the first replica that is serving as leader, and fails the test if there is none.
func (w *world) leader() *Replica {
	w.t.Helper()
	for _, r := range w.replicas {
		if r.Status().Leading {
			return r
		}
	}
	w.t.Fatal("no leader")
	return nil
}

// clientCall is a call and its outcome.
type clientCall struct {
	Call
	res   Result
	ended bool
}

func submit(r *Replica, req wire.Request) *clientCall {
	c := &clientCall{}
	c.Call = Call{Request: req, Done: func(res Result) { c.res, c.ended = res, true }}
	r.Submit(&c.Call)
	return c
}

// bodies returns the message bodies of a receive, or nil if it has not completed.
func (c *clientCall) bodies(t *testing.T) []string {
	t.Helper()
	if !c.ended {
		return nil
	}
	got := []string{}
	if c.res.Err != nil {
		t.Fatal(c.res.Err)
	}
	for _, m := range c.res.Response.(*wire.ReceiveMessageResponse).Messages {
		got = append(got, m.Body)
	}
	return got
}

// do submits requests to a replica concurrently, and fails the test unless all succeed without time advancing.
func (w *world) do(r *Replica, requests ...wire.Request) {
	w.t.Helper()
	var calls []*clientCall
	for _, req := range requests {
		calls = append(calls, submit(r, req))
	}
	w.settle()
	for _, c := range calls {
		if !c.ended || c.res.Err != nil {
			w.t.Fatalf("%s: ended %t, %v", c.Request.Action(), c.ended, c.res.Err)
		}
	}
}

func refTo(queue string) wire.QueueRef { return wire.QueueRef{Name: queue} }

func sendTo(queue, body string) *wire.SendMessageRequest {
	return &wire.SendMessageRequest{QueueRef: refTo(queue), NewMessage: wire.NewMessage{MessageBody: body}}
}

func longPoll(queue string) *wire.ReceiveMessageRequest {
	return &wire.ReceiveMessageRequest{QueueRef: refTo(queue), WaitTimeSeconds: wire.Int(20)}
}
