package node

import (
	"bytes"
	"reflect"
	"testing"
	"time"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/store"
	"sqsd/wire"
)

// attempt is a send as an SDK makes it.
func attempt(number uint8, req wire.Request) wire.Request {
	req.By().Attempt = wire.Attempt{Call: 7, Number: number}
	return req
}

// newSends is a world that writes format 2 or a newer one, with a queue.
func newSends(t *testing.T, queueName string) *world {
	w := newWorld(t, 3)
	w.run(10 * w.leader().cfg.Tick)
	if f := w.leader().applied.Format; f < codec.Format2 {
		t.Fatalf("the shard writes format %d", f)
	}
	attributes := wire.Pairs{{Name: wire.AttrMaximumMessageSize, Value: "1024"}}
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: queueName, Attributes: attributes})
	return w
}

// stored is how many messages a queue has.
func (w *world) stored(queueName string) string {
	w.t.Helper()
	c := submit(w.replicas[len(w.replicas)-1], &wire.GetQueueAttributesRequest{QueueRef: refTo(queueName)})
	w.settle()
	n, _ := c.res.Response.(*wire.GetQueueAttributesResponse).Attributes.Get(wire.AttrMessages)
	return n
}

func TestTheNextLeaderAnswersARepeatedSendLikeTheFirstAttempt(t *testing.T) {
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
		{"a batch of which two are refused", batch, "2"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newSends(t, "q")
			first := submit(w.replicas[1], attempt(1, c.send()))
			w.settle()
			w.lose = func(f onTheWay) bool { return f.from == 1 || f.to == 1 }
			w.elect(w.replicas[1])
			larger := wire.Pairs{{Name: wire.AttrMaximumMessageSize, Value: "2048"}} // what was refused would not be refused any more
			w.do(w.replicas[1], &wire.SetQueueAttributesRequest{QueueRef: refTo("q"), Attributes: larger})
			second := submit(w.replicas[2], attempt(2, c.send()))
			w.settle()
			if !second.ended || second.res.Err != nil || !reflect.DeepEqual(second.res.Response, first.res.Response) {
				t.Errorf("the second attempt is answered %+v, the first was %+v", second.res, first.res)
			}
			if got := w.stored("q"); got != c.want {
				t.Errorf("%s messages are stored, want %s", got, c.want)
			}
		})
	}
}

func TestOfTwoAttemptsAtOneTimeOneStoresTheMessage(t *testing.T) {
	for _, numbers := range [][]uint8{{1, 2}, {2, 1}, {2, 3, 1}, {1, 1}} {
		w := newSends(t, "q")
		var calls []*clientCall
		for _, n := range numbers {
			send := attempt(n, sendTo("q", "1"))
			send.By().Attempt.Via = 9 // two of the same number are from a proxy
			calls = append(calls, submit(w.leader(), send))
		}
		w.settle()
		for _, c := range calls {
			if !c.ended || !reflect.DeepEqual(c.res.Response, calls[0].res.Response) {
				t.Errorf("attempts %v: answered %+v and %+v", numbers, calls[0].res, c.res)
			}
		}
		if got := w.stored("q"); got != "1" {
			t.Errorf("attempts %v: %s messages are stored", numbers, got)
		}
	}
}

func TestSendsThatRepeatNoAttemptAreStored(t *testing.T) {
	viaProxy := attempt(1, sendTo("q", "1"))
	viaProxy.By().Attempt.Via = 9
	other := attempt(2, sendTo("q", "1"))
	other.By().Attempt.Call++
	for _, c := range []struct {
		name string
		next wire.Request
	}{
		{"a recorded request is sent again", attempt(1, sendTo("q", "1"))},
		{"a recorded request is sent again by a proxy", viaProxy},
		{"another call", other},
		{"a client that says nothing", sendTo("q", "1")},
	} {
		w := newSends(t, "q")
		w.do(w.leader(), attempt(1, sendTo("q", "1")))
		w.do(w.leader(), c.next)
		if got := w.stored("q"); got != "2" {
			t.Errorf("%s: %s messages are stored", c.name, got)
		}
	}
}

func TestARepeatedSendIsForgottenAfterAWhile(t *testing.T) {
	for _, c := range []struct {
		later time.Duration
		want  string
	}{{19 * time.Second, "1"}, {41 * time.Second, "2"}} {
		w := newSends(t, "q")
		w.do(w.leader(), attempt(1, sendTo("q", "1")))
		w.run(c.later)
		w.do(w.leader(), attempt(2, sendTo("q", "1")))
		if got := w.stored("q"); got != c.want {
			t.Errorf("after %v there are %s messages, want %s", c.later, got, c.want)
		}
	}
}

// Nodes of version 0.1.0 cannot read what attempt a command is.
func TestInFormat1NothingSaysWhatAttemptASendIs(t *testing.T) {
	u := newUpgraded(t)
	if err := u.open(codec.Format1); err != nil {
		t.Fatal(err)
	}
	u.do(&wire.CreateQueueRequest{QueueName: "q"})
	u.do(attempt(1, sendTo("q", "1")))
	log := u.replica.log
	entries, err := log.Entries(log.Last(), log.Last()+1, ^uint64(0))
	if err != nil {
		t.Fatal(err)
	}
	_, commands, err := store.ReadEntry(entries[0].GetData(), codec.Format1)
	if want := queue.AppendCommand(nil, sendTo("q", "1")); err != nil || len(commands) != 1 || !bytes.Equal(commands[0], want) {
		t.Errorf("the log has %x, %v; want %x", commands, err, want)
	}
}

func TestANodeOutsideOfTheShardPassesOnWhatAttemptASendIs(t *testing.T) {
	w := newSends(t, "q")
	c := w.replicas[0].cfg
	c.Node, c.Join = 4, true
	outside := w.open(c)
	for n := range uint8(4) { // the first one waits until the node knows a leader, and nothing says which attempt it is
		submit(outside, attempt(n+1, sendTo("q", "1")))
		w.run(2 * c.Tick)
	}
	if got := w.stored("q"); got != "2" {
		t.Errorf("%s messages are stored, want that of the first call and that of the others", got)
	}
}
