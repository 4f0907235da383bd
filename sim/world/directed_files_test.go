package world

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"sqsd/node/topology"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// TestDirectedFiles runs testdata/directed: directed tests, step by step. Each begins with
//
//	cluster nodes=N [shards=N] [replicas=N] [pending=BYTES] [due=N] QUEUE...     a name may end in @G: then the queue lives in shard G;
//	    pending is replica.Config.MaxPendingBytes; with replicas, a node that is down is replaced after 3 s
//
// and continues with lines under "do". Each line's output follows it; lines without output are omitted.
//
//	create QUEUE [Attribute=V]... [dlq=QUEUE:N]     set QUEUE Attribute=V... [dlq=QUEUE:N]     delete-queue QUEUE     purge QUEUE
//	send QUEUE BODY [group=G] [dedup=D] [delay=S]
//	receive QUEUE [max=N] [timeout=S] [wait=S] [attempt=ID]     prints bodies with receive counts
//	delete QUEUE BODY     change QUEUE BODY timeout=S           by the latest handle of the body
//	counts QUEUE                       visible, in flight, delayed
//	move QUEUE [to=QUEUE] [rate=N]     starts a move task
//	advance DURATION
//	crash NODE...     restart NODE...     pause NODE DURATION     NODE is n1, n2 ..., leader:QUEUE, or all
//	partition NODE...     isolates them from the others     heal
//	clock NODE DURATION                sets a wall clock off by so much
//	join NODE     remove NODE          an operator adds a node behind the first N or removes one, and is done
//	members QUEUE                      the voters of the queue's shard
//	LINE at=NODE                       a request goes to the first node that is up, or to this one
//	ask LINE                           sends a request without waiting; answers prints what came since, in order
//	leads QUEUE NODE                   whether the node leads the queue's shard
//	check                              heals, drains and checks the history: the end of every script
//
// A rejected call prints its error code; a call without a response prints "unknown".
func TestDirectedFiles(t *testing.T) {
	skipIfShort(t)
	datadriven.Walk(t, "testdata/directed", func(t *testing.T, path string) {
		var s *play
		checked := false
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			if d.Cmd == "cluster" {
				s = newPlay(t, d)
				return ""
			}
			checked = checked || strings.Contains(d.Input, "check")
			return s.run(t, d.Input)
		})
		if !checked {
			t.Error("the script does not end with check")
		}
	})
}

// play is a test cluster with the names that a script uses.
type play struct {
	*testCluster
	names   map[string]string // the real queue names, by their names in the script
	handles map[string]string // the latest receipt handles, by queue and body
	asked   []*operation      // the requests sent without waiting
}

func newPlay(t *testing.T, d *datadriven.TestData) *play {
	nodes, shards, pending, due, replicas := 1, 1, 1<<20, 4096, 0
	s := &play{names: map[string]string{}, handles: map[string]string{}}
	var queues []string
	for _, arg := range d.CmdArgs {
		switch arg.Key {
		case "nodes":
			nodes = mustNumber(t, arg.Vals[0])
		case "shards":
			shards = mustNumber(t, arg.Vals[0])
		case "replicas":
			replicas = mustNumber(t, arg.Vals[0])
		case "pending":
			pending = mustNumber(t, arg.Vals[0])
		case "due":
			due = mustNumber(t, arg.Vals[0])
		default:
			queues = append(queues, s.nameQueue(t, arg.Key, shards))
		}
	}
	plan := testClusterPlan(nodes, shards, pending, due, queues...)
	if replicas > 0 {
		plan.cluster.placement = placementPlan{replicas: replicas, replaceAfter: 3 * time.Second}
	}
	s.testCluster = startTestCluster(t, plan)
	return s
}

func (s *play) run(t *testing.T, lines string) string {
	var b strings.Builder
	for line := range strings.SplitSeq(lines, "\n") {
		if out := s.line(t, strings.Fields(line)); out != "" {
			fmt.Fprintf(&b, "%s\n", out)
		}
	}
	return b.String()
}

