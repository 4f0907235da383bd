package replica

import (
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

var (
	usual = queue.Namespace{Account: "000000000000", Region: "us-east-1"} // the namespace that newWorld configures
	other = queue.Namespace{Account: "111111111111", Region: "eu-west-1"}
)

func inOther(c *Config) { c.Account, c.Region = other.Account, other.Region }

// agreeTime is enough for an election and for the announcements of all members.
const agreeTime = 3 * time.Second

func (w *world) wantNamespace(format codec.Format, want queue.Namespace) {
	w.t.Helper()
	for _, r := range w.replicas {
		if s := r.Status(); s.Format != format || s.Namespace != want {
			w.t.Errorf("node %d has format %d and %+v, want %d and %+v", r.cfg.Node, s.Format, s.Namespace, format, want)
		}
	}
}

func (w *world) wantWarnings(want ...string) {
	w.t.Helper()
	if !slices.Equal(w.warnings, want) {
		w.t.Errorf("the warnings are %q, want %q", w.warnings, want)
	}
}

// withMisconfiguredNode returns a shard in the usual namespace whose node 1 was restarted with the other one.
func withMisconfiguredNode(t *testing.T) (*world, *Replica) {
	w := newWorld(t, 3)
	w.run(agreeTime)
	misconfigured := w.reconfigure(1, inOther)
	w.run(agreeTime)
	return w, misconfigured
}

func createWithDeadLetters(name, targetARN string) *wire.CreateQueueRequest {
	policy := `{"deadLetterTargetArn":"` + targetARN + `","maxReceiveCount":1}`
	return &wire.CreateQueueRequest{QueueName: name, Attributes: wire.Pairs{{Name: wire.AttrRedrivePolicy, Value: policy}}}
}

func TestNamespaceMismatchHasNoEffect(t *testing.T) {
	for _, leader := range []topology.NodeID{1, 2} {
		w, misconfigured := withMisconfiguredNode(t)
		if w.leader().cfg.Node != leader {
			w.leader().transferLeadershipTo(leader)
			w.settle()
		}
		allow := `{"redrivePermission":"byQueue","sourceQueueArns":["` + usual.ARN("jobs") + `"]}`
		receive := func(name string) *wire.ReceiveMessageRequest {
			return &wire.ReceiveMessageRequest{QueueRef: refTo(name), VisibilityTimeout: wire.Int(0)}
		}
		for _, req := range []wire.Request{
			&wire.CreateQueueRequest{QueueName: "dead", Attributes: wire.Pairs{{Name: wire.AttrRedriveAllowPolicy, Value: allow}}},
			createWithDeadLetters("jobs", usual.ARN("dead")),
			&wire.AddPermissionRequest{QueueRef: refTo("jobs"), Label: "l", AWSAccountIDs: wire.Names{"222222222222"}, Actions: wire.Names{"*"}},
			sendTo("jobs", "poison"), receive("jobs"), receive("jobs"),
		} {
			w.do(misconfigured, req)
		}
		got := submit(misconfigured, receive("dead"))
		if w.settle(); len(got.bodies(t)) != 1 || w.leader().cfg.Node != leader {
			t.Fatalf("node %d leads, want %d; the dead-letter queue has %q", w.leader().cfg.Node, leader, got.bodies(t))
		}
		attributes := got.res.Response.(*wire.ReceiveMessageResponse).Messages[0].Attributes
		source, _ := attributes.Get("DeadLetterQueueSourceArn")
		if sender, _ := attributes.Get("SenderId"); source != usual.ARN("jobs") || sender != usual.Account {
			t.Errorf("leader %d: the message is from %s, sent by %s", leader, source, sender)
		}
		w.run(agreeTime)
		want, _ := w.replicas[1].StateHash()
		if hash, err := misconfigured.StateHash(); hash != want || err != nil {
			t.Errorf("leader %d: the replicas have diverged: %x and %x, %v", leader, hash, want, err)
		}
		w.wantNamespace(codec.NewestFormat, usual)
	}
}

func TestNamespaceMismatchWarnsOnce(t *testing.T) {
	w, _ := withMisconfiguredNode(t)
	w.wantWarnings("node 1: this node runs with --account 111111111111 --region eu-west-1, " +
		"but the shard uses --account 000000000000 --region us-east-1: use the same settings on all nodes")
}

// A queue that names itself is the one valid redrive policy whose target does not exist yet.
func TestNamespaceMismatchOnNonMember(t *testing.T) {
	w := newWorld(t, 3)
	w.run(agreeTime)
	c := w.replicas[0].cfg
	c.Node, c.Join = 4, true
	inOther(&c)
	outside := w.open(c)
	valid, invalid := submit(outside, createWithDeadLetters("a", usual.ARN("a"))), submit(outside, createWithDeadLetters("b", other.ARN("b")))
	w.run(agreeTime)
	if valid.res.Response == nil || invalid.res.Err == nil || !strings.Contains(invalid.res.Err.Text, usual.ARN("b")) {
		t.Errorf("the shard's ARN got %+v, the node's %+v", valid.res, invalid.res)
	}
}

func TestNamespaceChangesWhenAllAgree(t *testing.T) {
	w := newWorld(t, 3)
	w.run(10 * time.Second) // the shard quiesces
	for id := range topology.NodeID(3) {
		w.wantNamespace(codec.NewestFormat, usual)
		w.reconfigure(id+1, inOther)
		w.run(10 * time.Second)
	}
	w.wantNamespace(codec.NewestFormat, other)
}

func TestNamespaceChangeWaitsForDownMember(t *testing.T) {
	w := newWorld(t, 3)
	w.run(agreeTime)
	w.isolate(3)
	w.reconfigure(1, inOther)
	w.reconfigure(2, inOther)
	w.run(2 * agreeTime)
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	w.wantNamespace(codec.NewestFormat, usual)
}

func TestNamespaceChangeOnSingleNode(t *testing.T) {
	w := newWorld(t, 1)
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	w.wantNamespace(codec.NewestFormat, usual)
	got := submit(w.reconfigure(1, inOther), &wire.GetQueueAttributesRequest{QueueRef: refTo("q")})
	w.settle()
	if arn, _ := got.res.Response.(*wire.GetQueueAttributesResponse).Attributes.Get(wire.AttrQueueARN); arn != other.ARN("q") {
		t.Errorf("the queue has the ARN %s", arn)
	}
	w.wantWarnings("node 1: changing from --account 000000000000 --region us-east-1 to --account 111111111111 --region eu-west-1, " +
		"which all replicas now run with: update the policies that contain ARNs")
}

func TestNamespaceIsInheritedFromParent(t *testing.T) {
	parent, _ := withMisconfiguredNode(t)
	child := openWorld(t, 3, func(c *Config) {
		if c.Shard = 3; c.Node == 1 { // node 1 is the preferred leader
			inOther(c)
		}
	})
	divert := func(kind frameKind, to *world) func(packet) bool {
		return func(f packet) bool {
			is := frameKind(f.frame[1]) == kind
			if is && to != nil {
				to.replicas[f.to-1].Deliver(f.from, f.frame)
			}
			return is
		}
	}
	child.lose = divert(frameCrossCall, nil)
	child.run(3 * DefaultConfig().Tick)
	child.campaign(child.replicas[0])
	child.run(agreeTime)
	child.wantNamespace(codec.Format1, queue.Namespace{}) // in format 1, no queue can move in

	child.lose, parent.lose = divert(frameCrossCall, parent), divert(frameCrossReply, child)
	c := DefaultConfig()
	for range 2 * c.CallTimeout / c.Tick {
		child.run(c.Tick)
		parent.run(c.Tick)
	}
	child.wantNamespace(codec.NewestFormat, usual)
}

// FuzzAnnouncement checks that arbitrary additional fields in a raft message decode to a valid format and a namespace that round-trips.
func FuzzAnnouncement(f *testing.F) {
	f.Add(announcementFields())
	f.Fuzz(func(t *testing.T, fields []byte) {
		read := func(fields []byte) (codec.Format, queue.Namespace) {
			m := &raftpb.Message{}
			m.ProtoReflect().SetUnknown(fields)
			return announcedFormat(m), announcedNamespace(m)
		}
		format, n := read(fields)
		if _, again := read(appendNamespaceField(nil, n)); again != n || format < codec.Format1 || format > codec.NextFormat {
			t.Errorf("%x decodes to format %d and %+v, which round-trips to %+v", fields, format, n, again)
		}
	})
}

func announcementFields() []byte {
	return appendNamespaceField(appendVarintField(nil, formatField, 4), other)
}

func TestFailedNamespaceQueryFailsItsCall(t *testing.T) {
	w := newWorld(t, 3)
	w.run(agreeTime)
	r := w.replicas[1]
	c := submit(r, createWithDeadLetters("a", usual.ARN("a")))
	r.Advance()
	for _, code := range []wire.Code{wire.QueueDoesNotExist, wire.ServiceUnavailable} { // for the target, and then the namespace
		r.service.receiveCrossReply(replyFrame{r.boot, r.service.shardCalls.id, Result{Err: wire.Errorf(code, "It failed.")}})
	}
	if c.res.Err == nil || c.res.Err.Code != wire.ServiceUnavailable {
		t.Errorf("got %+v, want ServiceUnavailable", c.res)
	}
}
