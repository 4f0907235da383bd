package world

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// A sole voter that reads no other clock must follow its own, so its timeouts say nothing about true time, and the history's checks do not
// apply. Its messages must still last for their retention period. Showing that takes days, so this trial runs replicas on a timeline of
// their own: a single-node server, or a sole voter whose two peers are reachable or not.
//
// Blind spots: the trial has one queue and no other faults.

const (
	day = 24 * time.Hour
	// defaultRetention is the retention period of the trial's queue.
	defaultRetention = 4 * day
	// ntpDelay is the longest time for which the manual lets the only clock be ahead.
	ntpDelay = 9 * time.Minute
)

type clockTrial struct {
	random   engine.Random
	now      time.Duration   // true time
	wrong    time.Duration   // the error of the quorum's clocks
	quorum   topology.NodeID // the nodes up to this one are a quorum of the voters
	cutOff   bool            // the quorum reaches no other node
	nodes    []*trialNode
	inFlight []func()
	sentAt   []time.Duration
	story    string

	isBesideOlder bool // to each node, the others seem to run a release that cannot upgrade the shard
	servedAlone   bool // the quorum has served by its own clocks, so queue time may stay wrong
	loggedExpiry  bool
	snapshots     int // how many were begun
}

// trialNode is the environment of a replica.
type trialNode struct {
	trial   *clockTrial
	config  replica.Config
	disk    disk.Disk
	replica *replica.Replica
	muted   bool // its frames are lost
}

func soleVoterPhase(w *World) {
	const (
		upgradePercent             = 50
		restartAtCorrectionPercent = 30
		restartLaterPercent        = 50
		wrongAgainPercent          = 50
	)

	r := engine.NewRandom(w.plan.environment(), "sole voter")
	if !w.plan.trials {
		return
	}

	nodes := oneOf(r, 1, 1, 3)
	format := codec.NewestFormat
	wrong := oneOf[time.Duration](r, -1, 1) * r.Duration(time.Hour, maxWrongClock)
	downtime := oneOf(r, 0, time.Second, day, 5*day)
	if nodes == 1 && downtime > 0 && r.Chance(upgradePercent) { // the start with the wrong clock is also an upgrade
		format = codec.ServedFormat
	}

	t := newClockTrial(r, nodes, 1, format)
	t.call(&wire.CreateQueueRequest{QueueName: "q"})
	t.checkRetryAfterRestart()
	t.now += oneOf(r, 0, day, 5*day)
	t.send()

	t.wrong = wrong
	t.cutOff = r.Chance(30)
	t.story = fmt.Sprintf("a sole voter (nodes: %d, cut off: %t) had its clock off by %v, after a downtime of %v", len(t.nodes), t.cutOff,
		wrong, downtime)

	t.now += downtime
	if downtime > 0 {
		t.nodes[0].config.Format = codec.NewestFormat
		t.nodes[0].start()
	}
	t.send()
	t.now += r.Duration(0, ntpDelay)
	t.send()

	t.wrong = 0
	if wrong > 0 && r.Chance(restartAtCorrectionPercent) { // with a clock that was behind, this would look like a downtime
		t.nodes[0].start()
	}
	t.run(time.Second)

	if r.Chance(restartLaterPercent) {
		t.nodes[0].start()
	}
	t.cutOff = false
	if wrong > 0 && r.Chance(wrongAgainPercent) {
		t.bootWrongAgain(wrong)
	}

	t.checkRetention(max(0, wrong))
}

// bootWrongAgain is the next boot of a machine whose hardware clock is always ahead.
func (t *clockTrial) bootWrongAgain(wrong time.Duration) {
	t.story += ", and again at a later boot"
	t.run(time.Second)
	t.now += time.Hour
	t.send()
	t.wrong = wrong
	t.nodes[0].start()
	t.checkKept()
	t.wrong = 0
}

// checkRetention checks that the messages last for their retention period, and at most late beyond it.
func (t *clockTrial) checkRetention(late time.Duration) {
	for range 8 {
		t.checkKept()
		t.now += t.random.Duration(0, day)
	}
	t.now += defaultRetention + late
	if t.count() > 0 {
		engine.Violate(model.MonotonicTime, "", "messages never expire: %s", t.story)
	}
}

func newClockTrial(r engine.Random, nodes, voters int, format codec.Format) *clockTrial {
	t := openClockTrial(r, nodes, voters, format)
	t.awaitLeader()
	t.run(2 * time.Second) // the format upgrade
	return t
}

func openClockTrial(r engine.Random, nodes, voters int, format codec.Format) *clockTrial {
	t := &clockTrial{random: r, now: time.Second, quorum: topology.NodeID(voters/2 + 1)}
	ids := []topology.NodeID{1, 2, 3, 4, 5}[:nodes]
	for _, id := range ids {
		c := replica.DefaultConfig()
		c.Node = id
		c.Shards = 2
		c.Peers = ids[:voters]
		c.Join = int(id) > voters
		c.Account, c.Region = account, region
		c.Format = format
		c.KnownNodes = func() []topology.NodeID { return ids }
		c.ExpectedNodes = c.KnownNodes
		c.MajorityIsUpgraded = func() bool { return !t.isBesideOlder }
		c.ClusterFormat = t.clusterFormat
		t.addNode(c)
	}
	return t
}

func (t *clockTrial) addNode(c replica.Config) {
	n := &trialNode{trial: t, config: c, disk: memdisk.Open(func(done func()) { t.inFlight = append(t.inFlight, done) })}
	t.nodes = append(t.nodes, n)
	n.start()
}

