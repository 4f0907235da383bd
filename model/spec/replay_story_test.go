package spec

import (
	"fmt"
	"slices"
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

// storyLines formats a story with one line per step: the request, and the specification's state after it.
func storyLines(steps []Step) (lines []string) {
	for _, s := range steps {
		line := s.RequestText + ": "
		switch {
		case s.Violation != nil:
			line += "broken, was " + s.Before.Fate
		case !s.After.Known:
			line += "not known"
		case s.After.Fate == "":
			line += fmt.Sprintf("%+v", s.After.Counts)
		default:
			line += fmt.Sprintf("%s, delivery %d", s.After.Fate, s.After.Delivery)
		}
		lines = append(lines, line)
	}
	return lines
}

// received returns the ID and receipt handle of the first message that operation i received.
func received(h *model.History, i int) (message, handle string) {
	m := h.Operations[i].Response.(*wire.ReceiveMessageResponse).Messages[0]
	return m.MessageID, m.ReceiptHandle
}

func TestStoryTracksMessageState(t *testing.T) {
	first := sequence(Create("q").Req, Send("q", "a").Req, Send("q", "b").Req, receiveFor("q", 30).Req)
	message, handle := received(first, 3)
	h := sequence(Create("q").Req, Send("q", "a").Req, Send("q", "b").Req, receiveFor("q", 30).Req,
		ChangeVisibility("q", handle, 0).Req, DeleteMessage("q", handle).Req, GetAttributes("q").Req)
	want := []string{
		`SendMessage(q, "a"): visible, delivery 0`,
		"ReceiveMessage(q max 10 timeout 30): held, delivery 1",
		"ChangeMessageVisibility(q, " + handle + " to 0): visible, delivery 1",
		"DeleteMessage(q, " + handle + "): deleted, delivery 1",
	}
	if got := storyLines(Story(h, "q", message)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestStoryTracksQueueCounters(t *testing.T) {
	h := sequence(Create("q").Req, Create("other").Req, Send("q", "a").Req, Send("other", "b").Req, receiveFor("q", 30).Req)
	want := []string{
		"CreateQueue(q): {Visible:0 InFlight:0 Delayed:0}",
		`SendMessage(q, "a"): {Visible:1 InFlight:0 Delayed:0}`,
		"ReceiveMessage(q max 10 timeout 30): {Visible:0 InFlight:1 Delayed:0}",
	}
	if got := storyLines(Story(h, "q", "")); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestStoryEndsAtViolation(t *testing.T) {
	reqs := []wire.Request{Create("q").Req, Send("q", "a").Req, receiveFor("q", 30).Req}
	message, handle := received(sequence(reqs...), 2)
	h := sequence(append(reqs, DeleteMessage("q", handle).Req, Receive("q").Req)...)
	rejection := &wire.Error{Code: wire.InvalidParameterValue}
	deletion := slices.IndexFunc(h.Commits, func(c model.Commit) bool { return c.Request.Action() == "DeleteMessage" })
	h.Operations[3].Response, h.Operations[3].Err = nil, rejection
	h.Commits[deletion].Response, h.Commits[deletion].Err = nil, rejection
	steps := Story(h, "q", message)
	want := []string{
		`SendMessage(q, "a"): visible, delivery 0`,
		"ReceiveMessage(q max 10 timeout 30): held, delivery 1",
		"DeleteMessage(q, " + handle + "): broken, was held",
	}
	if got := storyLines(steps); !slices.Equal(got, want) {
		t.Fatalf("got %q, want %q", got, want)
	}
	if last := steps[2]; last.Commit != deletion || last.Operation != 3 || last.ResponseText != rejection.Error() {
		t.Errorf("the broken step is %+v, want commit %d, operation 3 and its refusal", last, deletion)
	}
}

func TestStoryIncludesOperationsWithoutPosition(t *testing.T) {
	reqs := []wire.Request{Create("q").Req, Send("q", "a").Req, receiveFor("q", 30).Req}
	message, handle := received(sequence(reqs...), 2)
	h := sequence(reqs...)
	h.Operations = append(h.Operations, model.Operation{
		ID: 99, Call: 1, Return: model.Never, Unknown: true, Request: DeleteMessage("q", handle).Req,
	})
	steps := Story(h, "q", message)
	if last := steps[len(steps)-1]; last.Commit != -1 || last.Operation != 3 || last.After.Known {
		t.Errorf("the story ends with %+v, want the delete that nobody answered", last)
	}
}
