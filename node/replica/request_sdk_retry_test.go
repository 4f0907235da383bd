package replica

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"testing"
	"time"

	"sqsd/wire"
)

// attempt labels a send with a fixed invocation id and an attempt number, as an SDK does.
func attempt(number uint8, req wire.Request) wire.Request {
	req.By().Attempt = wire.Attempt{Call: 7, Number: number}
	return req
}

// newDedupWorld returns a world with one queue.
func newDedupWorld(t *testing.T, queueName string) *world {
	w := newWorld(t, 3)
	w.run(10 * w.leader().cfg.Tick)
	attributes := wire.Pairs{{Name: wire.AttrMaximumMessageSize, Value: "1024"}}
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: queueName, Attributes: attributes})
	return w
}

// stored returns a queue's ApproximateNumberOfMessages.
func (w *world) stored(queueName string) string {
	w.t.Helper()
	c := submit(w.replicas[len(w.replicas)-1], &wire.GetQueueAttributesRequest{QueueRef: refTo(queueName)})
	w.settle()
	n, _ := c.res.Response.(*wire.GetQueueAttributesResponse).Attributes.Get(wire.AttrMessages)
	return n
}

func TestDedupAcrossLeaderChange(t *testing.T) {
	big := string(make([]byte, 1025))
	batch := func() wire.Request {
		return &wire.SendMessageBatchRequest{QueueRef: refTo("q"), Entries: wire.Batch[wire.SendMessageBatchEntry]{
			{ID: "a", NewMessage: wire.NewMessage{MessageBody: "1"}},
			{ID: "b", NewMessage: wire.NewMessage{MessageBody: big}},
			{ID: "c", Err: wire.Errorf(wire.InvalidMessageContents, "no")},
			{ID: "d", NewMessage: wire.NewMessage{MessageBody: "2"}},
		}}
	}
	for _, c := range []struct {
		name string
		send func() wire.Request
		want string
	}{
		{"one message", func() wire.Request { return sendTo("q", "1") }, "1"},
		{"batch with two rejected entries", batch, "2"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newDedupWorld(t, "q")
			first := submit(w.replicas[1], attempt(1, c.send()))
			w.settle()
			w.isolate(1)
			w.elect(w.replicas[1])
			larger := wire.Pairs{{Name: wire.AttrMaximumMessageSize, Value: "2048"}} // the oversized entry would now be accepted
			w.do(w.replicas[1], &wire.SetQueueAttributesRequest{QueueRef: refTo("q"), Attributes: larger})
			second := submit(w.replicas[2], attempt(2, c.send()))
			w.settle()
			if !second.ended || second.res.Err != nil || !reflect.DeepEqual(second.res.Response, first.res.Response) {
				t.Errorf("the retry returned %+v, want the original response %+v", second.res, first.res)
			}
			if got := w.stored("q"); got != c.want {
				t.Errorf("%s messages are stored, want %s", got, c.want)
			}
		})
	}
}

// All requests of a case have the same invocation ID and content. Each is an attempt number, the ID of its HTTP request (0 from a 0.2.0
// node without a proxy), and the index of the request whose message it must be acknowledged with: its own if it must be stored.
func TestDedupAppliesOnlyToUnambiguousRetries(t *testing.T) {
	for name, requests := range map[string][][3]int{
		"retries":                              {{1, 1, 0}, {2, 2, 0}, {3, 3, 0}},
		"retries after a lost first attempt":   {{2, 1, 0}, {3, 2, 0}},
		"replays by a proxy or the server":     {{1, 1, 0}, {1, 1, 0}, {2, 2, 0}, {2, 2, 0}},
		"retries through a 0.2.0 node":         {{1, 0, 0}, {129, 0, 0}, {2, 0, 0}, {130, 0, 0}},
		"a replay by a 0.2.0 node":             {{1, 1, 0}, {1, 2, 1}, {129, 1, 0}, {129, 3, 3}},
		"first attempts":                       {{1, 1, 0}, {1, 2, 1}, {1, 0, 2}, {1, 0, 3}},
		"a first attempt after a retry":        {{2, 1, 0}, {1, 2, 1}, {1, 3, 2}},
		"a retry of either of two sends":       {{1, 1, 0}, {1, 2, 1}, {2, 3, 2}, {3, 4, 3}},
		"a second retry with the same number":  {{1, 1, 0}, {2, 2, 0}, {2, 3, 2}},
		"a retry with a lower number":          {{1, 1, 0}, {3, 2, 0}, {2, 3, 2}},
		"replays of sends that share their ID": {{1, 1, 0}, {1, 2, 1}, {1, 3, 2}, {1, 1, 0}, {1, 2, 1}, {1, 3, 2}},
	} {
		for _, concurrent := range []bool{false, true} {
			w := newDedupWorld(t, "q")
			var calls []*clientCall
			for _, r := range requests {
				send := attempt(uint8(r[0]), sendTo("q", "1"))
				send.By().Attempt.Via = uint32(r[1])
				if calls = append(calls, submit(w.leader(), send)); !concurrent {
					w.settle()
				}
			}
			w.settle()
			stored := 0
			for i, c := range calls {
				got := slices.IndexFunc(calls, func(o *clientCall) bool { return reflect.DeepEqual(o.res.Response, c.res.Response) })
				if !c.ended || c.res.Err != nil || got != requests[i][2] {
					t.Errorf("%s, concurrent: %t: request %d has the response of request %d: %+v", name, concurrent, i, got, c.res)
				}
				if requests[i][2] == i {
					stored++
				}
			}
			if got := w.stored("q"); got != strconv.Itoa(stored) {
				t.Errorf("%s, concurrent: %t: %s messages are stored, want %d", name, concurrent, got, stored)
			}
		}
	}
}