// addShard opens a second shard on every node, and returns its replicas.
func (t *clockTrial) addShard(shard topology.ShardID, voters ...topology.NodeID) []*trialNode {
	for _, n := range t.nodes {
		c := n.config
		c.Shard = shard
		c.Peers = voters
		c.Join = !slices.Contains(voters, c.Node)
		t.addNode(c)
	}
	return t.nodes[len(t.nodes)/2:]
}

func (t *clockTrial) awaitLeader() {
	leads := func(n *trialNode) bool { return n.config.Shard == 0 && n.replica.Status().Leading }
	for end := t.now + recoveryTime; t.now < end && !slices.ContainsFunc(t.nodes, leads); {
		t.run(time.Second)
	}
}

func (t *clockTrial) run(d time.Duration) {
	for end := t.now + d; t.now < end; t.now += t.nodes[0].config.Tick {
		t.settle()
	}
}

// settle does all work that is due now.
func (t *clockTrial) settle() {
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

func (t *clockTrial) call(req wire.Request) replica.Result { return t.nodes[0].call(req) }

func (n *trialNode) call(req wire.Request) (result replica.Result) {
	t := n.trial
	n.replica.Submit(&replica.Call{Request: req, Done: func(r replica.Result) { result = r }})
	t.run(2 * time.Second)
	if result.Response == nil {
		engine.Violate(model.Live, "", "%s is not served (%v): %s", req.Action(), result.Err, t.story)
	}
	return result
}

func (t *clockTrial) send() {
	t.sentAt = append(t.sentAt, t.now)
	at := t.call(trialSend()).At
	t.servedAlone = t.servedAlone || t.cutOff || len(t.nodes) == 1
	if off := time.Duration(at.Time-Epoch)*time.Millisecond - t.now; !t.servedAlone && abs(off) > 3*time.Second {
		engine.Violate(model.OneBadNode, "", "queue time is off by %v, although most clocks are right: %s", off, t.story)
	}
}

// checkRetryAfterRestart sends the first message. In a cluster, a retry seldom reaches a leader that has restarted since its send.
func (t *clockTrial) checkRetryAfterRestart() {
	t.sentAt = append(t.sentAt, t.now)
	for number := range uint8(3) {
		send := trialSend()
		send.By().Attempt = wire.Attempt{Call: 1, Number: number + 1}
		t.call(send)
		t.nodes[0].replica.Close()
		t.nodes[0].replica = nil
		t.nodes[0].start()
	}
	if n := t.count(); n != 1 {
		engine.Violate(model.AtMostOnce, "", "a send that was retried after graceful restarts was stored %d times", n)
	}
}

func trialSend() wire.Request {
	return &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: "q"}, NewMessage: wire.NewMessage{MessageBody: "m"}}
}

func (t *clockTrial) count() int { return t.nodes[0].count("q") }

func (n *trialNode) count(queue string) int {
	resp := n.call(&wire.GetQueueAttributesRequest{QueueRef: wire.QueueRef{Name: queue}}).Response
	text, _ := resp.(*wire.GetQueueAttributesResponse).Attributes.Get(wire.AttrMessages)
	count, _ := strconv.Atoi(text)
	return count
}

// checkKept counts the messages, which expire in the order of their sends. Clock errors below a minute are not compensated.
func (t *clockTrial) checkKept() {
	if lost := len(t.sentAt) - t.count(); lost > 0 && t.now-t.sentAt[lost-1] < defaultRetention-time.Minute {
		engine.Violate(model.Durable, "", "a message expired within %v of its send: %s", t.now-t.sentAt[lost-1], t.story)
	}
}

func (n *trialNode) start() {
	const cleanStopPercent = 50
	if n.replica != nil && n.trial.random.Chance(cleanStopPercent) {
		n.replica.Close()
	}
	n.config.Incarnation++
	var err error
	random := engine.NewByteStream(n.config.Incarnation, "sole voter")
	if n.replica, err = replica.Open(n.config, replica.Env{Clock: n, Network: n, Host: n, Disk: n.disk, Random: random}); err != nil {
		n.Fail(0, err)
	}
}

func (n *trialNode) Now() wire.Time {
	if n.config.Node > n.trial.quorum {
		return Epoch + wire.Time(n.trial.now.Milliseconds())
	}
	return Epoch + wire.Time((n.trial.now + n.trial.wrong).Milliseconds())
}

func (n *trialNode) Send(to topology.NodeID, shard topology.ShardID, frame []byte) {
	if n.trial.isBesideOlder {
		frame = announceOlder(frame)
	}
	if t := n.trial; !n.muted && (!t.cutOff || (to > t.quorum) == (n.config.Node > t.quorum)) {
		i := slices.IndexFunc(t.nodes, func(m *trialNode) bool { return m.config.Node == to && m.config.Shard == shard })
		t.inFlight = append(t.inFlight, func() { t.nodes[i].replica.Deliver(n.config.Node, frame) })
	}
}

func (n *trialNode) Fail(_ topology.ShardID, err error) {
	engine.Violate(model.NoSilentCorruption, "", "a replica failed with %q: %s", err, n.trial.story)
}

func (n *trialNode) Logf(_ topology.ShardID, format string, _ ...any) {
	n.trial.loggedExpiry = n.trial.loggedExpiry || strings.HasPrefix(format, "deleted messages at the end of their retention period")
}

func (n *trialNode) Probe(name string) {
	if replica.Probe(name) == replica.ProbeSnapshotSent {
		n.trial.snapshots++
	}
}

func (n *trialNode) Elapsed() time.Duration                { return n.trial.now }
func (*trialNode) WakeAt(time.Duration)                    {}
func (*trialNode) Warnf(topology.ShardID, string, ...any)  {}
func (*trialNode) Debugf(topology.ShardID, string, ...any) {}
