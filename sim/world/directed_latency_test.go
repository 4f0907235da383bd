package world

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"sqsd/node/replica"
	"sqsd/sim/internal/simnet"
	"sqsd/wire"
)

// newZones returns three nodes with one queue, whose links take oneWay and whose syncs take about sync.
func newZones(t *testing.T, oneWay, sync time.Duration) *testCluster {
	t.Helper()
	plan := testClusterPlan(3, 1, 1<<20, 4096, "q")
	plan.link, plan.disk = simnet.Config{Latency: oneWay, Jitter: oneWay / 100, Ordered: true}, diskPlan{latency: sync}
	s := startTestCluster(t, plan)
	for _, links := range s.network.Links {
		for i := range links {
			links[i].Latency = oneWay
		}
	}
	s.Until(s.Now()+recoveryTime, nil) // wait for the format upgrade and the preferred leader
	s.call(t, &wire.CreateQueueRequest{QueueName: "q"})
	return s
}

// submitAt hands a request to a node's replica, bypassing the client's link, and reports the result and its latency.
func (s *testCluster) submitAt(p *process, req wire.Request, done func(replica.Result, time.Duration)) {
	began := s.Now()
	p.event(0, func() {
		p.members[0].replica.Submit(&replica.Call{Request: req, Done: func(r replica.Result) { done(r, s.Now()-began) }})
	})
}

func sendToQ() wire.Request {
	return &wire.SendMessageRequest{QueueRef: refTo("q"), NewMessage: wire.NewMessage{MessageBody: "m"}}
}

func TestSecondClientDoesNotWaitForFirstRoundTrip(t *testing.T) {
	median := func(clients int) time.Duration {
		s := newZones(t, 1500*time.Microsecond, 400*time.Microsecond)
		var all []time.Duration
		var send func()
		send = func() {
			s.submitAt(s.leader(), sendToQ(), func(_ replica.Result, took time.Duration) {
				all = append(all, took)
				s.After(s.Jitter("sends").Spread(200*time.Microsecond), send)
			})
		}
		for range clients {
			send()
		}
		s.Until(s.Now()+time.Second, nil)
		slices.Sort(all)
		return all[len(all)/2]
	}
	if one, two := median(1), median(2); two > one*115/100 {
		t.Errorf("the median latency is %v with one client and %v with two", one, two)
	}
}

// The counts are those of docs/reference/performance.md.
func TestRoundTripsOfEachCall(t *testing.T) {
	const trip = 20 * time.Millisecond
	s := newZones(t, trip/2, 10*time.Microsecond)
	s.call(t, &wire.CreateQueueRequest{QueueName: "q.fifo", Attributes: wire.Pairs{{Name: wire.AttrFIFOQueue, Value: "true"}}})
	leader, others := s.leaderAndOthers()
	for _, p := range append(others, leader) {
		for _, name := range []string{"q", "q.fifo"} {
			expect := func(what string, trips time.Duration, req wire.Request, meanwhile func()) wire.Response {
				t.Helper()
				got, took := s.timeCall(p, req, meanwhile)
				if took = took.Round(trip / 2); got.Err != nil || took != trips*trip {
					t.Fatalf("%s of %s at node %d took %v, want %v; error %v", what, name, p.id, took, trips*trip, got.Err)
				}
				return got.Response
			}
			handleOf := func(r wire.Response) string { return r.(*wire.ReceiveMessageResponse).Messages[0].ReceiptHandle }
			ref := refTo(name)
			message := func() wire.NewMessage {
				m := wire.NewMessage{MessageBody: "m"}
				if wire.IsFIFO(name) {
					m.MessageGroupID, m.MessageDeduplicationID = "g", strconv.FormatInt(int64(s.Now()), 10)
				}
				return m
			}
			receive := &wire.ReceiveMessageRequest{QueueRef: ref}

			if p == leader {
				expect("an empty receive", 1, receive, nil)
			} else {
				expect("an empty receive", 2, receive, nil)
			}

			expect("a send", 1, &wire.SendMessageRequest{QueueRef: ref, NewMessage: message()}, nil)
			handle := handleOf(expect("a receive", 1, receive, nil))
			expect("a change", 1, &wire.ChangeMessageVisibilityRequest{QueueRef: ref, ReceiptHandle: handle, VisibilityTimeout: wire.Int(9)}, nil)
			expect("a delete", 1, &wire.DeleteMessageRequest{QueueRef: ref, ReceiptHandle: handle}, nil)

			batch := &wire.SendMessageBatchRequest{QueueRef: ref, Entries: []wire.SendMessageBatchEntry{{ID: "a", NewMessage: message()}}}
			poll := &wire.ReceiveMessageRequest{QueueRef: ref, WaitTimeSeconds: wire.Int(5)}
			handle = handleOf(expect("a delivery to a long poll", 1, poll, func() {
				s.submitAt(p, batch, func(replica.Result, time.Duration) {})
			}))
			entries := []wire.DeleteMessageBatchEntry{{ID: "a", ReceiptHandle: handle}}
			expect("a batch", 1, &wire.DeleteMessageBatchRequest{QueueRef: ref, Entries: entries}, nil)
		}
	}
}

// timeCall returns the result of a request at a node, and its latency. If meanwhile is not nil, the latency counts from its call, once the
// request has begun to wait.
func (s *testCluster) timeCall(p *process, req wire.Request, meanwhile func()) (got replica.Result, took time.Duration) {
	began, ended := s.Now(), false
	s.submitAt(p, req, func(r replica.Result, _ time.Duration) { got, ended = r, true })
	if meanwhile != nil {
		s.Until(s.Now()+time.Second, nil)
		began = s.Now()
		meanwhile()
	}
	s.Until(s.Now()+recoveryTime, func() bool { return ended })
	return got, s.Now() - began
}

func TestNewLeaderPipelinesOnALongLink(t *testing.T) {
	const trip = 100 * time.Millisecond
	s := newZones(t, trip/2, 10*time.Microsecond)
	var all []time.Duration
	for i := range 1000 {
		s.After(time.Duration(i)*time.Millisecond, func() {
			s.submitAt(s.leader(), sendToQ(), func(_ replica.Result, took time.Duration) { all = append(all, took) })
		})
	}
	s.Until(s.Now()+2*time.Second, nil)

	if len(all) != 1000 || slices.Max(all) > trip*11/10 {
		t.Errorf("%d sends took up to %v, with a round trip of %v", len(all), slices.Max(all), trip)
	}
}