func (s *play) line(t *testing.T, words []string) string {
	verb, rest := words[0], words[1:]
	switch verb {
	case "advance":
		s.Until(s.Now()+mustDuration(t, rest[0]), nil)
	case "crash":
		for _, p := range s.nodes(t, rest) {
			p.crash("script")
		}
	case "restart":
		for _, p := range s.nodes(t, rest) {
			p.start()
		}
	case "pause":
		s.nodes(t, rest[:1])[0].pause(mustDuration(t, rest[1]))
	case "partition":
		s.partition(s.nodes(t, rest))
	case "heal":
		s.network.heal(func(int) bool { return true })
	case "clock":
		s.nodes(t, rest[:1])[0].hardware.setSkew(mustDuration(t, rest[1]))
	case "join", "remove":
		s.change(t, verb, topology.NodeID(mustNumber(t, strings.TrimPrefix(rest[0], "n"))))
	case "members":
		return listText(s.voters(s.shardOf(rest[0])), nodeText)
	case "leads":
		p := s.nodes(t, rest[1:])[0]
		return strconv.FormatBool(p.leads(int(s.shardOf(rest[0]))))
	case "ask":
		s.asked = append(s.asked, s.send(t, rest))
	case "answers":
		return s.answers()
	case "check":
		if v := s.finish(); v != nil {
			return v.Error()
		}
		return "ok"
	default:
		op := s.send(t, words)
		s.Until(s.Now()+recoveryTime, func() bool { return op.ended })
		return s.show(op)
	}
	return ""
}

// send sends the request that words describe, to the node that they name.
func (s *play) send(t *testing.T, words []string) *operation {
	for _, w := range words {
		if at, ok := strings.CutPrefix(w, "at="); ok {
			return s.askAt(int(s.nodes(t, []string{at})[0].id)-1, s.request(t, words))
		}
	}
	return s.ask(s.request(t, words))
}

func (s *play) shardOf(queue string) topology.ShardID {
	return topology.ShardOf(s.names[queue], s.plan.cluster.shards)
}

// nodes returns the processes that words name.
func (s *play) nodes(t *testing.T, words []string) (all []*process) {
	for _, w := range words {
		queue, leader := strings.CutPrefix(w, "leader:")
		switch {
		case w == "all":
			all = append(all, s.processes...)
		case leader:
			all = append(all, s.processes[s.seen.Leaders.Latest[s.shardOf(queue)]-1])
		default:
			all = append(all, s.processes[mustNumber(t, strings.TrimPrefix(w, "n"))-1])
		}
	}
	return all
}

// change has the operator add or remove a node, and waits for completion.
func (s *play) change(t *testing.T, verb string, id topology.NodeID) {
	t.Helper()
	what := memberTask{add: id}
	if verb == "remove" {
		what = memberTask{remove: id}
	}
	s.operator.begin(what)
	if !s.Until(s.Now()+catchingUp, s.operator.isIdle) {
		t.Fatalf("%s n%d: not done", verb, id)
	}
}

// partition isolates nodes from the others.
func (s *play) partition(some []*process) {
	inside := func(i int) bool { return slices.Contains(some, s.processes[i]) }
	s.network.partition(func(from, to int) bool { return inside(from) != inside(to) })
}

// answers formats the state of the requests that were sent without waiting, in request order.
func (s *play) answers() string {
	var all []string
	for _, op := range s.asked {
		out := "waiting"
		if op.ended {
			out = cmp.Or(s.show(op), "ok")
		}
		all = append(all, out)
	}
	s.asked = slices.DeleteFunc(s.asked, func(op *operation) bool { return op.ended })
	return strings.Join(all, "\n")
}

// show formats a call's result, and remembers its receipt handles.
func (s *play) show(op *operation) string {
	switch {
	case op.Unknown:
		return "unknown"
	case op.Err != nil:
		return op.Err.Code.Query()
	}
	switch r := op.Response.(type) {
	case *wire.ReceiveMessageResponse:
		queue := op.Request.Resource().Name
		bodies := []string{}
		for _, m := range r.Messages {
			s.handles[queue+" "+m.Body] = m.ReceiptHandle
			bodies = append(bodies, m.Body+"#"+inspect.Attribute(m.Attributes, "ApproximateReceiveCount"))
		}
		return cmp.Or(strings.Join(bodies, " "), "nothing")
	case *wire.GetQueueAttributesResponse:
		return fmt.Sprintf("visible %s, in flight %s, delayed %s", inspect.Attribute(r.Attributes, wire.AttrMessages),
			inspect.Attribute(r.Attributes, wire.AttrMessagesNotVisible), inspect.Attribute(r.Attributes, wire.AttrMessagesDelayed))
	}
	return ""
}