func TestDedupSharedIDAcrossGenerations(t *testing.T) {
	w := newDedupWorld(t, "q")
	w.do(w.leader(), attempt(1, sendTo("q", "1")))
	w.run(21 * time.Second)
	w.do(w.leader(), attempt(1, sendTo("q", "1")))
	w.do(w.leader(), attempt(2, sendTo("q", "1")))
	if got := w.stored("q"); got != "3" {
		t.Errorf("%s messages are stored, want 3", got)
	}
}

func TestDedupIgnoresDistinctSends(t *testing.T) {
	viaProxy := attempt(1, sendTo("q", "1"))
	viaProxy.By().Attempt.Via = 9
	other := attempt(2, sendTo("q", "1"))
	other.By().Attempt.Call++
	for _, c := range []struct {
		name string
		next wire.Request
	}{
		{"recorded request resent", attempt(1, sendTo("q", "1"))},
		{"recorded request resent through a proxy", viaProxy},
		{"another call", other},
		{"another action with the same body", attempt(2, &wire.SendMessageBatchRequest{
			QueueRef: refTo("q"), Entries: wire.Batch[wire.SendMessageBatchEntry]{{ID: "a", NewMessage: wire.NewMessage{MessageBody: "1"}}},
		})},
		{"no attempt headers", sendTo("q", "1")},
	} {
		w := newDedupWorld(t, "q")
		w.do(w.leader(), attempt(1, sendTo("q", "1")))
		w.do(w.leader(), c.next)
		if got := w.stored("q"); got != "2" {
			t.Errorf("%s: %s messages are stored, want 2", c.name, got)
		}
	}
}

func TestDedupWindowExpires(t *testing.T) {
	for _, c := range []struct {
		later time.Duration
		want  string
	}{{19 * time.Second, "1"}, {41 * time.Second, "2"}} {
		w := newDedupWorld(t, "q")
		w.do(w.leader(), attempt(1, sendTo("q", "1")))
		w.run(c.later)
		w.do(w.leader(), attempt(2, sendTo("q", "1")))
		if got := w.stored("q"); got != c.want {
			t.Errorf("after %v there are %s messages, want %s", c.later, got, c.want)
		}
	}
}

func TestDedupThroughJoiningNode(t *testing.T) {
	for name, isLearner := range map[string]bool{"a non-member": false, "a learner that waits for its snapshot": true} {
		t.Run(name, func(t *testing.T) {
			w := newDedupWorld(t, "q")
			first := submit(w.leader(), attempt(1, sendTo("q", "1")))
			w.settle()
			c := w.replicas[0].cfg
			c.Node, c.Join = 4, true
			cold := w.open(c)
			w.lose = func(f packet) bool { return frameKind(f.frame[1]) == frameChunk }
			if isLearner {
				w.leader().ChangeMembers(MemberChange{Kind: AddMember, Member: 4}, func(error) {})
				w.run(3 * c.Tick)
				if !w.leader().members.Has(4) {
					t.Fatal("node 4 was not added")
				}
			}
			retry := submit(cold, attempt(2, sendTo("q", "1")))
			w.run(4 * c.Tick)
			if retry.res.Err != nil || !reflect.DeepEqual(retry.res.Response, first.res.Response) {
				t.Errorf("the retry got %+v, the first attempt %+v", retry.res.Response, first.res.Response)
			}
		})
	}
}

