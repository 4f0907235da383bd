package replica

import (
	"net/netip"
	"reflect"
	"testing"
	"time"

	"sqsd/wire"
)

// guest is a caller whose requests are authorized against queue policies.
var guest = wire.Access{Principal: "arn:aws:iam::000000000000:user/guest", Address: netip.MustParseAddr("203.0.113.7"), Secure: true}

// asGuest sets guest as the caller of a request.
func asGuest[R wire.Request](req R) R {
	by := guest
	req.By().Access = &by
	return req
}

// setAuthorizer sets the authorizer of all replicas.
func (w *world) setAuthorizer(by func(req wire.Request, policy string) *wire.Error) {
	for _, r := range w.replicas {
		r.cfg.Authorize = by
	}
}

// denyIfPolicySet is an authorizer that denies access to every queue that has a policy.
func denyIfPolicySet(_ wire.Request, policy string) *wire.Error {
	if policy == "" {
		return nil
	}
	return wire.Errorf(wire.AccessDenied, "%s", policy)
}

func setPolicy(queue, text string) *wire.SetQueueAttributesRequest {
	return &wire.SetQueueAttributesRequest{QueueRef: refTo(queue), Attributes: wire.Pairs{{Name: wire.AttrPolicy, Value: text}}}
}

// requestOf returns a request for the given action on the queue "dead".
func requestOf(t *testing.T, action string) wire.Request {
	t.Helper()
	req, known := wire.NewRequest(action)
	if !known {
		t.Fatalf("unknown action %s", action)
	}
	const arn = "arn:aws:sqs:us-east-1:000000000000:dead"
	switch req := req.(type) {
	case wire.QueueRequest:
		req.Ref().Name = "dead"
	case *wire.CreateQueueRequest:
		req.QueueName = "dead"
	case *wire.GetQueueURLRequest:
		req.QueueName = "dead"
	case *wire.StartMessageMoveTaskRequest:
		req.Source, req.SourceARN = "dead", arn
	case *wire.CancelMessageMoveTaskRequest:
		req.Source, req.Task.SourceARN = "dead", arn
	case *wire.ListMessageMoveTasksRequest:
		req.Source, req.SourceARN = "dead", arn
	}
	return req
}

func TestAuthorizeEveryAction(t *testing.T) {
	w := newWorld(t, 3)
	redrive := `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:dead","maxReceiveCount":1}`
	w.do(w.replicas[0], &wire.CreateQueueRequest{QueueName: "dead"})
	w.do(w.replicas[0], &wire.CreateQueueRequest{QueueName: "jobs", Attributes: wire.Pairs{{Name: wire.AttrRedrivePolicy, Value: redrive}}},
		sendTo("dead", "a"), setPolicy("dead", "no"))
	var asked []wire.Request
	w.setAuthorizer(func(req wire.Request, policy string) *wire.Error {
		asked = append(asked, req)
		return denyIfPolicySet(req, policy)
	})
	before, err := w.leader().StateHash()
	if err != nil {
		t.Fatal(err)
	}
	for _, action := range append(wire.Actions(), "Peek") {
		if action == "ListQueues" || action == "ListDeadLetterSourceQueues" { // these span all shards, so the receiving node authorizes them
			continue
		}
		for _, r := range w.replicas[:2] { // the leader, and a node that forwards the call to it
			asked = nil
			c := submit(r, asGuest(requestOf(t, action)))
			w.settle()
			if !c.ended || c.res.Err == nil || c.res.Err.Code != wire.AccessDenied {
				t.Errorf("%s at node %d: ended %t with %v", action, r.cfg.Node, c.ended, c.res.Err)
			}
			if len(asked) == 0 || asked[0].Action() != action || !reflect.DeepEqual(asked[0].By().Access, &guest) {
				t.Errorf("%s at node %d: the authorizer saw %+v, want this action by the guest", action, r.cfg.Node, asked)
			}
		}
	}
	if after, err := w.leader().StateHash(); err != nil || after != before {
		t.Errorf("denied calls have changed the state: %v", err)
	}
}

