package triage

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsd/wire"
)

// fakeQueue serves peeks and records move tasks.
type fakeQueue struct {
	messages []wire.PeekedMessage
	peeks    int
	moved    []uint64
}

func idOf(n int) string { return fmt.Sprintf("00000000-0000-4000-8000-%012d", n) }

// add appends a visible dead letter of the queue "jobs".
func (q *fakeQueue) add(body, group string) *wire.PeekedMessage {
	n := len(q.messages) + 1
	q.messages = append(q.messages, wire.PeekedMessage{Position: uint64(n), State: wire.Visible, Message: wire.Message{
		MessageID: idOf(n), Body: body,
		Attributes: wire.Pairs{{Name: "DeadLetterQueueSourceArn", Value: arnOf("jobs")}, {Name: "MessageGroupId", Value: group}},
	}})
	return &q.messages[n-1]
}

func arnOf(queue string) string { return wire.QueueARN("us-east-1", "000000000000", queue) }

func (q *fakeQueue) do(req wire.Request) (wire.Response, *wire.Error) {
	peek, ok := req.(*wire.PeekRequest)
	if !ok {
		q.moved = req.(*wire.StartMessageMoveTaskRequest).Positions
		return &wire.StartMessageMoveTaskResponse{}, nil
	}
	q.peeks++
	first, _ := slices.BinarySearchFunc(q.messages, peek.After+1, func(m wire.PeekedMessage, p uint64) int { return int(m.Position) - int(p) })
	end := min(len(q.messages), first+int(peek.MaxResults.Value))
	return &wire.PeekResponse{Messages: q.messages[first:end], More: end < len(q.messages)}, nil
}

func (q *fakeQueue) peek() Peek { return Do(q.do).Peek("dead") }

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestRedrivePlanSkipsIneligibleMessages(t *testing.T) {
	q := &fakeQueue{}
	q.add("poison", "a")
	q.add("fine", "a")
	q.add("poison", "a")
	q.add("poison", "b").State = wire.InFlight
	q.add("poison", "b")
	q.add("poison", "c").Message.Attributes = nil
	for _, c := range []struct {
		fifo     bool
		to, want string
	}{
		{false, "", "1 jobs, 3 jobs, 5 jobs, 4 it is in flight, 6 it has no source queue, so it needs a destination"},
		{true, "other", "1 other, 6 other, 3 an earlier message of its group stays, 4 it is in flight, 5 an earlier message of its group stays"},
	} {
		p := must(q.peek().PlanRedrive(filterOf(t, "poison"), c.fifo, c.to, isGone))
		var got []string
		for _, e := range p.Selected {
			got = append(got, fmt.Sprint(e.Position, " ", e.Destination))
		}
		for _, e := range p.Skipped {
			got = append(got, fmt.Sprint(e.Position, " ", e.Reason))
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("FIFO %t: got %q, want %s", c.fifo, got, c.want)
		}
	}
}

func TestPlanReportsMissingIDs(t *testing.T) {
	q := &fakeQueue{}
	q.add("mentions "+idOf(2), "")
	q.add("b", "")
	p := must(q.peek().PlanDelete(filterOf(t, "", idOf(2), idOf(9))))
	if !slices.Equal(p.Selection(), []wire.MessageRef{{Position: 2, ID: idOf(2)}}) || !slices.Equal(p.Missing, []string{idOf(9)}) {
		t.Errorf("got %+v", p)
	}
}

func TestPlanReportsMatchesBeyondItsLimit(t *testing.T) {
	q := &fakeQueue{}
	for range MaxSelected {
		q.add("poison", "")
	}
	for _, want := range []bool{false, true} {
		if p := must(q.peek().PlanDelete(filterOf(t, "poison"))); len(p.Selected) != MaxSelected || p.More != want {
			t.Errorf("%d messages: %d selected, More is %t", len(q.messages), len(p.Selected), p.More)
		}
		q.add("poison", "")
	}
}

