package world

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/follow"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// Some scenarios need days of true time, or replicas that fail separately. They run bare replicas on a timeline of their own, outside the
// run's cluster and its history.

const (
	day = 24 * time.Hour
	// defaultRetention is the retention period of the scenario's queue.
	defaultRetention = 4 * day
)

// timeline is a set of replicas with their own true time. Their frames and writes take no time.
type timeline struct {
	log      *follow.Log // may be nil
	random   engine.Random
	now      time.Duration   // true time
	wrong    time.Duration   // the error of the quorum's clocks
	quorum   topology.NodeID // the nodes up to this one are a quorum of the voters
	cutOff   bool            // the quorum reaches no other node
	nodes    []*timelineNode
	inFlight []func()
	sentAt   []time.Duration
	story    string

	isBesideOlder bool // to each node, the others seem to run a release that cannot upgrade the shard
	servedAlone   bool // the quorum has served by its own clocks, so queue time may stay wrong
	loggedExpiry  bool
	snapshots     int // how many were begun
}

// timelineNode is the environment of a replica.
type timelineNode struct {
	timeline *timeline
	config   replica.Config
	disk     disk.Disk
	replica  *replica.Replica
	muted    bool // its frames are lost
}

// violateIf ends the run if something is wrong. The text of the violation ends with the story.
func (t *timeline) violateIf(isWrong bool, g model.Guarantee, format string, args ...any) {
	if isWrong {
		engine.Violate(g, "", format+": %s", append(args, t.story)...)
	}
}

// checkRetention checks that the messages last for their retention period, and at most late beyond it.
func (t *timeline) checkRetention(late time.Duration) {
	for range 8 {
		t.checkKept()
		t.now += t.random.Duration(0, day)
	}
	t.now += defaultRetention + late
	t.violateIf(t.count() > 0, model.MonotonicTime, "messages never expire")
}

func newTimeline(log *follow.Log, r engine.Random, nodes, voters int, format codec.Format) *timeline {
	t := openTimeline(log, r, nodes, voters, format)
	t.awaitLeader()
	t.run(2 * time.Second) // the format upgrade
	return t
}

func emptyTimeline(log *follow.Log, r engine.Random, voters int) *timeline {
	t := &timeline{log: log, random: r, now: time.Second, quorum: topology.NodeID(voters/2 + 1)}
	log.Attach(func() time.Duration { return t.now }, nil)
	return t
}

func openTimeline(log *follow.Log, r engine.Random, nodes, voters int, format codec.Format) *timeline {
	t := emptyTimeline(log, r, voters)
	ids := []topology.NodeID{1, 2, 3, 4, 5}[:nodes]
	for _, id := range ids {
		c := timelineConfig(2, ids[:voters]...)
		c.Node = id
		c.Join = int(id) > voters
		c.Format = format
		c.KnownNodes = func() []topology.NodeID { return ids }
		c.ExpectedNodes = c.KnownNodes
		c.MajorityIsUpgraded = func() bool { return !t.isBesideOlder }
		c.ClusterFormat = t.clusterFormat
		t.addNode(c)
	}
	return t
}

// timelineConfig returns the configuration of the first voter of shard 0.
func timelineConfig(shards int, voters ...topology.NodeID) replica.Config {
	c := replica.DefaultConfig()
	c.Node = voters[0]
	c.Shards = shards
	c.Peers = voters
	c.Account, c.Region = account, region
	return c
}

// newTimelineWithMessage returns a timeline whose queue has one message.
func newTimelineWithMessage(log *follow.Log, r engine.Random, nodes, voters int, format codec.Format) *timeline {
	t := newTimeline(log, r, nodes, voters, format)
	t.call(&wire.CreateQueueRequest{QueueName: "q"})
	t.send()
	return t
}

func (t *timeline) addNode(c replica.Config) {
	n := &timelineNode{timeline: t, config: c, disk: memdisk.Open(func(done func()) { t.inFlight = append(t.inFlight, done) })}
	t.nodes = append(t.nodes, n)
	n.start()
}

// addShard opens a second shard on every node, and returns its replicas.
func (t *timeline) addShard(shard topology.ShardID, voters ...topology.NodeID) []*timelineNode {
	for _, n := range t.nodes {
		c := n.config
		c.Shard = shard
		c.Peers = voters
		c.Join = !slices.Contains(voters, c.Node)
		t.addNode(c)
	}
	return t.nodes[len(t.nodes)/2:]
}

func (t *timeline) awaitLeader() {
	leads := func(n *timelineNode) bool { return n.config.Shard == 0 && n.replica.Status().Leading }
	for end := t.now + recoveryTime; t.now < end && !slices.ContainsFunc(t.nodes, leads); {
		t.run(time.Second)
	}
}

func (t *timeline) run(d time.Duration) {
	for end := t.now + d; t.now < end; t.now += t.nodes[0].config.Tick {
		t.settle()
	}
}

// settle does all work that is due now.
func (t *timeline) settle() {
	for busy := true; busy; busy = len(t.inFlight) > 0 {
		events := t.inFlight
		t.inFlight = nil
		for _, event := range events {
			event()
		}
		for _, n := range t.nodes {
			n.replica.Advance()
		}
	}
}

func (t *timeline) call(req wire.Request) replica.Result { return t.nodes[0].call(req) }