func TestFullQueueAcknowledgesRetry(t *testing.T) {
	w := newDedupWorld(t, "q")
	w.do(w.leader(), &wire.TagQueueRequest{QueueRef: refTo("q"), Tags: wire.Pairs{{Name: wire.SizeLimitTag, Value: "1"}}})
	first := submit(w.leader(), attempt(1, sendTo("q", "fills the queue")))
	w.settle()
	retry, other := submit(w.leader(), attempt(2, sendTo("q", "fills the queue"))), submit(w.leader(), sendTo("q", "another"))
	w.settle()
	if retry.res.Err != nil || !reflect.DeepEqual(retry.res.Response, first.res.Response) {
		t.Errorf("the retry returned %+v, want %+v", retry.res, first.res.Response)
	}
	if n := w.stored("q"); other.res.Err == nil || n != "1" {
		t.Errorf("another send returned %+v and the queue has %s messages, want a rejection and 1", other.res, n)
	}
}

func TestDedupAcrossGracefulRestarts(t *testing.T) {
	w := newDedupWorld(t, "q")
	first := submit(w.leader(), attempt(1, sendTo("q", "1")))
	w.run(time.Second)
	for number := range uint8(2) {
		for _, r := range w.replicas {
			r.Close()
			w.reconfigure(r.cfg.Node, func(*Config) {})
		}
		w.run(3 * DefaultConfig().Tick)
		w.elect(w.replicas[number])
		retry := submit(w.leader(), attempt(number+2, sendTo("q", "1")))
		if w.settle(); !reflect.DeepEqual(retry.res.Response, first.res.Response) || w.stored("q") != "1" {
			t.Errorf("the retry returned %+v, want the original response %+v", retry.res, first.res)
		}
	}
}

// pausingClock simulates a pause of a minute before one of its readings.
type pausingClock struct {
	Clock
	readings int // readings left before the pause
}

func (c *pausingClock) Now() wire.Time {
	c.readings--
	return c.Clock.Now() + timeOf(c.pause())
}

func (c *pausingClock) Elapsed() time.Duration { return c.Clock.Elapsed() + c.pause() }

func (c *pausingClock) pause() time.Duration {
	if c.readings < 0 {
		return time.Minute
	}
	return 0
}

func TestRetryGetsResponseIfDedupRecordExpiresDuringLookup(t *testing.T) {
	for readings := range 12 {
		w := newDedupWorld(t, "q")
		leader := w.leader()
		w.do(leader, attempt(1, sendTo("q", "1")))
		leader.env.Clock = &pausingClock{leader.env.Clock, readings}
		retry := submit(leader, attempt(2, sendTo("q", "1")))
		if leader.Advance(); retry.ended && retry.res.Response == nil && retry.res.Err == nil {
			t.Errorf("with a pause after %d readings of the clock, the retry has neither a response nor an error", readings)
		}
	}
}

// The same bytes decode differently with another method or protocol, so requests with the same Call can differ.
func TestRetryWithAnotherNumberOfMessagesIsStored(t *testing.T) {
	batch := func(ids ...string) wire.Request {
		req := &wire.SendMessageBatchRequest{QueueRef: refTo("q")}
		for _, id := range ids {
			req.Entries = append(req.Entries, wire.SendMessageBatchEntry{ID: id, NewMessage: wire.NewMessage{MessageBody: id}})
		}
		return req
	}

	for _, retry := range [][]string{{"x"}, {"x", "y", "z"}} {
		w := newDedupWorld(t, "q")
		w.do(w.leader(), attempt(1, batch("a", "b")))
		other := batch("c")
		other.By().Attempt = wire.Attempt{Call: 8, Number: 1}
		w.do(w.leader(), other)

		w.do(w.leader(), attempt(2, batch(retry...)))
		if got, want := w.stored("q"), fmt.Sprint(3+len(retry)); got != want {
			t.Errorf("the queue has %s messages, want %s", got, want)
		}
	}
}

func TestRetryOfPublishWithMoreMessagesIsPublished(t *testing.T) {
	publish := func(messages int) wire.Request {
		entry := wire.PublishEntry{NewMessage: wire.NewMessage{MessageBody: "a"}}
		return &wire.PublishRequest{TopicRef: wire.TopicRef{Name: "t"}, Entries: slices.Repeat([]wire.PublishEntry{entry}, messages)}
	}

	w := newDedupWorld(t, "q")
	w.do(w.leader(), &wire.CreateTopicRequest{Name: "t"})
	w.do(w.leader(), attempt(1, publish(1)))
	second := submit(w.leader(), attempt(2, publish(10)))
	w.settle()
	if resp, ok := second.res.Response.(*wire.PublishResponse); !ok || len(resp.Messages) != 10 {
		t.Errorf("the second request returned %+v, want ten message IDs", second.res)
	}
}