func TestRedriveMovesOnlyPreviewedMessages(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*fakeQueue)
		want   []uint64
	}{
		{"a new match", func(q *fakeQueue) { q.add("poison", "") }, []uint64{1, 2}},
		{"one was deleted", func(q *fakeQueue) { q.messages = q.messages[:1] }, []uint64{1}},
		{"all were deleted", func(q *fakeQueue) { q.messages = nil }, nil},
		{"a recreated queue", func(q *fakeQueue) {
			q.messages[0].Message.MessageID, q.messages[1].Message.MessageID = idOf(8), idOf(9)
		}, nil},
	} {
		q := &fakeQueue{}
		q.add("poison", "")
		q.add("poison", "")
		p := must(q.peek().PlanRedrive(filterOf(t, "poison"), false, "", isGone))
		c.change(q)
		err := Do(q.do).Redrive(&wire.StartMessageMoveTaskRequest{SourceARN: arnOf("dead")}, p.Selection())
		if !slices.Equal(q.moved, c.want) || (err != nil) != (c.want == nil) {
			t.Errorf("%s: moved %v, want %v; error %v", c.name, q.moved, c.want, err)
		}
	}
}

func TestSearchResumesFromLastPosition(t *testing.T) {
	q := &fakeQueue{}
	for i := range 250 {
		q.add([]string{"poison", "fine"}[i%2], "")
	}
	for _, deadline := range []time.Time{{}, time.Unix(1, 0)} {
		found, scanned := 0, 0
		for r := (Results{More: true}); r.More; {
			r = must(q.peek().Search(filterOf(t, "poison"), r.Last, 60, deadline))
			found, scanned = found+len(r.Messages), scanned+r.Scanned
		}
		if found != 125 || scanned != 250 {
			t.Errorf("deadline %v: found %d in %d messages", deadline, found, scanned)
		}
	}
}

func TestFindingQueueEndTakesLogarithmicPeeks(t *testing.T) {
	q := &fakeQueue{}
	for n := range 1100 {
		q.peeks = 0
		if end := must(q.peek().End()); end != uint64(n) || q.peeks > 22 {
			t.Fatalf("%d messages: got %d after %d peeks", n, end, q.peeks)
		}
		q.add("m", "")
	}
}

func TestLastPageSkipsDeletedMessages(t *testing.T) {
	q := &fakeQueue{}
	for range 120 {
		q.add("m", "")
	}
	q.messages[119].Position = 900
	if after := must(q.peek().LastPage(5000, 50)); after != 70 {
		t.Errorf("the last 50 of 120 messages start after position %d, want 70", after)
	}
}

func TestPageOfLargeMessagesEndsEarly(t *testing.T) {
	q, body := &fakeQueue{}, strings.Repeat("!", maxResultBytes/4)
	for range 6 {
		q.add(body, "")
	}
	if r := must(q.peek().Search(Filter{}, 0, 50, time.Now().Add(time.Hour))); len(r.Messages) != 4 || r.Last != 4 || !r.More {
		t.Errorf("%d messages up to position %d, more: %v; want 4 and more", len(r.Messages), r.Last, r.More)
	}
}

func isGone(queue string) bool { return queue == "gone" }

func TestMessageStaysIfItsSourceQueueIsMissing(t *testing.T) {
	q := &fakeQueue{}
	q.add("poison", "").Message.Attributes = wire.Pairs{{Name: "DeadLetterQueueSourceArn", Value: arnOf("gone")}}
	q.add("poison", "")
	p := must(q.peek().PlanRedrive(filterOf(t, "poison"), false, "", isGone))
	if len(p.Selected) != 1 || len(p.Skipped) != 1 || p.Skipped[0].Reason != "queue gone does not exist" {
		t.Errorf("got %+v", p)
	}
}

func TestFollowingStaysBeforeScheduledMessages(t *testing.T) {
	var q fakeQueue
	q.add("now", "")
	q.add("later", "").Position = wire.FirstScheduledPosition
	if end := must(q.peek().WithoutScheduled().End()); end != 1 {
		t.Errorf("the queue ends at position %d", end)
	}
}