func (n *timelineNode) submit(req wire.Request, done func(replica.Result)) {
	n.printf("request: %s", inspect.Call(req, nil, nil))
	n.replica.Submit(&replica.Call{Request: req, Done: func(r replica.Result) {
		n.printf("response: %s", inspect.Result(r.Response, r.Err))
		done(r)
	}})
}

func (n *timelineNode) printf(format string, args ...any) {
	n.timeline.log.Printf(n.config.Node, "shard %d: %s", n.config.Shard, fmt.Sprintf(format, args...))
}

func (n *timelineNode) call(req wire.Request) (result replica.Result) {
	t := n.timeline
	n.submit(req, func(r replica.Result) { result = r })
	t.run(2 * time.Second)
	t.violateIf(result.Response == nil, model.Live, "%s is not served (%v)", req.Action(), result.Err)
	return result
}

func (t *timeline) send() {
	t.sentAt = append(t.sentAt, t.now)
	at := t.call(sendRequest("q", "m")).At
	t.servedAlone = t.servedAlone || t.cutOff || len(t.nodes) == 1
	off := time.Duration(at.Time-Epoch)*time.Millisecond - t.now
	t.violateIf(!t.servedAlone && abs(off) > 3*time.Second, model.OneBadNode, "queue time is off by %v, although most clocks are right", off)
}

func (t *timeline) count() int { return t.nodes[0].count("q") }

func (n *timelineNode) count(queue string) int {
	resp := n.call(&wire.GetQueueAttributesRequest{QueueRef: wire.QueueRef{Name: queue}}).Response
	return int(inspect.Number(resp.(*wire.GetQueueAttributesResponse).Attributes, wire.AttrMessages))
}

// checkKept counts the messages, which expire in the order of their sends. Clock errors below a minute are not compensated.
func (t *timeline) checkKept() {
	if lost := len(t.sentAt) - t.count(); lost > 0 {
		age := t.now - t.sentAt[lost-1]
		t.violateIf(age < defaultRetention-time.Minute, model.Durable, "a message expired within %v of its send", age)
	}
}

// checkHeld checks that --hold-expiry has kept a message.
func (t *timeline) checkHeld() {
	t.violateIf(t.count() == 0, model.Durable, "a message expired during the hold")
}

func (n *timelineNode) start() {
	const cleanStopPercent = 50
	if n.replica != nil && n.timeline.random.Chance(cleanStopPercent) {
		n.replica.Close()
	}
	n.config.Incarnation++
	n.printf("starts, with a clock that reads %v", time.Duration(n.Now()-Epoch)*time.Millisecond)
	var err error
	random := engine.NewByteStream(n.config.Incarnation, "sole voter")
	if n.replica, err = replica.Open(n.config, replica.Env{Clock: n, Network: n, Host: n, Disk: n.disk, Random: random}); err != nil {
		n.Fail(0, err)
	}
}

func (n *timelineNode) Now() wire.Time {
	if n.config.Node > n.timeline.quorum {
		return Epoch + wire.Time(n.timeline.now.Milliseconds())
	}
	return Epoch + wire.Time((n.timeline.now + n.timeline.wrong).Milliseconds())
}

func (n *timelineNode) Send(to topology.NodeID, shard topology.ShardID, frame []byte) {
	if n.timeline.isBesideOlder {
		frame = announceOlder(frame)
	}
	if t := n.timeline; !n.muted && (!t.cutOff || (to > t.quorum) == (n.config.Node > t.quorum)) {
		i := slices.IndexFunc(t.nodes, func(m *timelineNode) bool { return m.config.Node == to && m.config.Shard == shard })
		t.inFlight = append(t.inFlight, func() { t.nodes[i].replica.Deliver(n.config.Node, frame) })
	}
}

func (n *timelineNode) Fail(_ topology.ShardID, err error) {
	engine.Violate(model.NoSilentCorruption, "", "a replica failed with %q: %s", err, n.timeline.story)
}

func (n *timelineNode) Logf(_ topology.ShardID, format string, args ...any) {
	n.printf(format, args...)
	n.timeline.loggedExpiry = n.timeline.loggedExpiry || strings.HasPrefix(format, "deleted messages at the end of their retention period")
}

func (n *timelineNode) Probe(name string) {
	if replica.Probe(name) == replica.ProbeSnapshotSent {
		n.timeline.snapshots++
	}
}

func (n *timelineNode) Elapsed() time.Duration                { return n.timeline.now }
func (*timelineNode) WakeAt(time.Duration)                    {}
func (*timelineNode) Warnf(topology.ShardID, string, ...any)  {}
func (*timelineNode) Debugf(topology.ShardID, string, ...any) {}

// newServerWithLead returns a single-node server with one shard, whose clock has been ahead.
func newServerWithLead(log *follow.Log, r engine.Random, lead time.Duration) *timeline {
	t := emptyTimeline(log, r, 1)
	t.wrong = lead
	t.story = fmt.Sprintf("a server whose clock was %v ahead", lead)

	t.addNode(timelineConfig(1, 1))
	t.awaitLeader()
	t.call(&wire.CreateQueueRequest{QueueName: "early"})
	t.wrong = 0
	t.run(2 * time.Second)
	return t
}

func (t *timeline) restartAll() {
	for _, n := range t.nodes {
		n.start()
	}
	t.awaitLeader()
}
