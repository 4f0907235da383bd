package sim

import (
	"slices"
	"testing"
	"time"

	"sqsd/node"
	"sqsd/sim/internal/simnet"
	"sqsd/wire"
)

// newZones returns three nodes with one queue, whose links take oneWay and whose syncs take about sync.
func newZones(t *testing.T, oneWay, sync time.Duration) *scenario {
	t.Helper()
	plan := scenarioPlan(3, 1, 1<<20, 4096, "q")
	plan.link, plan.disk = simnet.Config{Latency: oneWay, Jitter: oneWay / 100, Ordered: true}, diskPlan{latency: sync}
	s := playScenario(t, plan)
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
func (s *scenario) submitAt(p *process, req wire.Request, done func(node.Result, time.Duration)) {
	began := s.Now()
	p.event(0, func() {
		p.members[0].replica.Submit(&node.Call{Request: req, Done: func(r node.Result) { done(r, s.Now()-began) }})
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
			s.submitAt(s.leader(), sendToQ(), func(_ node.Result, took time.Duration) {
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

// The counts are those of docs/performance.md.
func TestRoundTripsOfEachCall(t *testing.T) {
	const trip = 20 * time.Millisecond
	s := newZones(t, trip/2, 10*time.Microsecond)
	leader, others := s.leaderAndOthers()
	for forwarded, p := range []*process{leader, others[0]} {
		expect := func(what string, req wire.Request, meanwhile func()) (got node.Result) {
			t.Helper()
			began, ended := s.Now(), false
			s.submitAt(p, req, func(r node.Result, _ time.Duration) { got, ended = r, true })
			if meanwhile != nil {
				s.Until(s.Now()+10*trip, nil)
				began = s.Now()
				meanwhile()
			}
			s.Until(s.Now()+recoveryTime, func() bool { return ended })
			if took, want := (s.Now() - began).Round(trip/2), time.Duration(1+forwarded)*trip; got.Err != nil || took != want {
				t.Fatalf("%s at node %d took %v, want %v; error %v", what, p.id, took, want, got.Err)
			}
			return got
		}
		receive := &wire.ReceiveMessageRequest{QueueRef: refTo("q")}
		expect("an empty receive", receive, nil)
		expect("a send", sendToQ(), nil)
		message := expect("a receive", receive, nil).Response.(*wire.ReceiveMessageResponse).Messages[0]
		expect("a delete", &wire.DeleteMessageRequest{QueueRef: refTo("q"), ReceiptHandle: message.ReceiptHandle}, nil)
		expect("a delivery to a long poll", &wire.ReceiveMessageRequest{QueueRef: refTo("q"), WaitTimeSeconds: wire.Int(5)}, func() {
			s.submitAt(p, sendToQ(), func(node.Result, time.Duration) {})
		})
	}
}