func TestPolicyAppliesToWaitingPolls(t *testing.T) {
	w := newWorld(t, 3)
	w.setAuthorizer(denyIfPolicySet)
	w.do(w.replicas[0], &wire.CreateQueueRequest{QueueName: "q"})
	poll := submit(w.replicas[1], asGuest(longPoll("q")))
	w.run(time.Second)
	w.do(w.replicas[0], setPolicy("q", "no"), sendTo("q", "secret"))
	w.settle()
	if !poll.ended || poll.res.Err == nil || poll.res.Err.Code != wire.AccessDenied {
		t.Errorf("long poll: ended %t with %+v, want AccessDenied", poll.ended, poll.res)
	}
	other := submit(w.replicas[0], longPoll("q"))
	w.settle()
	if got := other.bodies(t); len(got) != 1 {
		t.Errorf("the next receive got %q, want the message", got)
	}
}

func TestPolicyInFlightAppliesToLaterCalls(t *testing.T) {
	w := newWorld(t, 3)
	w.setAuthorizer(denyIfPolicySet)
	w.do(w.replicas[0], &wire.CreateQueueRequest{QueueName: "q"})
	policy := submit(w.replicas[0], setPolicy("q", "no"))
	w.replicas[0].Advance() // the policy is proposed but not yet applied
	call := submit(w.replicas[0], asGuest(sendTo("q", "a")))
	w.settle()
	if !policy.ended || policy.res.Err != nil || !call.ended || call.res.Err == nil || call.res.Err.Code != wire.AccessDenied {
		t.Errorf("the policy change returned %+v and the send %+v, want success and AccessDenied", policy.res, call.res)
	}
}

func TestPolicyOfDeposedLeaderIsIgnored(t *testing.T) {
	w := newWorld(t, 3)
	w.setAuthorizer(denyIfPolicySet)
	w.do(w.replicas[0], &wire.CreateQueueRequest{QueueName: "q"})
	w.do(w.replicas[0], setPolicy("q", "no"))
	w.isolate(1)
	call := submit(w.replicas[0], asGuest(sendTo("q", "a")))
	w.elect(w.replicas[1])
	w.do(w.replicas[1], setPolicy("q", ""))
	w.lose = func(packet) bool { return false }
	w.run(time.Second)
	if !call.ended || call.res.Err != nil {
		t.Errorf("send: ended %t with %v, want success", call.ended, call.res.Err)
	}
}

func TestPolicyAppliesToCallsThatArriveWithIt(t *testing.T) {
	w := newWorld(t, 3)
	w.setAuthorizer(denyIfPolicySet)
	w.do(w.replicas[0], &wire.CreateQueueRequest{QueueName: "q"})

	revocation := submit(w.replicas[0], setPolicy("q", "no"))
	undo := submit(w.replicas[0], asGuest(setPolicy("q", "")))
	w.settle()
	if !revocation.ended || revocation.res.Err != nil {
		t.Fatalf("the revocation returned %+v", revocation.res)
	}
	if policy := w.leader().machine.Policy(wire.Queue("q")); policy != "no" {
		t.Errorf("the guest has undone its revocation: the policy is %q, and its call returned %v", policy, undo.res.Err)
	}
}

func TestDeclarationsOfAnExistingQueueShareAnEntry(t *testing.T) {
	w := newWorld(t, 3)
	w.setAuthorizer(denyIfPolicySet)
	leader := w.replicas[0]
	w.do(leader, &wire.CreateQueueRequest{QueueName: "q"})

	before := leader.log.Last()
	for range 10 {
		submit(leader, asGuest(&wire.CreateQueueRequest{QueueName: "q"}))
		submit(leader, asGuest(setPolicy("q", "")))
	}
	w.settle()
	if entries := leader.log.Last() - before; entries != 1 {
		t.Errorf("the declarations took %d entries, want 1", entries)
	}
}
